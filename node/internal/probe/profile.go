package probe

import (
	"context"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// ProfileWait is how long a worker gets to answer after the time of its profile.
const ProfileWait = 15 * time.Second

const profileEnded = "the process ended meanwhile: try fewer seconds"

// Profile has the worker profile its own process.
func (w *Worker) Profile(ctx context.Context, seconds int) *ipc.Profile {
	if locked := w.profiling.TryLock(); !locked {
		return &ipc.Profile{Error: "another profile of the process is being taken"}
	}
	defer w.profiling.Unlock()
	select {
	case <-w.profiles: // too late for an earlier question
	default:
	}
	request := &ipc.ProfileRequest{Seconds: seconds}
	if err := w.conn.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeStack, request) }); err != nil {
		return &ipc.Profile{Error: profileEnded}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(seconds)*time.Second+ProfileWait)
	defer cancel()
	select {
	case p := <-w.profiles:
		return p
	case <-ctx.Done():
		return &ipc.Profile{Error: "the process does not answer: it is stopped, is in native code that holds " +
			"Python's GIL, or was built with a raygo before 0.5.0"}
	}
}

// takeProfile passes an answer on to Profile.
func (w *Worker) takeProfile(p *ipc.Profile) {
	if len(p.Pprof)+len(p.Folded) > ipc.MaxProfile {
		p = &ipc.Profile{Error: "the profile is too large: try fewer seconds"}
	}
	p.Error = cut(p.Error, maxLabel)
	select {
	case w.profiles <- p:
	default: // nobody asked
	}
}
