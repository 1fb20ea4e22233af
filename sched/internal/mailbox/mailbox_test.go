package mailbox

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/model"
)

type rig struct {
	*Box
	t   *testing.T
	seq uint64
}

// add submits a call that lacks an argument.
func (r *rig) add(caller model.ProcID) *Call {
	r.seq++
	c := &Call{Caller: caller, Seq: r.seq}
	r.Add(c)
	return c
}

func (r *rig) ready(caller model.ProcID, reads bool, bytes int) *Call {
	c := r.add(caller)
	r.Ready(c, reads, bytes)
	return c
}

func (r *rig) drain() (left []*Call) {
	for c := r.Next(); c != nil; c = r.Next() {
		left = append(left, c)
	}
	return left
}

func (r *rig) leaves(want ...*Call) {
	r.t.Helper()
	numbers := func(calls []*Call) (all []uint64) {
		for _, c := range calls {
			all = append(all, c.Seq)
		}
		return all
	}
	if got := r.drain(); !slices.Equal(got, want) {
		r.t.Fatalf("calls %v leave, want %v", numbers(got), numbers(want))
	}
}

func TestAnUnreadyCallHoldsBackOnlyItsCaller(t *testing.T) {
	r := &rig{Box: New(1, true), t: t}
	slow, behind, other := r.add(1), r.ready(1, false, 0), r.ready(2, false, 0)
	r.leaves(other)
	r.Ready(slow, false, 0)
	r.leaves(slow, behind)

	cancelled, behind := r.add(1), r.ready(1, false, 0)
	r.leaves()
	r.End(cancelled)
	r.leaves(behind)
}

func TestWithoutOrderCallsLeaveAsTheyBecomeReady(t *testing.T) {
	r := &rig{Box: New(4, false), t: t}
	slow, large, small := r.add(1), r.ready(1, true, 0), r.ready(1, false, 0)
	r.leaves(large, small)
	r.Ready(slow, false, 0)
	r.leaves(slow)
}

func TestReturnedCallsKeepTheirPlaces(t *testing.T) {
	r := &rig{Box: New(1, true), t: t}
	first, second := r.ready(1, false, 0), r.ready(1, false, 0)
	r.leaves(first, second)
	third := r.ready(1, false, 0)
	r.Return(second)
	r.Return(first)
	r.Ready(second, false, 0)
	r.leaves()
	r.Ready(first, false, 0)
	r.leaves(first, second, third)
}

func TestTheWindowIsBounded(t *testing.T) {
	for bytes, want := range map[int]int{0: 2 + AheadCalls, AheadBytes / 8: 8, AheadBytes: 3} {
		r := &rig{Box: New(2, true), t: t}
		var calls []*Call
		for range 2 * AheadCalls {
			calls = append(calls, r.ready(1, false, bytes))
		}
		r.leaves(calls[:want]...)
		r.End(calls[0])
		r.leaves(calls[want])
	}
}

func TestStoredArgumentsTravelWhileTheCallBeforeRuns(t *testing.T) {
	r := &rig{Box: New(1, true), t: t}
	a, b, c, small := r.ready(1, true, 0), r.ready(1, true, 0), r.ready(1, true, 0), r.ready(1, false, 0)
	r.leaves(a)
	r.Fetched(a)
	r.leaves(b)
	r.Fetched(b)
	other := r.ready(2, false, 0)
	r.leaves(other) // two have their arguments pinned
	r.End(a)
	r.leaves(c)
	r.Return(c) // its arguments could not be fetched
	r.leaves()
	r.Ready(c, true, 0)
	r.leaves(c)
	r.End(c)
	r.leaves(small)
}

func TestCancelledCallsDoNotPileUp(t *testing.T) {
	r := &rig{Box: New(1, true), t: t}
	r.add(1)
	for range 10 * compactAt {
		c := r.ready(1, false, 0)
		r.leaves()
		r.End(c)
	}
	if n := len(r.lanes[1].held); n > 2*compactAt {
		t.Errorf("the lane has %d calls", n)
	}
}

// Whatever happens, no call leaves while an earlier one of its caller could still come after it, and in the
// end all have left and nothing is kept.
func TestOrderUnderRandomEvents(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		r := &rig{Box: New(1, true), t: t}
		var open []*Call
		for step := 0; step < 200 || len(open) > 0; step++ {
			if step > 10_000 {
				t.Fatalf("seed %d: %d calls never leave", seed, len(open))
			}
			if step < 200 && (len(open) == 0 || rng.IntN(3) == 0) {
				open = append(open, r.add(model.ProcID(rng.IntN(3))))
			}
			r.advance(open[rng.IntN(len(open))], rng, step < 200)
			open = slices.DeleteFunc(open, func(c *Call) bool { return c.ended })
			for c := r.Next(); c != nil; c = r.Next() {
				if slices.ContainsFunc(open, func(o *Call) bool {
					return o.Caller == c.Caller && o.Seq < c.Seq && (!o.sent || o.fetching)
				}) || r.readers > 2 {
					t.Fatalf("seed %d: call %d leaves too soon", seed, c.Seq)
				}
			}
		}
		if len(r.queue)+len(r.lanes)+len(r.woken)+r.listed+r.stale+r.sent+r.readers+r.bytes != 0 {
			t.Fatalf("seed %d: left over: %+v", seed, r.Box)
		}
	}
}

// advance lets the next thing happen to a call. With faults it may be cancelled, or come back.
func (r *rig) advance(c *Call, rng *rand.Rand, faults bool) {
	switch fault := faults && rng.IntN(5) == 0; {
	case fault && c.sent:
		r.Return(c)
	case fault:
		r.End(c)
	case c.fetching:
		r.Fetched(c)
	case c.sent:
		r.End(c)
	case !c.ready:
		r.Ready(c, rng.IntN(3) == 0, rng.IntN(100))
	}
}

func TestAPipelineBeginsAnewOnlyWhenAllItsCallsAreBack(t *testing.T) {
	r := &rig{Box: New(1, true), t: t}
	first, second, third := r.ready(1, true, 0), r.ready(1, false, 0), r.ready(1, true, 0)
	first.Medium, third.Medium = true, true
	r.leaves(first, second, third)
	for _, c := range []*Call{first, second, third} {
		r.leaves()
		if caller, follows := c.Pipeline(); caller != 1 || follows != (c != first) {
			t.Fatalf("call %d is in the pipeline of %d, and follows: %t", c.Seq, caller, follows)
		}
		r.Return(c)
		r.Ready(c, c.Medium, 0)
	}
	r.leaves(first, second, third)
	if _, follows := first.Pipeline(); follows {
		t.Fatal("the executor is not told that the pipeline begins anew")
	}
}

func TestWithoutOrderAReturnedCallStaysAheadOfLaterOnes(t *testing.T) {
	r := &rig{Box: New(4, false), t: t}
	first := r.ready(1, false, 0)
	r.leaves(first)
	later := r.ready(1, false, 0)
	r.Return(first)
	r.Ready(first, false, 0)
	r.leaves(first, later)
}

func TestReturnedCallsOfSeveralCallersLeaveInTheirOldOrder(t *testing.T) {
	r := &rig{Box: New(1, true), t: t}
	first, second := r.ready(1, false, 0), r.ready(2, false, 0)
	r.leaves(first, second)
	for _, c := range []*Call{second, first} {
		r.Return(c)
		r.Ready(c, false, 0)
	}
	r.leaves(first, second)
}
