//go:build slow

package sitetest

import (
	"context"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

// savedTally is a slow counter with checkpoints.
type savedTally struct{ n byte }

func newSavedTallyFn(context.Context) (*savedTally, error) { return &savedTally{}, nil }

func (t *savedTally) next(context.Context) (byte, error) {
	time.Sleep(2 * time.Second)
	t.n++
	return t.n, nil
}

func (t *savedTally) MarshalBinary() ([]byte, error) { return []byte{t.n}, nil }

func (t *savedTally) UnmarshalBinary(b []byte) error {
	t.n = b[0]
	return nil
}

var (
	newSavedTally  = raygo.Actor0(newSavedTallyFn, raygo.Checkpoint(0), raygo.Named("saved"), raygo.KeepAlive())
	savedTallyNext = raygo.Method0((*savedTally).next)
)

func TestACallCountsOnceWhileItsCallerIsCutOffFromTheActorsJob(t *testing.T) {
	testmode.OnlyLong(t)
	cases := map[string]struct {
		cutOff time.Duration
		opts   []raygo.Option
		want   error
	}{
		"it waits":           {cutOff: 3 * time.Minute},
		"it times out":       {3 * time.Minute, []raygo.Option{raygo.Timeout(2 * time.Minute)}, raygo.ErrTaskTimeout},
		"the job forgets it": {cutOff: 13 * time.Minute, want: raygo.ErrActorUnavailable},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{}, func(s *site) {
				s.cluster("second", "third", "fourth")
				makers, maker := s.mustSession("first", inShop)
				atFirst := raygo.Strategy(raygo.NodeAffinity(s.id("first"), true))
				s.check(newSavedTally.Options(atFirst).Remote(makers).Err())
				s.check(maker.Close())
				ctx, _ := s.mustSession("fourth", inShop)
				a, err := raygo.GetActor[*savedTally](ctx, "saved")
				s.check(err)
				counts := func(ref raygo.Ref[byte], want byte) {
					if n, err := raygo.Get(ctx, ref); n != want || err != nil {
						s.T.Fatalf("the actor counts %d, %v; want %d", n, err, want)
					}
				}
				counts(savedTallyNext.Remote(ctx, a), 1)

				interrupted := savedTallyNext.Options(c.opts...).Remote(ctx, a)
				time.Sleep(time.Second)
				s.Partition([]string{"fourth"}, []string{"first", "second", "third"})
				time.Sleep(c.cutOff)
				s.Heal()
				time.Sleep(time.Minute)
				if c.want == nil {
					counts(interrupted, 2)
				} else {
					_, err = raygo.Get(ctx, interrupted)
					s.failsWith(err, c.want)
				}
				counts(savedTallyNext.Remote(ctx, a), 3)
			})
		})
	}
}

func TestAFirstCallWaitsWhileTheLogOfItsActorsJobDoes(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second")
		s.leaveSavedTally()
		ctx, _ := s.mustSession("second", inShop)
		a, err := raygo.GetActor[*savedTally](ctx, "saved")
		s.check(err)
		s.Crash("first")
		ref := savedTallyNext.Remote(ctx, a)
		time.Sleep(4 * time.Minute)
		s.peer("first")
		if n := got(ctx, s, ref); n != 2 {
			t.Errorf("the actor counts %d, want 2", n)
		}
	})
}
