package sched

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
)

// Uses calls f with each task, actor and bundle that has resources of this machine.
func (c *Core) Uses(f func(*executor.Use)) { c.exec.Uses(f) }

// Activity is what the owner of a job sees of its work at one moment.
type Activity struct {
	// Unfinished counts the job's tasks and calls, and Ended those that are over. A submitted program that has a
	// place is not counted.
	Unfinished, Ended int
	// Working says that this peer has a task or call that is not blocked, or that inputs are being prefetched.
	Working bool
	// Elsewhere counts the tasks and calls at each other peer, which alone knows whether they are blocked. It is
	// complete only if Working is false.
	Elsewhere map[string]int
	// Away says that another peer has a task, an actor or a bundle.
	Away bool

	// Queued is the largest set of like tasks or bundles that lack only a place. Its Count is 0 if there are none.
	// Those that lack resources go before those that wait for something else.
	Queued executor.Demand

	// Restarts counts how often a submitted program that has a place was started again.
	Restarts int
	// Stranded is set while the peer of that program is unreachable.
	Stranded *Stranded
}

// Stranded is a submitted program at a peer without a link. It may still run there, so no other copy may start yet.
type Stranded struct {
	Peer string
	// Since is when the link ended, and StopsBy when the program must have stopped. Either may be zero.
	Since, StopsBy time.Time
	// MayRestart says that it starts again then. Otherwise its job fails.
	MayRestart bool
}

// noteScript adds what is known of a job's submitted program.
func (a *Activity) noteScript(j *jobHere, script *job.Task) {
	a.Unfinished--
	a.Restarts = int(script.Crashes)
	if script.At == j.c.cfg.Self || j.c.peers[script.At] != nil {
		return
	}
	limit := script.Class().Options.MaxRetries
	a.Stranded = &Stranded{
		Peer: script.At, Since: j.c.presence.Get(script.At).Since, StopsBy: j.roster.ScriptStopsBy(script.At),
		MayRestart: script.Cancel == nil && (limit < 0 || a.Restarts < limit),
	}
}

// Activity describes a job, if this peer owns it.
func (c *Core) Activity(id model.JobID) (a Activity, owned bool) {
	j := c.liveJob(id)
	if j == nil || j.own == nil {
		return a, false
	}
	s := j.own.State
	a.Elsewhere = map[string]int{}
	private, _ := j.own.PrivateCalls()
	a.Unfinished, a.Ended = s.Load.Calls+private, s.Finished+s.Failed
	for _, t := range s.Given() {
		a.Away = a.Away || t.At != c.cfg.Self
		switch {
		case t.Serves || t.Settled:
		case msg.IsScript(&t.Class().Options):
			a.noteScript(j, t)
		case a.Working: // It is known that the job does not stand still.
		case t.At != c.cfg.Self:
			a.Elsewhere[t.At]++
		default:
			state := j.own.View(t).State
			a.Working = a.Working || state != model.RunningInGet && state != model.RunningInWait
		}
	}
	for _, g := range s.Groups() {
		a.Away = a.Away || g.State() != msg.GroupRemoved
	}
	for _, d := range j.demands() {
		a.Working = a.Working || d.AwaitsInputs
		lacksResources := d.Waits == ""
		isAlike := lacksResources == (a.Queued.Waits == "")
		if a.Queued.Count == 0 || isAlike && d.Count > a.Queued.Count || !isAlike && lacksResources {
			a.Queued = d
		}
	}
	if a.Queued.Count == 0 && j.run.Waiting() > 0 {
		a.Queued = j.queuedInGroups()
	}
	return a, true
}

// queuedInGroups returns the largest set of tasks that wait for room in a placement group.
func (j *jobHere) queuedInGroups() (largest executor.Demand) {
	for _, cl := range j.classes {
		if cl.spec.Options.Group == nil {
			continue
		}
		if d := cl.run.Demand(cl.backlog()); d.Count > largest.Count {
			largest = d
			largest.Shape, largest.Waits = Shape(&cl.spec.Options), "room in their placement group"
		}
	}
	return largest
}

// OpenAt lists the linked peers that were told of a job of this peer. Only they can have its tasks and objects.
func (c *Core) OpenAt(id model.JobID) (peers []string) {
	for _, p := range c.peerOrder {
		if p.opened[id] {
			peers = append(peers, p.id)
		}
	}
	return peers
}
