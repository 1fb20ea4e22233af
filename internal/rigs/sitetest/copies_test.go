//go:build slow

package sitetest

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// parcel has refs at two depths, and padding that can make it a stored value.
type parcel struct {
	Padding []byte
	Refs    []raygo.Ref[[]byte]
	Inner   []raygo.Ref[parcel]
	Tally   *raygo.Actor[*tally]
}

type shelf struct{ kept parcel }

func newShelfFn(context.Context) (*shelf, error) { return &shelf{}, nil }

func (s *shelf) swap(_ context.Context, p parcel) (parcel, error) {
	old := s.kept
	s.kept = p
	return old, nil
}

func (s *shelf) read(ctx context.Context, i int) ([]byte, error) {
	return raygo.Get(ctx, s.kept.Refs[i])
}

// count calls the tally for the last time.
func (s *shelf) count(ctx context.Context) (int, error) {
	n := tallyNext.Remote(ctx, *s.kept.Tally)
	raygo.Release(*s.kept.Tally)
	return raygo.Get(ctx, n)
}

func (*shelf) make(ctx context.Context, after time.Duration) (parcel, error) {
	return parcel{Refs: []raygo.Ref[[]byte]{lateBytes.Remote(ctx, after)}}, nil
}

func lateBytesFn(ctx context.Context, after time.Duration) ([]byte, error) {
	select {
	case <-time.After(after):
		return make([]byte, 200<<10), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

var (
	newShelf   = raygo.Actor0(newShelfFn)
	shelfSwap  = raygo.Method1((*shelf).swap)
	shelfRead  = raygo.Method1((*shelf).read)
	shelfMake  = raygo.Method1((*shelf).make)
	shelfCount = raygo.Method0((*shelf).count)
	lateBytes  = raygo.Func1(lateBytesFn)
)

func (s *site) leaveShelf(at string) {
	s.T.Helper()
	ctx, creator := s.mustSession(at, inShop)
	a := newShelf.Options(raygo.Named("shelf"), raygo.KeepAlive()).Remote(ctx)
	got(ctx, s, shelfSwap.Remote(ctx, a, parcel{}))
	s.check(creator.Close())
}

func (s *site) findShelf(ctx context.Context) raygo.Actor[*shelf] {
	s.T.Helper()
	a, err := raygo.GetActor[*shelf](ctx, "shelf")
	s.check(err)
	return a
}

func got[T any](ctx context.Context, s *site, ref raygo.Ref[T]) T {
	s.T.Helper()
	v, err := raygo.Get(ctx, ref)
	s.check(err)
	return v
}

func put[T any](ctx context.Context, s *site, v T) raygo.Ref[T] {
	s.T.Helper()
	ref, err := raygo.Put(ctx, v)
	s.check(err)
	return ref
}

func TestRefsInsideValuesCrossBetweenJobs(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		s.leaveShelf("first")
		values := [][]byte{randomBytes(10), randomBytes(20 << 10), randomBytes(1 << 20)}
		holds := func(ctx context.Context, p parcel) {
			t.Helper()
			for i, want := range values {
				if !bytes.Equal(got(ctx, s, p.Refs[i]), want) {
					t.Errorf("value %d has changed", i)
				}
			}
		}

		ctx, giver := s.mustSession("second", inShop)
		a := s.findShelf(ctx)
		var p parcel
		for _, v := range values {
			p.Refs = append(p.Refs, put(ctx, s, v))
		}
		p.Inner = append(p.Inner, put(ctx, s, parcel{Padding: values[2], Refs: p.Refs}))
		got(ctx, s, shelfSwap.Remote(ctx, a, p))
		if back := got(ctx, s, shelfSwap.Remote(ctx, a, p)); back.Refs[2].ID() != p.Refs[2].ID() {
			t.Errorf("ref %s comes back as %s", p.Refs[2].ID(), back.Refs[2].ID())
		}
		s.check(giver.Close())
		time.Sleep(time.Minute)

		ctx, _ = s.mustSession("third", inShop)
		a = s.findShelf(ctx)
		if !bytes.Equal(got(ctx, s, shelfRead.Remote(ctx, a, 2)), values[2]) {
			t.Error("the actor reads another value")
		}
		p = got(ctx, s, shelfSwap.Remote(ctx, a, parcel{}))
		s.check(raygo.Kill(ctx, a))
		time.Sleep(time.Minute)
		holds(ctx, p)
		holds(ctx, got(ctx, s, p.Inner[0]))
	})
}

func TestARefCrossesBeforeItHasAValue(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		s.leaveShelf("first")
		ctx, giver := s.mustSession("second", inShop)
		a, began := s.findShelf(ctx), time.Now()
		late := []raygo.Ref[[]byte]{lateBytes.Remote(ctx, 20*time.Second), lateBytes.Remote(ctx, time.Hour)}
		got(ctx, s, shelfSwap.Remote(ctx, a, parcel{Refs: late}))
		if waited := time.Since(began); waited > 10*time.Second {
			t.Errorf("the call has waited %v for the refs inside its argument", waited)
		}
		got(ctx, s, shelfRead.Remote(ctx, a, 0))
		s.check(giver.Close())

		ctx, _ = s.mustSession("third", inShop)
		a = s.findShelf(ctx)
		_, err := raygo.Get(ctx, got(ctx, s, shelfSwap.Remote(ctx, a, parcel{})).Refs[1])
		s.failsWith(err, raygo.ErrObjectLost)
		got(ctx, s, got(ctx, s, shelfMake.Remote(ctx, a, 20*time.Second)).Refs[0])
		never := got(ctx, s, shelfMake.Remote(ctx, a, time.Hour)).Refs[0]
		s.check(raygo.Kill(ctx, a))
		if _, err = raygo.Get(ctx, never); err == nil {
			t.Error("a task of a job that has ended has a result")
		}
	})
}

func TestAHandleThatCrossesKeepsItsActorAlive(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second")
		s.leaveShelf("first")
		ctx, _ := s.mustSession("second", inShop)
		a, child := s.findShelf(ctx), newTally.Remote(ctx)
		alive := ipc.Query{Op: ipc.QueryActors, Filters: []string{"actor_id=" + child.ID(), "state=ALIVE"}}
		got(ctx, s, shelfSwap.Remote(ctx, a, parcel{Tally: &child}))
		raygo.Release(child)
		time.Sleep(10 * time.Second)
		got(ctx, s, shelfCount.Remote(ctx, a))
		time.Sleep(10 * time.Second)
		var rows ipc.Rows[ipc.ActorRow]
		s.ask("first", alive, &rows)
		if len(rows.Rows) > 0 {
			t.Error("the actor outlives its last handle")
		}
	})
}
