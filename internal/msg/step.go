package msg

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/timers"
)

// Config is what a core and its parts are made from. All of it is fixed for the core's life.
type Config struct {
	// Self is this peer's ID. The default is "self".
	Self string

	// Seed decides all the core's random choices.
	Seed uint64

	Resources Resources
	Labels    map[string]string

	// Platform says which builds of other peers' programs this machine runs: see Runs. If it is
	// empty, it runs all.
	Platform string

	// Alone says that no other peer will ever come: what cannot run here fails at once.
	Alone bool

	// Transient says that this machine may go away at any time, as a laptop does. It hands its jobs to
	// peers that stay.
	Transient bool

	// Grace is how long an unreachable peer is waited for, until a GraceSet changes it. The default is
	// DefaultGrace.
	Grace time.Duration

	// Disk says that the core's caller stores the logs of detached jobs: see WriteLog.
	Disk bool

	// NoLineage says that jobs which begin here do not make lost objects again.
	NoLineage bool

	// Publishing says when job owners hear of the calls and puts of this peer's workers.
	Publishing Publishing

	// NoDecisions keeps no record of where tasks were placed and why. Simulations of a thousand
	// peers set it to save memory.
	NoDecisions bool

	// MaxWorkers bounds the worker processes, blocked ones included. Actors do not count. A task
	// may exceed it if it is nested more deeply than all that have begun. The default is 64.
	MaxWorkers int
	// MaxTasks bounds the unfinished tasks of all jobs together. The default is 4 million.
	MaxTasks int
	// MaxArgs bounds the bytes of those tasks' arguments. The default is 256 MiB.
	MaxArgs int64
	// MaxValues bounds the bytes of the values that are not in the object store. The default is 1
	// GiB.
	MaxValues int64
	// HoldMemory limits each worker to the Memory that its tasks ask for. Tasks that ask for
	// different amounts then need different workers.
	HoldMemory bool
	// WorkerIdle is how long idle workers are kept, up to one for each CPU in each pool. By
	// default, a job keeps up to one used worker for each CPU until it ends, and others for a minute.
	WorkerIdle time.Duration
	// FullMesh says when the cluster is large. Until then, a core has no use for PeerLoads.
	FullMesh model.FullMesh
}

// Step is all that the parts of one core share: the time of the event that is being handled, the
// seeded source of their random numbers, the effects so far, and the timers.
type Step struct {
	// Now is the time of the current step, which never goes back. Out collects the step's effects.
	Now  time.Time
	Rand *rand.Rand
	Out  []Effect

	// Grace is how long an unreachable peer is waited for.
	Grace time.Duration

	// Drains says which peers drain.
	Drains Drains
	// Sites says which peers are near.
	Sites Sites

	// timers has the timers that are set. When there are sweepAt of them, those that no longer
	// matter are dropped.
	timers  timers.Heap[timer]
	sweepAt int

	// Reached counts how often each Bound was reached, over all steps.
	Reached [Bounds]int
}

// Emit adds an effect.
func (s *Step) Emit(e Effect) { s.Out = append(s.Out, e) }

// Warn tells a job's driver of a fault.
func (s *Step) Warn(job model.JobID, format string, args ...any) {
	s.Emit(&Warn{Job: job, Text: fmt.Sprintf(format, args...)})
}

type timer struct {
	// while reports whether the timer still matters. If it is nil, the timer always does.
	while func() bool

	do func()
}

func (t timer) matters() bool { return t.while == nil || t.while() }

// After does something once d has passed. A timer that sets itself again needs a d above zero.
func (s *Step) After(d time.Duration, do func()) { s.AfterIf(d, nil, do) }

// AfterIf is After for something that may cease to matter, for good. Such timers are dropped early,
// so that a long timeout does not keep millions of finished tasks.
func (s *Step) AfterIf(d time.Duration, matters func() bool, do func()) {
	if s.timers.Len() >= s.sweepAt {
		s.Sweep()
	}
	s.timers.Push(s.Now.Add(d), timer{matters, do})
}

// Sweep drops the timers that no longer matter.
func (s *Step) Sweep() {
	s.timers.Keep(timer.matters)
	s.sweepAt = max(2*s.timers.Len(), 1024)
}

// Fire handles the timers that are due.
func (s *Step) Fire() {
	for s.timers.Due(s.Now) {
		if t := s.timers.Pop(); t.matters() {
			t.do()
		}
	}
}

// Next is when Fire has something to do; zero means never.
func (s *Step) Next() time.Time { return s.timers.Next() }

// Timers counts the timers that are set.
func (s *Step) Timers() int { return s.timers.Len() }
