package sched

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/failover"
)

// These bound what another peer may make this one keep. A peer lets only half of maxTheirProcs processes
// attach to it, so an honest one stays below that.
const (
	// maxTheirs bounds the classes that it has told of.
	maxTheirs = 1 << 17
	// maxTheirJobs bounds the jobs that it owns and has opened here.
	maxTheirJobs = 1 << 13
	// maxTheirProcs bounds its processes that are attached to jobs which this peer owns.
	maxTheirProcs = 1 << 13
)

// peer is the link to another core: what each side has told the other. A new link is a new peer.
type peer struct {
	c  *Core
	id string

	// tag is part of the ID of each of the peer's processes. It may attach only processes that have
	// it.
	tag uint32

	// transient says that the peer may vanish at any time, as a laptop does, or offers no resources.
	transient bool

	// down says that the link has ended. A job may still point to the record, but nothing is sent
	// through it.
	down bool

	// opened has the jobs of this peer that the other was told of. The value is false if it could
	// not open one. It is still told when that job ends.
	opened map[model.JobID]bool

	// Each peer numbers classes by itself. defined has the classes that the other peer was told of,
	// by this peer's numbers. theirs has those that it has told of, by its numbers.
	defined map[msg.ClassID]bool
	theirs  map[msg.ClassID]*classHere

	// procs counts its processes in Core.procs. It is at most maxTheirProcs.
	procs int

	// These collect what the peer is sent at the end of the step, and dirty is true while it is in
	// Core.dirtyPeers for that. done has the results of tasks that could not be taken. rollCall is
	// the number of a roll call to answer, or 0. frees are the objects that it may delete.
	dirty    bool
	done     msg.Done
	rollCall uint64
	frees    []model.ObjectID
}

// peerUp makes or updates the record of a linked peer, and tells every part of the core.
func (c *Core) peerUp(e *msg.PeerUp) {
	if e.Peer == c.cfg.Self || e.Peer == "" {
		return
	}
	p := c.peers[e.Peer]
	if p == nil {
		c.presence.Up(e.Peer, e.Incarnation)
		p = &peer{
			c: c, id: e.Peer, opened: map[model.JobID]bool{}, defined: map[msg.ClassID]bool{},
			theirs: map[msg.ClassID]*classHere{},
		}
		i, _ := slices.BinarySearchFunc(c.peerOrder, p, func(a, b *peer) int { return cmp.Compare(a.id, b.id) })
		c.peers[p.id], c.peerOrder = p, slices.Insert(c.peerOrder, i, p)
	}
	p.tag = e.Tag
	drainChanged := p.setDraining(e.Draining)
	c.ranking.SetPeer(p.id, e.Totals)
	p.transient = e.Transient || e.Totals == nil
	c.detached.PeerUp(p.id, failover.Traits{
		HasCPUs: e.Totals[model.CPU] > 0, Leaving: e.Draining, Transient: p.transient, Client: e.Totals == nil,
		IdleLink: e.IdleLink,
	})
	if changed := c.placer.PeerUp(e); changed {
		c.owners.PeerUp(e)
	}
	if drainChanged {
		c.drainChanged(p.id)
	}
	if c.cfg.Transient {
		for _, j := range c.ownJobs() {
			j.seekOwner()
		}
	}
	if c.DrainPhase() != msg.Serving {
		p.send(&msg.Leaving{})
	}
}

// peerStats takes what was measured of a link.
func (c *Core) peerStats(e *msg.PeerStats) {
	c.placer.PeerStats(e)
	if e.RTT > 0 && c.peers[e.Peer] != nil && c.step.Sites.Note(e.Peer, e.RTT) {
		c.detached.SitesChanged()
		c.registry.SitesChanged()
	}
}

const peerGone = "peer %s, which ran tasks of this job, is gone (%s): its tasks run again elsewhere"

// peerDown handles the end of a link, and voids all that was in flight on it. The peer's tasks, objects and
// jobs are not given up here, but only when the presence table says that it is gone.
func (c *Core) peerDown(e *msg.PeerDown) {
	p := c.peers[e.Peer]
	if p == nil {
		return
	}
	p.down = true
	delete(c.peers, p.id)
	delete(c.step.Sites, p.id)
	c.setPhase(p.id, msg.Serving)
	c.peerOrder = slices.DeleteFunc(c.peerOrder, func(q *peer) bool { return q == p })
	maps.DeleteFunc(c.procs, func(_ model.ProcID, pr *proc) bool { return pr.peer == p })
	c.owners.PeerDown(p.id)
	c.placer.PeerDown(p.id)
	c.ranking.SetPeer(p.id, nil)
	for _, j := range c.sortedJobs() {
		switch {
		case j.owner == p && !j.ended:
			j.run.SetOwner(p.id)
		case j.roster.Joined(p.id):
			j.own.Await(p.id)
		}
	}
	c.presence.Down(p.id, e.Reason)
	for _, j := range c.sortedJobs() {
		j.private.PeerDown(p.id)
	}
	// Timers may have sent in this step, and so may sessions before they heard of the link's end.
	c.step.Out = slices.DeleteFunc(c.step.Out, func(effect msg.Effect) bool {
		send, ok := effect.(*msg.Send)
		return ok && send.To == p.id
	})
}

func (p *peer) send(m msg.Message) {
	if !p.down {
		p.c.emit(&msg.Send{To: p.id, Msg: m})
	}
}

// touch has the peer flushed at the end of the step.
func (p *peer) touch() {
	if !p.dirty {
		p.dirty = true
		p.c.dirtyPeers = append(p.c.dirtyPeers, p)
	}
}

// report queues a result for the peer, of a task that this one could not take.
func (p *peer) report(r msg.TaskResult) {
	p.done.Results = append(p.done.Results, r)
	p.touch()
}

// flush sends one message of each kind. A roll call is answered after the ends of tasks.
func (p *peer) flush() {
	if done := p.done; len(done.Results) > 0 {
		p.send(&done)
	}
	if p.rollCall != 0 {
		p.send(p.present())
	}
	if len(p.frees) > 0 {
		p.send(&msg.FreeObjects{Objects: p.frees})
	}
	p.dirty, p.done, p.rollCall, p.frees = false, msg.Done{}, 0, nil
}

// present answers the peer's roll call: it names the tasks of the peer's jobs that this executor has.
func (p *peer) present() *msg.Present {
	m := &msg.Present{Number: p.rollCall}
	for _, j := range p.c.sortedJobs() {
		if j.owner == p {
			for _, a := range j.attempts() {
				m.Tasks = append(m.Tasks, a.Task)
			}
		}
	}
	return m
}

// open tells the peer of a job of ours, unless it knows it.
func (p *peer) open(j *jobHere) {
	if !p.opened[j.id] {
		p.opened[j.id] = true
		p.send(&msg.JobOpen{Job: j.id, Info: j.own.State.Info, Detached: j.own.Mode().HasLog()})
		j.roster.Opened(p.id)
	}
}

// introduce tells the peer of a class and its job, before the first message about it.
func (p *peer) introduce(cl *classHere) {
	if p.defined[cl.spec.Class] {
		return
	}
	p.defined[cl.spec.Class] = true
	if cl.job.own != nil {
		p.open(cl.job)
	}
	p.send(&cl.spec)
}

// undefine forgets that the peer was told of the job's classes, so that each is introduced again.
func (p *peer) undefine(j *jobHere) {
	for _, cl := range j.classes {
		delete(p.defined, cl.spec.Class)
	}
}

// forgetClasses forgets the numbers that either side has told the other for a job's classes.
func (p *peer) forgetClasses(j *jobHere) {
	p.undefine(j)
	maps.DeleteFunc(p.theirs, func(_ msg.ClassID, cl *classHere) bool { return cl.job == j })
}

// forget drops all that the link has of a job, with what is queued to be sent.
func (p *peer) forget(j *jobHere) {
	delete(p.opened, j.id)
	p.forgetClasses(j)
	p.done.Results = slices.DeleteFunc(p.done.Results, func(r msg.TaskResult) bool { return r.Task.Job() == j.id })
	p.frees = slices.DeleteFunc(p.frees, func(id model.ObjectID) bool { return id.Job() == j.id })
}
