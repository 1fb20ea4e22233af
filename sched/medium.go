package sched

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A process sends a medium value (msg.IsMedium) in a frame. The core's caller asks here whether to move it into
// the store, so that it goes to its reader directly and not through the job's owner.

// StoresResults reports whether the medium results of a task that runs here should be stored, and its class.
func (c *Core) StoresResults(task model.TaskID) (class msg.ClassID, stores bool) {
	j := c.liveJob(task.Job())
	if j == nil || !j.storesMedium() {
		return 0, false
	}
	class, stores = j.run.StoresResults(task)
	return class, stores && !j.private.Carries(task)
}

// StoresPuts reports whether the medium values that a process puts should be stored. isDriver says that the
// process is neither a worker nor started by one.
func (c *Core) StoresPuts(id model.ProcID, isDriver bool) bool {
	p := c.procs[id]
	switch {
	case p == nil || !p.job.storesMedium() && !p.job.hasManyValues():
		return false
	case isDriver: // A job that can outlive its driver's peer has them in its log.
		return p.job.endsHere()
	}
	return !c.exec.SavesCheckpoints(id)
}

// StoresArguments is StoresPuts for the arguments of a call. Beside an owner without a log, they already
// travel just once. A driver's go into the log, so that its calls run while its machine is away.
func (c *Core) StoresArguments(id model.ProcID, isDriver bool, class msg.ClassID) bool {
	return c.storesArguments(id, isDriver, class, false) && !c.classes[class].job.endsHere()
}

// StoresRepeatedArguments is StoresArguments for a value that earlier calls have had too.
func (c *Core) StoresRepeatedArguments(id model.ProcID, isDriver bool, class msg.ClassID) bool {
	return c.storesArguments(id, isDriver, class, true)
}

func (c *Core) storesArguments(id model.ProcID, isDriver bool, class msg.ClassID, isRepeated bool) bool {
	cl := c.classes[class]
	if cl == nil || c.procs[id] == nil || (isDriver && !cl.job.endsHere()) {
		return false
	}
	if cl.job.private.InlinesArguments(id, &cl.spec, isRepeated) {
		return false
	}
	o := &cl.spec.Options
	return o.Actor == nil && o.Request == nil && !o.Memoize && cl.job.storesMedium()
}

// HasOtherStores reports whether the values of a job may have to travel to other peers.
func (c *Core) HasOtherStores(id model.JobID) bool {
	j := c.liveJob(id)
	return j != nil && j.storesMedium()
}

// CanBorrow reports whether a Borrow in this step would surely find an object, with its bytes here. In a job
// with a log, the next owner might get the Borrow after it has freed the object.
func (c *Core) CanBorrow(id model.ObjectID) bool {
	j, o := c.liveJob(id.Job()), c.object(id)
	return j != nil && j.endsHere() && o != nil && o.IsAt(c.cfg.Self)
}

// storesMedium reports whether the job has other peers. Its medium values then go into stores.
func (j *jobHere) storesMedium() bool { return j.own == nil || j.c.owners.HasOtherStores() }

// inlinePuts is how many bytes of values a job on a single peer has in its state before medium puts are stored
// too. The state is quicker to read, but only the store has a limit that the user sets, and spills.
const inlinePuts = 8 << 20

// hasManyValues reports whether the job would end with this peer, and has more than inlinePuts in its state.
func (j *jobHere) hasManyValues() bool { return j.endsHere() && j.own.State.Load.Values > inlinePuts }

// endsHere reports whether the job would end with this peer.
func (j *jobHere) endsHere() bool { return j.own != nil && !j.leadsLog() }
