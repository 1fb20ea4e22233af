package sched

import (
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// A name or a placement group is part of a class, so a job that runs for months makes classes without end.
// Each peer sweeps its own: a class goes once no process here has it defined, no other peer has a number for
// it, and nothing of the job needs it. The peers that were told of it then get ClassesReleased.

// A sweep looks at all classes and objects of a job, so it waits until enough classes have come or been released.
const (
	// sweepAfter is the least number of classes, and of changes to them, at which a sweep runs.
	sweepAfter = 256
	// objectsPerChange delays a sweep at the owner by one more change for so many objects.
	objectsPerChange = 256
)

// classDefined makes a class of this peer's processes known, or takes back its release.
func (c *Core) classDefined(e *msg.ClassDefined) {
	if cl := c.classes[e.Class]; cl != nil {
		cl.held = true
	} else if j := c.liveJob(e.Job); j != nil {
		j.define(msg.ClassOf(*e)).held = true
	}
}

// classesReleased notes that this peer's processes no longer have some classes defined.
func (c *Core) classesReleased(e *msg.ClassesReleased) {
	for _, id := range e.Classes {
		if cl := c.classes[id]; cl != nil {
			cl.held = false
			cl.job.classChanged()
		}
	}
}

// classesReleased forgets the other peer's numbers for classes that it has dropped.
func (p *peer) classesReleased(m *msg.ClassesReleased) {
	for _, id := range m.Classes {
		if cl := p.theirs[id]; cl != nil {
			delete(p.theirs, id)
			cl.job.classChanged()
		}
	}
}

// newClassID numbers a class that comes from another peer.
func (c *Core) newClassID() msg.ClassID {
	for {
		c.nextClass = c.nextClass.Next()
		if id := c.nextClass | ownClass; c.classes[id] == nil {
			return id
		}
	}
}

// classChanged counts a class that is new or released, and has the next step sweep if that is due.
func (j *jobHere) classChanged() {
	j.classChanges++
	due := max(sweepAfter, len(j.classes)/2)
	if j.own != nil {
		due += j.own.State.Records().Objects / objectsPerChange
	}
	if j.classChanges >= due && len(j.classes) >= sweepAfter {
		j.classChanges = 0
		j.c.step.AfterIf(0, func() bool { return !j.ended }, j.sweepClasses)
	}
}

// sweepClasses frees the job's classes that nothing uses any more, and tells the other peers and
// the core's caller.
func (j *jobHere) sweepClasses() {
	unused := j.unusedClasses()
	if j.own != nil && len(unused) > 0 {
		unused = j.undefine(unused)
	}
	if len(unused) == 0 {
		return
	}
	c, freed := j.c, &msg.ClassesFreed{Job: j.id}
	isGone := func(cl *classHere) bool { return c.classes[cl.spec.Class] == nil }
	for _, cl := range unused {
		def := string(cl.spec.Def)
		delete(c.classes, cl.spec.Class)
		if j.byDef[def] == cl {
			delete(j.byDef, def)
		}
		delete(j.unbound, def)
		cl.run.Close()
		freed.Classes = append(freed.Classes, cl.spec.Class)
	}
	j.classes = slices.DeleteFunc(j.classes, isGone)
	j.private.Undefine(freed.Classes)
	j.run.DropClosed()
	for _, p := range c.peerOrder {
		p.releaseClasses(freed.Classes)
	}
	c.emit(freed)
}

// unusedClasses returns the classes that no process, peer, attempt or unconfirmed call uses. The job's
// state may still need them: see undefine.
func (j *jobHere) unusedClasses() []*classHere {
	used := j.run.BusyClasses()
	j.private.MarkUsed(used)
	for _, p := range j.c.peerOrder {
		for _, cl := range p.theirs {
			used[cl.spec.Class] = true
		}
	}
	session := j.session
	if j.roster != nil {
		session = j.roster.Self()
	}
	for _, m := range session.Unconfirmed() {
		if call, ok := m.(*msg.Submit); ok {
			used[call.Class] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(j.classes), func(cl *classHere) bool {
		return cl.held || used[cl.spec.Class]
	})
}

// undefine takes classes out of the state of a job that this peer owns, and returns those that have gone.
func (j *jobHere) undefine(classes []*classHere) []*classHere {
	needed := j.own.State.NeededClasses()
	classes = slices.DeleteFunc(classes, func(cl *classHere) bool { return needed[cl.own.Number()] })
	numbers := make([]uint32, len(classes))
	for i, cl := range classes {
		numbers[i] = cl.own.Number()
	}
	j.own.Undefine(numbers)
	return classes
}

// releaseClasses tells the peer which of the classes that it was told of have gone.
func (p *peer) releaseClasses(gone []msg.ClassID) {
	var known []msg.ClassID
	for _, id := range gone {
		if p.defined[id] {
			delete(p.defined, id)
			known = append(known, id)
		}
	}
	for part := range slices.Chunk(known, sweepAfter) {
		p.send(&msg.ClassesReleased{Classes: part})
	}
}
