// Package procs adjusts a peer's GOMAXPROCS: one CPU for as long as that is enough, and otherwise all of them.
//
// A single call passes through a peer as a chain of goroutines that wake each other. With several CPUs, most of
// these wake-ups also wake a thread on another CPU, which finds nothing to do. That takes longer than the work
// itself: on one CPU, such a call takes a quarter to a third less time. Tasks are not affected, because they run in
// their own processes.
package procs

import (
	"context"
	"os"
	"runtime"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/nowait"
)

const (
	// look is how often CPU use is sampled. A burst gets all CPUs within two samples.
	look = 20 * time.Millisecond
	// rest is the interval while the process and its sockets are idle. Sampling would otherwise be
	// most of an idle peer's work.
	rest = time.Second
	// The process takes all CPUs when it uses widen of one. At narrow or below, one is enough.
	widen, narrow = 0.75, 0.6
	// calm is how many samples in a row must be at or below narrow before it goes back to one CPU.
	calm = 25
)

// Adapt adjusts GOMAXPROCS until ctx ends, then restores the default. Call it once, and only in a
// dedicated peer process. It does nothing if there is one CPU or the user has set GOMAXPROCS.
func Adapt(ctx context.Context) { adapt(ctx, cpuTime) }

// adapt is Adapt with a given meter of CPU time.
func adapt(ctx context.Context, meter func() time.Duration) {
	if runtime.GOMAXPROCS(0) == 1 || os.Getenv("GOMAXPROCS") != "" {
		return
	}
	defer runtime.SetDefaultGOMAXPROCS()
	g := governor{wide: true}
	at, used := time.Now(), meter()
	next := time.NewTimer(look)
	defer next.Stop()
	var inUse <-chan struct{} // set only while resting
	for {
		select {
		case <-ctx.Done():
			return
		case <-inUse:
		case <-next.C:
		}
		now, u := time.Now(), meter()
		little := u-used < look/10
		switch was := g.wide; {
		case inUse != nil: // an average over a long rest says little about the present
		case g.look(u-used, now.Sub(at)) == was:
		case was:
			runtime.GOMAXPROCS(1)
		default:
			runtime.SetDefaultGOMAXPROCS() // with what control groups allow by now
		}
		at, used = now, u
		if little && !g.wide {
			inUse = nowait.InUse()
			next.Reset(beat.Until(now, rest))
		} else {
			inUse = nil
			next.Reset(look)
		}
	}
}

// governor chooses between one CPU and all, from samples of CPU use.
type governor struct {
	wide bool // on all CPUs
	// quiet counts the consecutive samples that found little CPU in use.
	quiet int
}

// look takes how much CPU time was used over a time, and reports whether the
// process should run on all CPUs.
func (g *governor) look(used, over time.Duration) (wide bool) {
	share := float64(used) / float64(max(over, 1))
	switch {
	case share >= widen:
		g.wide, g.quiet = true, 0
	case share > narrow:
		g.quiet = 0
	default:
		g.quiet++
		if g.quiet >= calm {
			g.wide = false
		}
	}
	return g.wide
}

// cpuTime is what the process has used so far.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0 // it cannot fail for the process itself
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
