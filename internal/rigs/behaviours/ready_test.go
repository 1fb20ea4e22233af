package behaviours

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 38, behaviour 39, behaviour 40, behaviour 42
func testReadyOrder(t *testing.T, p *peertest.Peer) {
	ctx, d := p.DriverFor(t), newDesk(t)
	var refs []raygo.Ref[string]
	at := map[string]*visitor{}
	for _, name := range []string{"0", "1", "2", "3"} {
		refs = append(refs, visit.Options(raygo.NumCPUs(0)).Remote(ctx, d.path, name))
	}
	for _, v := range d.several(t, len(refs)) {
		at[v.Name] = v
	}
	wait := func(n int, opts []raygo.WaitOption, ready, pending []raygo.Ref[string]) {
		t.Helper()
		r, p, err := raygo.Wait(ctx, slices.Clone(refs), n, opts...)
		if err != nil || !slices.Equal(r, ready) || !slices.Equal(p, pending) {
			t.Fatalf("wait for %d: ready %v, pending %v, %v; want %v and %v", n, r, p, err, ready, pending)
		}
	}
	poll := []raygo.WaitOption{raygo.WithTimeout(0)}
	wait(1, poll, nil, refs)
	at["3"].leave(t, "")
	wait(1, nil, refs[3:], refs[:3])
	at["1"].leave(t, "")
	wait(2, nil, []raygo.Ref[string]{refs[1], refs[3]}, []raygo.Ref[string]{refs[0], refs[2]})
	wait(4, poll, []raygo.Ref[string]{refs[1], refs[3]}, []raygo.Ref[string]{refs[0], refs[2]})
	at["0"].leave(t, "")
	wait(3, nil, []raygo.Ref[string]{refs[0], refs[1], refs[3]}, refs[2:3])
	wait(4, []raygo.WaitOption{raygo.WithTimeout(20 * time.Millisecond)},
		[]raygo.Ref[string]{refs[0], refs[1], refs[3]}, refs[2:3])
	wait(1, nil, refs[:1], refs[1:])
	at["2"].leave(t, "")
	wait(4, nil, refs, nil)
}

// behaviour 48
func testReadyStreams(t *testing.T, p *peertest.Peer) {
	ctx, d := p.DriverFor(t), newDesk(t)
	ref := visit.Options(raygo.NumCPUs(0)).Remote(ctx, d.path, "ref")
	held := d.named(t, "ref")
	stream := visitItems.Remote(ctx, d.path, "item")
	both := []raygo.AnyRef{ref, stream}
	step := func(word string, ready, pending raygo.AnyRef) {
		t.Helper()
		d.named(t, "item").leave(t, word)
		r, p, err := raygo.Wait(ctx, slices.Clone(both), 1)
		if err != nil || len(r) != 1 || len(p) != 1 || r[0] != ready || p[0] != pending {
			t.Fatalf("after %q: ready %v, pending %v, %v", word, r, p, err)
		}
	}
	step("one", stream, ref)
	for s, err := range stream.Values(ctx) {
		if err != nil || s != "one" {
			t.Fatalf("%q, %v", s, err)
		}
		break
	}
	held.leave(t, "")
	if _, err := raygo.Get(ctx, ref); err != nil {
		t.Fatal(err)
	}
}

type turnCost struct{ bytes, cpu float64 }

func costNow(t *testing.T) turnCost {
	t.Helper()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	var spent unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &spent); err != nil {
		t.Fatal(err)
	}
	return turnCost{float64(m.TotalAlloc), float64(spent.Nano()) / 1e9}
}

func anyRefs[T any](refs []raygo.Ref[T]) []raygo.AnyRef {
	out := make([]raygo.AnyRef, len(refs))
	for i, r := range refs {
		out[i] = r
	}
	return out
}
