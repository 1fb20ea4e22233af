//go:build slow

package sitetest

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	raygo "github.com/raygo/raygo/sdk"
)

type tally struct{ n int }

func newTallyFn(context.Context) (*tally, error) { return &tally{}, nil }

func (t *tally) next(context.Context) (int, error) {
	t.n++
	return t.n, nil
}

func (*tally) echo(_ context.Context, b []byte) ([]byte, error) { return bytes.Clone(b), nil }

func (*tally) items(_ context.Context, n int) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for i := 0; i < n && yield(make([]byte, i*i*20), nil); i++ {
		}
	}
}

var (
	newTally   = raygo.Actor0(newTallyFn)
	tallyNext  = raygo.Method0((*tally).next)
	tallyEcho  = raygo.Method1((*tally).echo)
	tallyItems = raygo.GenMethod1((*tally).items)
	inShop     = raygo.Namespace("shop")
)

func (s *site) makeTally(ctx context.Context, at string, opts ...raygo.Option) raygo.Actor[*tally] {
	s.T.Helper()
	opts = append(opts, raygo.Named("tally"), raygo.Strategy(raygo.NodeAffinity(s.id(at), true)))
	a := newTally.Options(opts...).Remote(ctx)
	s.check(a.Err())
	s.counts(ctx, a, 1)
	return a
}

func (s *site) findTally(at string) (context.Context, raygo.Actor[*tally]) {
	s.T.Helper()
	ctx, _ := s.mustSession(at, inShop)
	a, err := raygo.GetActor[*tally](ctx, "tally")
	s.check(err)
	return ctx, a
}

func (s *site) counts(ctx context.Context, a raygo.Actor[*tally], want int) {
	s.T.Helper()
	if n, err := raygo.Get(ctx, tallyNext.Remote(ctx, a)); n != want || err != nil {
		s.T.Fatalf("the actor counts %d, %v; want %d", n, err, want)
	}
}

func (s *site) failsWith(err, want error) {
	s.T.Helper()
	if !errors.Is(err, want) {
		s.T.Fatalf("got %v, want %v", err, want)
	}
}

func TestALaterProgramUsesADetachedActor(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx, creator := s.mustSession("first", inShop)
		s.makeTally(ctx, "second", raygo.KeepAlive())
		attached := newTally.Options(raygo.Named("attached")).Remote(ctx)
		s.counts(ctx, attached, 1)
		s.check(creator.Close())
		time.Sleep(time.Minute)

		ctx, a := s.findTally("third")
		_, err := raygo.GetActor[*tally](ctx, "attached")
		s.failsWith(err, raygo.ErrNoActor)
		s.failsWith(newTally.Options(raygo.Named("tally")).Remote(ctx).Err(), raygo.ErrNameTaken)
		var refs []raygo.Ref[int]
		for range 50 {
			refs = append(refs, tallyNext.Remote(ctx, a))
		}
		for i, ref := range refs {
			if n, err := raygo.Get(ctx, ref); n != i+2 || err != nil {
				t.Fatalf("call %d counts %d, %v", i, n, err)
			}
		}
		large := randomBytes(1 << 20)
		if back, err := raygo.Get(ctx, tallyEcho.Remote(ctx, a, large)); !bytes.Equal(back, large) {
			t.Fatalf("%d bytes came back, %v", len(back), err)
		}
		items := 0
		for item, err := range tallyItems.Remote(ctx, a, 90).Values(ctx) {
			if len(item) != items*items*20 || err != nil {
				t.Fatalf("item %d has %d bytes, %v", items, len(item), err)
			}
			items++
		}
		if items != 90 {
			t.Fatalf("%d items came", items)
		}

		s.check(raygo.Kill(ctx, a))
		_, err = raygo.Get(ctx, tallyNext.Remote(ctx, a))
		s.failsWith(err, raygo.ErrActorDied)
		s.makeTally(ctx, "third")
	})
}

func TestADetachedActorOutlivesItsCreatorsMachine(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third", "fourth")
		s.laptop("laptop")
		ctx, creator := s.mustSession("laptop", inShop)
		s.makeTally(ctx, "second", raygo.KeepAlive(), raygo.MaxRestarts(1))
		s.check(creator.Close())
		s.exit["laptop"]()
		ctx, a := s.findTally("third")
		s.counts(ctx, a, 2)

		time.Sleep(time.Minute)
		s.Kill("second")
		time.Sleep(time.Minute)
		s.counts(ctx, a, 1)
	})
}

func TestADetachedActorKeepsItsStateWhenTheOwnerDies(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first", inShop)
		// So the job is open at the second peer before it has a log.
		s.counts(ctx, newTally.Options(raygo.Strategy(raygo.NodeAffinity(s.id("second"), false))).Remote(ctx), 1)
		s.makeTally(ctx, "second", raygo.KeepAlive())
		s.Kill("first")
		ctx, a := s.findTally("third")
		s.counts(ctx, a, 2)
	})
}

func TestProgramsThatRaceForANameGetOneActor(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		s.laptop("laptop")
		actors := make([]raygo.Actor[*tally], 8)
		var racing sync.WaitGroup
		for i := range actors {
			ctx, _ := s.mustSession(s.names()[i%4], inShop)
			racing.Go(func() {
				time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
				actors[i] = newTally.Options(raygo.Named("tally"), raygo.GetIfExists()).Remote(ctx)
			})
		}
		racing.Wait()
		for _, a := range actors {
			if a.Err() != nil || a.ID() != actors[0].ID() {
				t.Fatalf("the programs got %v: %v", actors, a.Err())
			}
		}

		s.start("stranger", s.invite("first"))
		ctx, _ := s.mustSession("stranger", inShop)
		_, err := raygo.GetActor[*tally](ctx, "tally")
		s.failsWith(err, raygo.ErrNoActor)
	})
}

func TestTheSideThatCannotKnowGetsNoSecondActor(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		small, _ := s.mustSession("first", inShop)
		large, _ := s.mustSession("second", inShop)
		old := s.makeTally(small, "first")
		s.Partition([]string{"first"}, []string{"second", "third"})
		cut := time.Now()
		s.check(newTally.Options(raygo.Named("other")).Remote(large).Err())

		// The name is free when the majority has given the first peer up. The older actor goes when the sides meet.
		young := s.makeTally(large, "second")
		if waited := time.Since(cut); waited < time.Minute {
			t.Fatalf("the name was given again after %s", waited)
		}
		time.Sleep(2 * time.Minute)
		s.failsWith(newTally.Options(raygo.Named("free")).Remote(small).Err(), raygo.ErrNotKnownYet)
		s.Heal()
		time.Sleep(2 * time.Minute)
		_, err := raygo.Get(small, tallyNext.Remote(small, old))
		s.failsWith(err, raygo.ErrActorDied)
		if !strings.Contains(err.Error(), `its name "tally" was given to another`) {
			t.Fatalf("the cause is %v", err)
		}
		s.counts(large, young, 2)
	})
}
