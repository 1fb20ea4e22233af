package executor

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// footprint_test.go runs whole programs, in which one rule can make up for another. These tests take them one by one.

// sizedCalls has calls of one function that run on a machine with 8 CPUs.
type sizedCalls struct {
	*rig
	cl *Class
}

func newSizedCalls(t *testing.T, calls int) sizedCalls {
	r := newRig(t, 8)
	c := sizedCalls{r, r.class()}
	for range calls {
		r.assign(c.cl, 0)
	}
	return c
}

// use is a measurement of the first calls, in MiB.
func (c sizedCalls) use(sizes ...int64) map[msg.WorkerID]int64 {
	used := map[msg.WorkerID]int64{}
	for i, size := range sizes {
		used[c.execs[i].Worker] = size * mib
	}
	return used
}

// blame has the executor learn from the kill of one call, at a moment when they use 1 MiB too much.
func (c sizedCalls) blame(victim int, sizes ...int64) {
	var running []*worker
	for _, e := range c.execs {
		running = append(running, c.cl.job.attempts[e.Task].worker)
	}
	running[victim].learnFootprint(running, &msg.KillForMemory{Over: mib, Used: c.use(sizes...)})
}

func (c sizedCalls) wantSize(want int64) {
	c.t.Helper()
	var size int64
	if f := c.cl.footprint(); f != nil {
		size = f.size / mib
	}
	c.expect("the function's size in MiB", size, want)
}

// holdBack has a further call wait for some seconds.
func (c sizedCalls) holdBack(seconds int) {
	c.assign(c.cl, 0)
	for range seconds {
		c.wait(time.Second)
	}
}

func TestWhatAKillSaysOfItsFunction(t *testing.T) {
	for name, test := range map[string]struct{ victim, other, want int64 }{
		"another call is larger":         {200, 800, 800},
		"all calls are small":            {2, 2, 0},
		"it would not have fitted alone": {800, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newSizedCalls(t, 2)
			c.blame(0, test.victim, test.other)
			c.wantSize(test.want)
		})
	}
}

func TestAnOutlierCountsOnce(t *testing.T) {
	c := newSizedCalls(t, 2)
	c.blame(0, 800, 100)
	c.blame(0, 900, 100)
	c.wantSize(800)
}

func TestEndedCallsHalveASizeDownToWhatRuns(t *testing.T) {
	c := newSizedCalls(t, 5)
	c.blame(0, 800, 800)
	c.event(&msg.MemoryUsed{Used: c.use(300)})
	for i, want := range []int64{800, 400, 400, 300} {
		c.finish(c.execs[i+1], time.Second)
		c.wantSize(want)
	}
}

func TestASmallSizeIsForgotten(t *testing.T) {
	c := newSizedCalls(t, 3)
	c.blame(0, 2*alikeBytes/mib, 2)
	c.finish(c.execs[1], time.Second)
	c.finish(c.execs[2], time.Second)
	c.expect("the executor wants measurements", c.x.WatchesMemory(), false)
}

func TestKillsInARowPutOffTheReviewUnlessTheLastWasHopeless(t *testing.T) {
	for isHopeless, want := range map[bool]int64{false: 800, true: 400} {
		c := newSizedCalls(t, 2)
		c.blame(0, 800, 800)
		c.blame(1, 800, 800)
		if isHopeless {
			c.blame(0, 2000)
		}
		c.holdBack(1)
		c.wantSize(want)
	}
}

func TestAReviewWaitsForCallsToGrow(t *testing.T) {
	c := newSizedCalls(t, 4)
	c.blame(0, 800, 800)
	c.wait(10 * time.Second)
	c.event(&msg.MemoryUsed{Used: c.use(800)})
	c.finish(c.execs[0], 10*time.Second)
	c.finish(c.execs[1], 10*time.Second)
	c.holdBack(15)
	c.wantSize(800)
	c.holdBack(5)
	c.wantSize(400)
}

func TestABidOffersOnlyTheSlotsThatMemoryAllows(t *testing.T) {
	c := newSizedCalls(t, 3)
	c.blame(0, 800, 800, 800)
	for _, e := range c.execs {
		c.event(&msg.WorkerGone{Worker: e.Worker})
	}
	c.call(c.cl, 8)
	c.expect("slots", c.offered[c.cl.id], 2)
}
