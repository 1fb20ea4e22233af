package sched

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/failover"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/owner"
	"github.com/raygo/raygo/sched/internal/place"
	"github.com/raygo/raygo/sched/internal/private"
)

// jobHere is a job as this peer has it: it runs tasks of it, and may own it.
type jobHere struct {
	c  *Core
	id model.JobID

	// run is the job at this peer's executor. Every job has one.
	run *executor.Job

	// own is set while this peer owns the job, and owner while another peer does. Until the job has
	// ended, exactly one of them is set. owner may stand for a link that is down.
	own   *owner.Owner
	owner *peer

	// driver is the program that started the job at this peer. It is 0 if the job began elsewhere.
	driver model.ProcID

	// roster is set while this peer owns the job, and log too if followers are to keep its log.
	// session is set while another peer owns it.
	roster  *failover.Roster
	log     *failover.Replica
	session *failover.Session

	// ending is an order to end the job that waits until the log has committed the end, or nil.
	ending *msg.JobEnded

	// programEnd says how the job's driver has ended, if another peer owns the job. It is sent
	// along when the driver detaches.
	programEnd *msg.ProgramEnded

	// classes are all classes of the job at this peer. byDef finds the first one with a given Def,
	// so that an owner keeps one record for equal classes of several peers.
	classes []*classHere
	byDef   map[string]*classHere

	// unbound has, by Def, the classes that were learnt from an earlier owner or over an earlier
	// link. Each is used again when the owner introduces an equal one.
	unbound map[string][]*classHere

	// full has the peers that had no room for the job, so that its driver is warned once for each.
	full map[string]bool

	// private has the calls and values of this peer's workers that the owner does not know. isTouched is true while
	// the job is in Core.touched.
	private   *private.Table
	isTouched bool

	// gates has a gate for each process here with medium values that may lack a second copy.
	gates map[model.ProcID]*gate

	// classChanges counts the classes that were defined or released since the last sweep: see
	// classes.go.
	classChanges int

	// ended says that the job is over here, and only waits for its workers to go. done and cancels
	// are emitted when they have: the job's last counts, and the answers to the cancels that were
	// still open.
	ended bool
	done  msg.JobDone

	cancels []msg.Cancelled
}

// classHere is a function with its options as this peer has it. It ties together the records that
// the parts keep of the class.
type classHere struct {
	// spec describes the class, under this peer's number for it.
	spec msg.ClassOf

	job *jobHere
	run *executor.Class

	// held says that a process here has the class defined, so that it must not be swept.
	held bool

	// own is set while this peer owns the job. placed is then its dispatcher, if the class's tasks
	// are placed by bids, and otherwise nil.
	own    *owner.Class
	placed *place.Class
}

// ownClass is set in the numbers that the core gives to classes, so that they differ from its caller's.
const ownClass msg.ClassID = 1 << 31

// liveJob finds a job that has not ended.
func (c *Core) liveJob(id model.JobID) *jobHere {
	if j := c.jobs[id]; j != nil && !j.ended {
		return j
	}
	return nil
}

// ownerOf finds a job that this peer owns.
func (c *Core) ownerOf(id model.JobID) *owner.Owner {
	if j := c.jobs[id]; j != nil {
		return j.own
	}
	return nil
}

func (c *Core) sortedJobs() []*jobHere {
	return slices.SortedFunc(maps.Values(c.jobs), func(a, b *jobHere) int { return bytes.Compare(a.id[:], b.id[:]) })
}

func (c *Core) ownJobs() []*jobHere {
	return slices.DeleteFunc(c.sortedJobs(), func(j *jobHere) bool { return j.own == nil })
}

func (c *Core) addJob(id model.JobID, ownedBy string) *jobHere {
	j := &jobHere{
		c: c, id: id, run: c.exec.Open(id, ownedBy), owner: c.peers[ownedBy], done: msg.JobDone{Job: id},
		byDef: map[string]*classHere{}, full: map[string]bool{}, gates: map[model.ProcID]*gate{},
	}
	j.private = private.New(id, &c.cfg, &c.step, j.run, privateHost{j})
	c.jobs[id] = j
	return j
}

// startJob begins a job whose driver is at this peer, and makes this peer its owner. A detached job
// gets its log at once.
func (c *Core) startJob(e *msg.JobStarted) {
	if c.jobs[e.Job] != nil || c.procs[e.Driver] != nil {
		return
	}
	state := job.New(e.Job)
	state.Apply(&job.Start{
		Driver: e.Driver, Detached: e.Detached, Expire: e.Expire, Info: e.Info, Builds: e.Platforms,
		NoLineage: c.cfg.NoLineage, LaterRules: job.Rules - 1,
	}, nil)
	j := c.addJob(e.Job, c.cfg.Self)
	j.driver, j.roster = e.Driver, c.detached.Start(state, detachedOwner{j})
	if state.Mode().HasLog() {
		j.log = j.roster.StartLog()
		j.becomeOwner(state, uint64(j.log.Term()), j.log)
	} else {
		j.becomeOwner(state, 0, nil)
	}
	j.attach(e.Driver, nil)
	j.seekOwner()
}

// becomeOwner makes this peer the owner of a job in any state. What runs here goes on. The executor must know of
// its new owner already.
func (j *jobHere) becomeOwner(state *job.State, term uint64, log owner.Log) {
	o := j.c.owners.Own(state, term, j.run, log)
	j.owner = nil
	for _, known := range state.Classes() {
		cl := j.byDef[string(known.Def)]
		if cl == nil || cl.own != nil {
			options := msg.FromLog(known.Options)
			cl = j.learn(msg.ClassOf{Job: j.id, Function: known.Function, Options: options, Def: known.Def})
		}
		cl.own = o.Bind(known, cl.spec.Class, cl.dispatcher(state))
	}
	for _, cl := range j.classes {
		if cl.own == nil {
			cl.own = o.Define(&cl.spec, cl.dispatcher(state))
		}
	}
	j.own = o
	o.Resume()
	j.c.later(j.private.OwnerChanged)
}

// define makes a class known to the executor here, and to the owner if that is this peer. A class
// whose actors or groups may outlive this peer makes the job ask for a log.
func (j *jobHere) define(spec msg.ClassOf) *classHere {
	if spec.Options.MaxConcurrent > 0 {
		spec.Options.LimitOf = cmp.Or(spec.Options.LimitOf, spec.Function)
	}
	spec.Function = cmp.Or(spec.Options.Name, spec.Function)
	cl := &classHere{spec: spec, job: j}
	j.c.classes[spec.Class], j.classes = cl, append(j.classes, cl)
	if len(spec.Def) > 0 && j.byDef[string(spec.Def)] == nil {
		j.byDef[string(spec.Def)] = cl
	}
	j.classChanged()
	cl.run = j.run.Define(&cl.spec)
	if j.own != nil {
		cl.own = j.own.Define(&cl.spec, cl.dispatcher(j.own.State))
	}
	if spec.Options.Outlives() {
		j.askForLog()
	}
	return cl
}

// dispatcher chooses how the class's tasks reach executors.
func (cl *classHere) dispatcher(state *job.State) owner.NewDispatcher {
	switch o := &cl.spec.Options; {
	case o.Method != nil:
		return owner.ToActors(cl.run)
	case o.Request != nil:
		return owner.Nowhere
	}
	return cl.byBids(state)
}

// byBids has the class's tasks dispatched by calls for bids.
func (cl *classHere) byBids(state *job.State) owner.NewDispatcher {
	return func(tasks place.Owner) owner.Dispatcher {
		cl.placed = cl.job.c.placer.Define(&cl.spec, state.Builds, cl.job.driver == 0, tasks, cl.run)
		if state.Mode().IsDetached() {
			cl.placed.Detach()
		}
		return cl.placed
	}
}

// The owner finds the methods of Rerouter by a type assertion, so check at compile time that they are
// there.
var _ owner.Rerouter = (*place.Class)(nil)

// learn defines a class that comes from another peer, under a new number.
func (j *jobHere) learn(spec msg.ClassOf) *classHere {
	spec.Class = j.c.newClassID()
	j.c.emit(&msg.ClassKnown{Class: spec.Class, Job: j.id, Def: spec.Def})
	return j.define(spec)
}

// toOwner sends a message from this peer's executor, store or processes to the owner of a job, here or
// at another peer. It drops the message if the job has ended.
func (c *Core) toOwner(id model.JobID, m msg.Message) {
	switch j := c.liveJob(id); {
	case j == nil:
	case j.own != nil:
		if isRepeated(m) {
			j.sayToSelf(m)
		}
		c.hear(c.cfg.Self, m)
	case isRepeated(m):
		j.say(m)
	default:
		j.owner.send(m)
	}
}

// isRepeated reports whether a message is sent again after a broken link or a change of owner. Others
// make sense only on the link on which they were sent.
func isRepeated(m msg.Message) bool {
	switch m.(type) {
	case *msg.Bid, *msg.Fetched:
		return false
	}
	return true
}

// end ends the job here, and at its executors if this peer owns it. Tasks have a moment to clean up,
// unless force is set, even by a later call. JobDone follows when the last worker is gone.
func (j *jobHere) end(reason string, force bool) {
	if !j.ended {
		var greeted []string
		if j.own != nil {
			j.private.Tally()
		}
		v := j.view()
		j.ended, j.done.Finished, j.done.Failed, j.done.Stopped = true, v.Finished, v.Failed+v.Pending, v.Pending
		if j.own != nil {
			if j.c.cfg.Publishing != msg.PublishAlways || v.Paths.Direct > 0 {
				j.done.Paths = &v.Paths
			}
			j.cancels = j.own.End(reason)
			j.own, greeted = nil, j.roster.Greeted()
			j.roster.Close()
		}
		if j.session != nil {
			j.c.outgoing.flush()
			j.session.Close()
		}
		j.roster, j.log, j.session = nil, nil, nil
		j.private.Close()
		j.forget(&msg.JobOver{Job: j.id, Reason: reason, Force: force}, greeted...)
	}
	j.run.End(reason, force)
}

// forget takes the job's processes and classes out of the tables, and tells the peers that know it.
// Those in greeted may know it from an earlier owner.
func (j *jobHere) forget(over *msg.JobOver, greeted ...string) {
	c := j.c
	for _, p := range c.peerOrder {
		_, isOpen := p.opened[j.id]
		_, isGreeted := slices.BinarySearch(greeted, p.id)
		if isOpen || isGreeted {
			p.send(over)
		}
		p.forget(j)
	}
	for _, p := range c.sortedProcs() {
		if p.job == j {
			p.forget()
		}
	}
	for _, cl := range j.classes {
		delete(c.classes, cl.spec.Class)
	}
}
