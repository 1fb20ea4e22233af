package raygo

import (
	"bytes"
	"runtime/pprof"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// startProfile answers an ipc.ProfileRequest, once the time that it asks for has passed.
func (s *attachment) startProfile(payload []byte) error {
	var request ipc.ProfileRequest
	if err := ipc.Unmarshal(payload, &request); err != nil {
		return err
	}
	send := func(p *ipc.Profile) error {
		return s.out.now(ipc.AppendBody(nil, ipc.TypeStack, &ipc.Stack{Profile: p}))
	}
	if s.worker != nil && s.worker.hosted != nil {
		return send(&ipc.Profile{Error: "the worker shares its process with code that is not the job's"})
	}
	var profile bytes.Buffer
	if err := pprof.StartCPUProfile(&profile); err != nil {
		return send(&ipc.Profile{Error: err.Error()})
	}
	time.AfterFunc(time.Duration(request.Seconds)*time.Second, func() {
		pprof.StopCPUProfile()
		// The peer refuses a profile above the limit. If the connection has ended, nobody waits for it.
		_ = send(&ipc.Profile{Pprof: profile.Next(ipc.MaxProfile + 1)})
	})
	return nil
}
