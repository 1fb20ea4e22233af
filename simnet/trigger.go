package simnet

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/simhook"
	raygo "github.com/raygo/raygo/sdk"
)

// trigger is a kill that waits for a function to start.
type trigger struct {
	function string
	// peers are those that it may kill. Without any, it may kill each that has had no driver.
	peers []int
}

// triggers has the kills of a cluster that have not happened yet.
type triggers struct {
	// kills are the goroutines that carry out the others.
	kills sync.WaitGroup

	mu      sync.Mutex // guards what is below
	waiting []trigger
	drivers []int // the peers that have had a driver
}

// KillWhenStarts kills a peer, as [Cluster.Kill] does, when a function next starts on it. The test fails if that has
// not happened by its end. Computing takes no virtual time, so a kill after some delay may come after the job.
//
// function is the Go function's own name, with or without its package, also if its calls have the option Name. The kill
// waits for a start on one of peers or, without any, on a peer that has had no driver. The call loses its result.
func (c *Cluster) KillWhenStarts(function string, peers ...int) {
	c.t.Helper()
	for _, i := range peers {
		c.running(i) // checks i
	}
	c.triggers.mu.Lock()
	defer c.triggers.mu.Unlock()
	c.triggers.waiting = append(c.triggers.waiting, trigger{function, slices.Clone(peers)})
}

// workerOf returns what runs a worker of peer i.
func (c *Cluster) workerOf(i int) func(context.Context, *ipc.Conn) error {
	started := func(function string) bool {
		isDue := c.triggers.take(function, i)
		if isDue { // The peer's end waits for this worker.
			c.triggers.kills.Go(func() { c.Kill(i) })
		}
		return isDue
	}
	return func(ctx context.Context, conn *ipc.Conn) error {
		return raygo.ServeOn(simhook.With(ctx, started), conn)
	}
}

// take removes a trigger that the start of a function on a peer sets off, and reports whether there was one.
func (ts *triggers) take(function string, peer int) bool {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	at := slices.IndexFunc(ts.waiting, func(t trigger) bool {
		mayKill := slices.Contains(t.peers, peer) || len(t.peers) == 0 && !slices.Contains(ts.drivers, peer)
		return mayKill && (function == t.function || strings.HasSuffix(function, "."+t.function))
	})
	if at >= 0 {
		ts.waiting = slices.Delete(ts.waiting, at, at+1)
	}
	return at >= 0
}

func (ts *triggers) noteDriver(peer int) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if !slices.Contains(ts.drivers, peer) {
		ts.drivers = append(ts.drivers, peer)
	}
}

// end waits for the kills that have begun, and returns the triggers that were never set off.
func (ts *triggers) end() (missed []trigger) {
	ts.mu.Lock()
	missed, ts.waiting = ts.waiting, nil
	ts.mu.Unlock()
	ts.kills.Wait()
	return missed
}

// endTriggers fails the test for each kill that has not happened.
func (c *Cluster) endTriggers() {
	c.t.Helper()
	for _, t := range c.triggers.end() {
		if len(t.peers) == 0 {
			c.t.Errorf("simnet: no peer was killed, because %s never started on one without a driver", t.function)
		} else {
			c.t.Errorf("simnet: no peer was killed, because %s never started on one of %v", t.function, t.peers)
		}
	}
}
