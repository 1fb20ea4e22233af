package sched

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// ObjectView is an object as lists show it.
type ObjectView struct {
	ID    model.ObjectID
	Value msg.Value
	// Refs, TaskPins and Contained count what keeps the object: see job.Object.
	Refs      int
	TaskPins  int
	Contained int
	Function  string
	// Holders are the peers that have the bytes of a stored value.
	Holders []string
}

// MadeByPut is the Function of objects that no task returned.
const MadeByPut = "raygo.Put"

func (v *ObjectView) show(o *job.Object) {
	v.ID, v.Value, v.Function = o.ID, o.Value, o.Function()
	v.Refs, v.TaskPins, v.Contained = int(o.Refs), int(o.TaskPins), int(o.Contained)
	v.Holders = nil
	if o.Bytes() != nil {
		v.Holders = o.Bytes().Source().Holders
	}
	if o.Put {
		v.Function = MadeByPut
	}
}

// Objects calls f for each needed object, in no order, until f returns false. The view is valid only
// during the call.
func (c *Core) Objects(f func(*ObjectView) bool) {
	var v ObjectView
	goOn := true
	show := func(o *job.Object) bool {
		v.show(o)
		isValue := o.ID.Index() != model.StreamIndex && o.ID.Index() != model.HandleIndex
		goOn = !isValue || !o.Needed() || f(&v)
		return goOn
	}
	for _, j := range c.sortedJobs() {
		if goOn && j.own != nil {
			j.own.State.Objects(show)
		}
		if goOn {
			j.private.Objects(show)
		}
	}
}

// object finds an object of a job that this peer owns, or one that is private to this peer.
func (c *Core) object(id model.ObjectID) *job.Object {
	j := c.jobs[id.Job()]
	if j == nil {
		return nil
	}
	if j.own != nil && j.own.State.Object(id) != nil {
		return j.own.State.Object(id)
	}
	if o := j.private.Object(id); o != nil && !o.Published() {
		return o
	}
	return nil
}

// Object is one object that is needed.
func (c *Core) Object(id model.ObjectID) (v ObjectView, ok bool) {
	o := c.object(id)
	ok = o != nil && o.Needed()
	if ok {
		v.show(o)
	}
	return v, ok
}

// ArgumentsOf are the objects that a task was given, as far as this peer still knows them.
func (c *Core) ArgumentsOf(id model.TaskID) []model.ObjectID {
	if o := c.ownerOf(id.Job()); o != nil && o.State.CallOf(id) != nil {
		return slices.Clone(o.State.CallOf(id).Deps)
	}
	return nil
}

// ResultsOf are the first objects that a task makes, without those that nobody needs any more.
func (c *Core) ResultsOf(id model.TaskID, most uint32) (ids []model.ObjectID) {
	for i := range most {
		if _, ok := c.Object(id.Object(i)); ok {
			ids = append(ids, id.Object(i))
		}
	}
	return ids
}

// HoldersOf are the peers that have a copy of a stored object's bytes.
func (c *Core) HoldersOf(id model.ObjectID) []string {
	if o := c.object(id); o != nil && o.Bytes() != nil {
		return o.Bytes().Source().Holders
	}
	return nil
}

// SoleAt counts the needed objects of this peer's jobs that would be lost with another peer. It leaves
// out those of which no peer could take a copy.
func (c *Core) SoleAt(peer string) (n int) {
	for _, j := range c.ownJobs() {
		n += j.own.SoleAt(peer)
	}
	return n
}

// SoleOf is SoleAt for this peer, and for one of its jobs.
func (c *Core) SoleOf(id model.JobID) int {
	if o := c.ownerOf(id); o != nil {
		return o.SoleAt(c.cfg.Self)
	}
	return 0
}

// SoleHere is SoleAt for this peer, and for the jobs that outlive it.
func (c *Core) SoleHere() (n int) {
	for _, j := range c.sortedJobs() {
		if c.DrainPhase() != msg.Serving && j.outlivesPeer() {
			n += j.own.SoleAt(c.cfg.Self)
		} else if j.session != nil {
			n += j.session.Unaccounted()
		}
	}
	return n
}
