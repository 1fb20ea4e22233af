//go:build slow

package sitetest

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// agedSession is that of a driver which has only a few sequence numbers left.
func (s *site) agedSession(at string, left uint32, opts ...raygo.InitOption) context.Context {
	pass := func(from, to *ipc.Conn) {
		defer to.Close()
		for kind, payload, err := from.Read(); err == nil; kind, payload, err = from.Read() {
			to.Send(func(b []byte) []byte {
				b, at := ipc.Begin(b, kind)
				return ipc.End(append(b, payload...), at)
			})
		}
	}
	ofPeer, toPeer := ipc.Pipe(0)
	toDriver, ofDriver := ipc.Pipe(0)
	s.running[at].Attach(ofPeer)
	go func() {
		_, payload, _ := toDriver.Read()
		hello, _, _ := ipc.ParseHello(payload)
		welcome, arena, err := toPeer.Handshake(context.Background(), &hello)
		if err != nil {
			s.T.Error(err)
			return
		}
		defer arena.Close()
		welcome.FirstSeq = model.SeqLimit - left
		toDriver.SendWelcome(welcome, arena)
		go pass(toPeer, toDriver)
		pass(toDriver, toPeer)
	}()
	dial := raygo.WithConn(func(context.Context) (*ipc.Conn, error) { return ofDriver, nil })
	_, session, err := raygo.Init(context.Background(), append(opts, dial, raygo.LogToDriver(false))...)
	s.check(err)
	s.T.Cleanup(func() { _ = session.Close() })
	return raygo.WithSession(context.Background(), session)
}

func TestCallsGoOnWhenTheirNumbersAreUsedUp(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second")
		_, first := s.mustSession("second", raygo.Detached())
		ctx := s.agedSession("first", 6, raygo.Attach(first.JobID()))
		calls, cancel := context.WithCancel(ctx)
		defer cancel()
		a, before := newTally.Remote(ctx), pause.Remote(calls, time.Hour)
		tallyEcho.Remote(ctx, a, make([]byte, largeSize)) // it holds back the calls behind it
		var counts []raygo.Ref[int]
		for range 8 {
			counts = append(counts, tallyNext.Remote(ctx, a))
		}
		for i, ref := range counts {
			if n, err := raygo.Get(ctx, ref); n != i+1 {
				t.Fatalf("call %d counts %d, %v", i+1, n, err)
			}
		}
		after := pause.Remote(calls, time.Hour)
		cancel()
		_, err := raygo.Get(ctx, before)
		s.failsWith(err, raygo.ErrTaskCancelled)
		_, err = raygo.Get(ctx, after)
		s.failsWith(err, raygo.ErrTaskCancelled)
	})
}

// The driver forgets each class just before it uses it again, so sweeps meet classes that are coming back.
func TestAClassThatWasFreedCanComeBack(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second")
		ctx, _ := s.mustSession("first")
		a := newTally.Options(raygo.Strategy(raygo.NodeAffinity(s.id("second"), false))).Remote(ctx)
		for i := range 2500 {
			named := tallyNext.Options(raygo.Name(fmt.Sprint("call-", i%520)))
			if n, err := raygo.Get(ctx, named.Remote(ctx, a)); n != i+1 {
				t.Fatalf("call %d counts %d, %v", i+1, n, err)
			}
		}
	})
}

// The driver, the workers and the peers share one heap here.
func TestNothingGrowsWithWhatIsOver(t *testing.T) {
	testmode.OnlyLong(t)
	const (
		warmUp   = 11_000 // rounds after which the lists of dead actors and the like are full
		measured = 6000
		allowed  = 200 // bytes a round: sweeps and compactions are not in step with the measuring
	)
	runSite(t, hosts.Config{}, func(s *site) {
		cfg := node.Config{ClusterKeyFile: s.key, MaxEvents: 1000}
		s.start("first", cfg)
		cfg.Bootstrap = []string{s.addr("first")}
		s.start("second", cfg)
		s.whole()
		ctx := s.agedSession("first", 1000)
		there := raygo.Strategy(raygo.NodeAffinity(s.id("second"), false))
		service := newTally.Options(there).Remote(ctx)
		never := pause.Options(raygo.Resource("none", 1)).Remote(ctx, 0)
		var heaps []int64
		for round := range warmUp + measured {
			s.makeAndDrop(ctx, fmt.Sprint("round-", round), service, never)
			if round >= warmUp && round%100 == 0 {
				heaps = append(heaps, heapSize())
			}
		}
		var grown int64
		half := len(heaps) / 2
		for i := range half {
			grown += heaps[half+i] - heaps[i]
		}
		each := grown / int64(half) / (measured / 2)
		t.Logf("%d bytes stay of each round; the heap has %d MiB", each, heapSize()>>20)
		if each > allowed {
			t.Fail()
		}
	})
}

func heapSize() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// makeAndDrop has one of each come and go: a named call, a group, a named actor, a stream, a wait that times
// out, and a context that ends.
func (s *site) makeAndDrop(ctx context.Context, name string, service raygo.Actor[*tally], never raygo.AnyRef) {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	g, err := raygo.Reserve(ctx, raygo.GroupPack, raygo.Bundle{"CPU": 1})
	s.check(err)
	inGroup := pause.Options(raygo.InGroup(g, 0), raygo.Timeout(time.Hour)).Remote(ctx, 0)
	_, err = raygo.Get(ctx, inGroup)
	s.check(err)
	s.check(g.Remove(ctx))

	a := newTally.Options(raygo.Named(name)).Remote(ctx)
	calls := []raygo.Ref[int]{tallyNext.Remote(ctx, a), tallyNext.Options(raygo.Name(name)).Remote(ctx, service)}
	_, err = raygo.GetAll(ctx, calls)
	s.check(err)
	s.check(raygo.Kill(ctx, a))

	stream := tallyItems.Remote(ctx, service, 2)
	_, _, err = raygo.Wait(ctx, []raygo.AnyRef{never}, 1, raygo.WithTimeout(time.Millisecond))
	s.check(err)
	raygo.Release(inGroup, a, calls[0], calls[1], stream)
}
