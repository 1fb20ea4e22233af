//go:build slow

package sitetest

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	countOn = raygo.Func1(countOnFn)
	// countOnRuns counts the runs of countOn, and countOnCalls their calls that gave the right count.
	countOnRuns, countOnCalls atomic.Int64
)

// countOnFn is a program that calls an actor at a peer until something fails.
func countOnFn(ctx context.Context, peer string) (bool, error) {
	countOnRuns.Add(1)
	a := newTally.Options(raygo.Strategy(raygo.NodeAffinity(peer, false))).Remote(ctx)
	for want := 1; ; want++ {
		n, err := raygo.Get(ctx, tallyNext.Remote(ctx, a))
		if err != nil || n != want {
			return false, err
		}
		countOnCalls.Add(1)
		time.Sleep(time.Second)
	}
}

// submitCountOn submits countOn to run at one peer, with its actor at another. It may restart once.
func (s *site) submitCountOn(at, actorAt string) {
	s.T.Helper()
	countOnRuns.Store(0)
	script := &ipc.Script{Restarts: 1, Selector: fmt.Sprintf("%s in (%s)", msg.PeerLabel, s.id(at))}
	ctx, session, err := raygo.Init(context.Background(),
		s.asScript(at, script), raygo.Detached(), raygo.LogToDriver(false))
	s.check(err)
	program := countOn.Options(raygo.Name(ipc.ScriptName), raygo.NumCPUs(0), raygo.MaxRetries(1),
		raygo.Env(map[string]string{ipc.ScriptVariable: "1"}))
	_ = program.Remote(ctx, s.id(actorAt)).ID() // so the job keeps the result
	s.check(session.Close())
}

// Links that end at once leave the least time for their return, and those through a relay need the most.
func TestASubmittedProgramOutlastsAnOutageOfAlmostTheGracePeriod(t *testing.T) {
	testmode.OnlyLong(t)
	const outage = msg.DefaultGrace - 100*time.Millisecond
	for name, suffer := range map[string]func(*site){
		"its machine is cut off": func(s *site) {
			s.Reject([]string{"lab"})
			time.Sleep(outage)
			s.Heal()
		},
		"the only relay is cut off": func(s *site) {
			s.Reject([]string{"first"})
			time.Sleep(outage)
			s.Heal()
		},
		"the only relay restarts": func(s *site) {
			s.Kill("first")
			time.Sleep(outage)
			s.peer("first")
		},
		"packets are dropped": func(s *site) {
			s.Partition([]string{"first"})
			time.Sleep(outage)
			s.Heal()
		},
	} {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{Link: hosts.WAN}, func(s *site) {
				s.behindRouters()
				s.submitCountOn("lab", "home")
				time.Sleep(30 * time.Second)
				suffer(s)
				time.Sleep(time.Minute)
				before := countOnCalls.Load()
				time.Sleep(10 * time.Second)
				if runs, calls := countOnRuns.Load(), countOnCalls.Load()-before; runs != 1 || calls == 0 {
					s.T.Errorf("the program has started %d times, and made %d calls in the last 10 s", runs, calls)
				}
			})
		})
	}
}
