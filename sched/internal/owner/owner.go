package owner

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/gang"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/slab"
)

// Log is where the entries of a job go that can outlive its owner.
type Log interface {
	// Append takes an entry before it is applied. It must not keep e.
	Append(e job.Entry)
	// Hold calls f once all entries so far are committed.
	Hold(f func())
	// Later is Hold for an f that may let tasks start.
	Later(f func())
	// Serves reports whether a peer has accepted this one as the job's owner, and has no reason to look for
	// another.
	Serves(peer string) bool
	// Repeats reports whether a peer is still repeating to this owner what it told an earlier one.
	Repeats(peer string) bool
	// MayHaveStrays reports whether some peer may still run attempts that an earlier owner gave it and that
	// this owner does not know of. Such attempts are called strays.
	MayHaveStrays() bool
	// IsReplaceable reports whether this owner could be deposed in a short outage, and go on as an executor.
	IsReplaceable() bool
}

// Owner drives one job at the peer that leads it. Only State is replicated. The next owner derives
// the rest anew, or does without it.
type Owner struct {
	// State is the job's state. Others may read it, and only Apply changes it.
	State *job.State

	// Gangs reserves the bundles of the job's placement groups.
	Gangs *gang.Placer

	// g has what all jobs of this peer share.
	g *Owners

	// log gets every entry before it is applied. It is nil for a job without followers, for which
	// nothing waits to be committed.
	log Log

	// here is the job at this peer's own executor.
	here *executor.Job

	copies  copies
	backups backups

	// ended is set by Close. From then on Apply does nothing, and the owner's timers do not fire.
	ended bool

	// results queues what entries have led to, until the owner has acted on it. acting is true
	// while Apply works through that queue, so that a nested Apply only adds to it.
	results []job.Result
	acting  bool

	// counted is what the job adds to Owners.load, as of the last call of updateLoad.
	counted job.Load

	// inline is the size above which the job's processes must put values into the object store, while it takes much of
	// the owner's memory. Otherwise it is 0.
	inline uint32

	// overdraft is how many bytes of published values the job has beyond its room: see overdraw. isOverdrawn says that
	// its processes were told of that.
	overdraft   int64
	isOverdrawn bool

	// full lists, for each process, the actors whose mailboxes it has filled. The process must not
	// call them until it is told otherwise.
	full map[model.ProcID][]model.TaskID

	// links numbers the current link of each peer that has sent its Inventory on it. A peer has no
	// entry from the loss of a link until its next Inventory. Calls that were awarded under one
	// number are never sent under another.
	links map[string]uint64

	// lasting has the processes at other peers that may outlive the job's program. Their answers
	// always wait for the log: see noteLasting.
	lasting map[model.ProcID]bool

	// absent has the peers whose link has ended and that are still waited for. A peer leaves it
	// with its next Inventory, or when it is declared dead.
	absent map[string]bool

	// putOff has the open requests that the job's state does not know: see wantLater and wantSafe.
	putOff map[*msg.Want]bool

	drain drainReview

	// fostered has the unfinished tasks that direct calls have made, by that parent, and cancels the cancels that wait
	// for an inquiry, by their task: see published.go.
	fostered map[model.TaskID]map[*task]bool
	cancels  map[model.TaskID][]*job.Cancel
	paths    msg.Paths
	backlog  backlog

	// hasRoutes says that some actor has had a route. lagging has those whose calls may be waiting here: see routes.go.
	hasRoutes bool
	lagging   []*actor

	// unfetched says, by object, when fetches of it began to fail: see inFetchGrace.
	unfetched map[model.ObjectID]time.Time

	// freeing counts, by object, the deletions at this peer that wait for the log.
	freeing map[model.ObjectID]int

	// uncommitted counts the checkpoints and visits of detached actors that the log has yet to commit. They
	// outlive the program, so meanwhile even its own results wait.
	uncommitted int

	// These record which warnings the driver has had, so that it gets each once. warnedRefusal is
	// keyed by peer.
	warnedHalt, warnedKept, warnedFull, warnedExposed bool
	warnedChangedItems                                bool
	warnedRefusal                                     map[string]bool

	// submit, give and end are the entries that every task needs. They are reused, so that they
	// cost no allocation. While end is being applied, task.report reads the executor's report from
	// it. At other times it is zero.
	submit job.Submit
	give   job.Give
	end    job.End

	tasks slab.Of[task]

	// hasCacheMisses says that some task has had a cacheMiss.
	hasCacheMisses bool
}

// maxResults bounds the room for results that is kept between entries.
const maxResults = 1 << 12

// Own makes this peer the owner of a job, new or replayed. log may be nil. The caller then binds the
// state's classes and calls Resume.
func (g *Owners) Own(state *job.State, term uint64, here *executor.Job, log Log) *Owner {
	o := &Owner{State: state, g: g, log: log, here: here, warnedRefusal: map[string]bool{}}
	o.full, o.links, o.absent = map[model.ProcID][]model.TaskID{}, map[string]uint64{}, map[string]bool{}
	o.unfetched, o.lasting = map[model.ObjectID]time.Time{}, map[model.ProcID]bool{}
	o.freeing = map[model.ObjectID]int{}
	o.copies = copies{o: o, g: g, orders: map[model.ObjectID]*order{}, saves: newSaves(o)}
	o.copies.staged = map[model.TaskID]map[model.ObjectID]bool{}
	o.backups, o.backlog = newBackups(o), newBacklog()
	o.Gangs = gang.New(g.step, gangHost{o}, state.ID, g.cfg.Self, term)
	g.owners = append(g.owners, o)
	o.putOff = map[*msg.Want]bool{}
	o.fostered, o.cancels = map[model.TaskID]map[*task]bool{}, map[model.TaskID][]*job.Cancel{}
	o.Apply(&job.Elect{Peer: g.cfg.Self, Term: term})
	o.share()
	return o
}

// Mode is the job's present mode.
func (o *Owner) Mode() job.Mode { return o.State.Mode() }

// Resume derives from the state all that an owner keeps beside it. This is the whole of a takeover.
func (o *Owner) Resume() {
	o.backups.resume()
	for _, t := range o.State.Given() {
		o.task(t).sent()
		classOf(t).dispatcher.Adopt(t.At)
		if cl := placedClass(t); cl != nil {
			cl.Inherit(&o.task(t).Ticket, t.At)
		}
	}
	o.resumeActors()
	for _, t := range slices.Collect(o.State.Tasks) {
		o.task(t).inherited = true
		o.task(t).enqueue(false)
	}
	for _, peer := range o.State.Peers() {
		for _, obj := range o.State.CopiesAt(peer) {
			o.copies.review(obj)
		}
	}
	for _, g := range slices.Concat(o.State.Groups(), o.State.ForeignGroups()) {
		o.groupChanged(g)
	}
	for _, a := range o.State.Actors() {
		o.actor(a).resumeOffspring()
	}
	o.resumeHosting()
	o.resumeDrivers()
	o.resumeVisitors()
	o.reviewDrainsIn(0)
	if o.Mode().IsDetached() && o.State.Expire > 0 {
		o.watchUse(0)
	}
}

// share makes the job keep lineage, once the cluster has had a second peer at which objects could be lost.
func (o *Owner) share() {
	if o.g.shared && !o.State.Shared {
		o.Apply(&job.Share{})
	}
}

// Apply is the one way in which an owner changes its job. It logs the entry, applies it, and acts on
// the results. Acting may apply further entries, whose results queue up behind.
func (o *Owner) Apply(e job.Entry) {
	if o.ended {
		return
	}
	if o.Mode().HasLog() {
		o.log.Append(e)
	}
	o.results = o.State.Apply(e, o.results)
	if !o.acting {
		o.actOnResults()
	}
}

// actOnResults works through the results of the entries that were applied.
func (o *Owner) actOnResults() {
	o.acting = true
	for i := 0; i < len(o.results); i++ {
		o.act(o.results[i])
		o.results[i] = nil
	}
	o.acting, o.results = false, o.results[:0]
	if cap(o.results) > maxResults {
		o.results = nil
	}
	o.updateLoad()
}

// act carries out one result of an entry. Followers drop these results, so all that an owner does
// beyond changing the state begins here.
func (o *Owner) act(result job.Result) {
	switch r := result.(type) {
	case job.Ready:
		o.followClass(r.Task)
		o.task(r.Task).enqueue(false)
	case job.Retry:
		o.followClass(r.Task)
		if a := r.Task.Actor(); a != nil && a.Creation() == r.Task {
			o.actor(a).undoUnsaved()
		}
		o.task(r.Task).retry(o.g.backoff(r.Base, r.Max, r.Tries))
	case job.Left:
		o.task(r.Task).left()
		o.copies.attemptEnded(r.Task.ID)
	case *job.Over:
		o.task(r.Task).over(&r.Record)
		r.Task = nil // Whoever keeps the record would keep the task, and all of its class.
	case *job.Stop:
		o.stop(r)
	case *job.Cancelled:
		if t := o.task(r.Task); t.stray != 0 || t.inherited && o.log.MayHaveStrays() {
			r.Answer.Outcome = model.CancelUnreachable // An earlier owner's attempt may still run (invariant 8).
		}
		o.tell(&r.Answer)
	case job.ItemAwaited:
		if cl := placedClass(r.Task); cl != nil {
			cl.ItemAwaited(&o.task(r.Task).Ticket)
		}
	case job.ReadersChanged:
		if credit, runs := r.Task.Credit(); runs && r.Task.At != "" {
			o.act(&job.Credit{Peer: r.Task.At, CreditTask: credit})
		}
	case *job.Credit:
		if r.Peer == o.g.cfg.Self {
			o.here.Credit(&r.CreditTask)
		} else {
			o.g.send(r.Peer, &r.CreditTask)
		}
	case job.Called:
		o.task(r.Task).called()
	case job.ActorChanged:
		o.actor(r.Actor).changed()
		o.commitIf(r.Actor.Options().KeepAlive)
	case job.Checkpointed:
		o.actor(r.Actor).checkpointed()
		if r.Actor.Retired { // The drain may have been undone meanwhile.
			o.reviewDrainsIn(0)
		}
	case job.Upgraded:
		o.actor(r.Actor).holdValuesUntilCommit()
	case job.Unwanted:
		o.task(r.Life).unwanted()
	case job.GroupChanged:
		o.groupChanged(r.Group)
		o.commitIf(!r.Group.Foreign() && r.Group.Detached())
	case job.Unreserve:
		gangHost{o}.Send(r.Peer, new(msg.Unreserve(r.Holding)))
	case job.Away:
		o.awaitDriver(r.First)
	case job.GuestLeft:
		o.awaitGuest(r.Visitor)
	case job.Abandoned:
		o.abandoned()
	case job.Vacant:
		o.endIfVacant()
	case job.Free:
		o.free(r)
		o.copies.freed(r)
	case job.Moved:
		o.copies.review(r.Object)
	case job.Dropped:
		o.copies.refusedBy(r.Object, r.Peer)
	case job.Denied:
		o.denied(r.Peer)
	case job.Unreached:
		wait := o.g.backoff(job.FetchBackoff, job.FetchBackoffMax, r.Object.Copies.Unreached)
		o.after(wait, func() { o.Apply(&job.Remind{Object: r.Object.ID}) })
	case job.KeepsTooMany:
		o.g.pastBound++
		o.warnOnce(&o.warnedKept, "this job has exported the IDs of %d objects, which is the limit: further objects "+
			"are freed with their last ref; release objects that are no longer needed", job.MaxKept)
	case *msg.MemoKeep:
		o.g.step.Emit(r)
	case msg.Answer:
		o.tell(r)
	}
}

// tell answers a process. What a process has seen must never be taken back, so if the process can outlive this
// owner, the answer waits until the entries that led to it are committed.
func (o *Owner) tell(a msg.Answer) {
	if n, ok := a.(*msg.Notify); ok && msg.IsMedium(n.Value.Size) {
		o.noteReader(n)
	}
	peer := o.peerOf(a.Reader())
	endsWithOwner := o.Mode().EndsWithOwner() && !o.lasting[a.Reader()] || o.endsWithOwner(peer)
	if endsWithOwner && !o.mustBeLogged(a) {
		o.g.host.Tell(peer, a)
		return
	}
	o.log.Hold(func() {
		if !o.ended { // Else the process asks the next owner.
			o.g.host.Tell(peer, a)
		}
	})
}

// endsWithOwner reports whether the processes at a peer cannot go on under another owner, so that their
// answers need not wait for the log. That holds for this peer's own processes, if it is neither transient nor
// replaceable, the job is not detached, and its program has not ended. Otherwise their calls would wait for a laptop
// that has handed its job over and is the only follower.
func (o *Owner) endsWithOwner(peer string) bool {
	return peer == o.g.cfg.Self && !o.g.cfg.Transient && !o.Mode().AllLasts() && !o.isReplaceable()
}

// isReplaceable reports whether the followers would elect another owner as soon as this one is suspect.
func (o *Owner) isReplaceable() bool { return o.Mode().HasLog() && o.log.IsReplaceable() }

// peerOf returns the peer at which a process is attached, or this peer if that is not known.
func (o *Owner) peerOf(id model.ProcID) string {
	if p := o.State.Proc(id); p != nil && p.Peer != "" {
		return p.Peer
	}
	return o.g.cfg.Self
}

// free has a peer delete the bytes of an object. A deletion cannot be taken back, so it waits for the log as
// answers do. It is skipped if the job has come to count on that copy again meanwhile.
func (o *Owner) free(f job.Free) {
	if o.Mode().EndsWithOwner() && o.uncommitted == 0 {
		o.g.host.Free(f.Peer, f.Object)
		return
	}
	o.countFreeing(f, 1)
	o.log.Hold(func() {
		o.countFreeing(f, -1)
		if !o.ended && !o.countsOn(f.Peer, f.Object) {
			o.g.host.Free(f.Peer, f.Object)
		}
	})
}

func (o *Owner) countFreeing(f job.Free, change int) {
	if f.Peer != o.g.cfg.Self {
		return
	}
	o.freeing[f.Object] += change
	if o.freeing[f.Object] == 0 {
		delete(o.freeing, f.Object)
	}
}

// Freeing yields, in any order, the objects whose deletion at this peer waits for the log. State no longer lists
// those copies, but their bytes are still here.
func (o *Owner) Freeing() iter.Seq[model.ObjectID] { return maps.Keys(o.freeing) }

// after calls do after d, unless the owner has ended by then.
func (o *Owner) after(d time.Duration, do func()) {
	o.g.step.AfterIf(d, func() bool { return !o.ended }, do)
}

func (o *Owner) warnOnce(warned *bool, format string, args ...any) {
	if !*warned {
		*warned = true
		o.g.step.Warn(o.State.ID, format, args...)
	}
}

// Join attaches a process at a peer.
func (o *Owner) Join(proc model.ProcID, peer string) {
	o.Apply(&job.Join{Proc: proc, Peer: peer})
	if o.inline != 0 || o.isOverdrawn {
		o.TellLimits(proc)
	}
}

// Request applies what a process asks of its job. A Submit goes to Class.Submit instead.
func (o *Owner) Request(request msg.Request) {
	switch r := request.(type) {
	case *msg.Release:
		o.Apply((*job.Release)(r))
	case *msg.Want:
		if r.Mode == msg.WantSafe {
			o.backups.wantSafe(r)
		} else {
			o.expect(r.Proc, r.Objects)
			o.Apply((*job.Want)(r))
			o.noteWait(r)
		}
	case *msg.Borrow:
		o.borrow(r)
	case *msg.Put:
		o.put(r)
	case *msg.Cancel:
		o.cancel(r)
	case *msg.StreamOpen:
		o.Apply((*job.StreamOpen)(r))
	case *msg.StreamTaken:
		o.Apply((*job.StreamTaken)(r))
	case *msg.StreamClose:
		o.Apply((*job.StreamClose)(r))
	case *msg.FetchLost:
		o.fetchLost(r)
	case *msg.Replicate:
		if obj := o.State.Object(r.Object); obj != nil && obj.Bytes() != nil && r.Copies <= maxCopies {
			o.copies.want(obj.Bytes(), r.Copies)
		}
	}
}

// Lose gives up the tasks, bytes and processes at a peer.
func (o *Owner) Lose(peer, reason string) {
	delete(o.absent, peer)
	o.Gangs.Lost(peer)
	o.loseBacklog(peer)
	if slices.Contains(o.State.Peers(), peer) {
		o.Apply(&job.PeerLost{Peer: peer, Reason: reason})
	}
	if o.State.DriverLeft && !o.Mode().AllLasts() {
		o.Apply(&job.ProgramEnded{State: "FAILED", Reason: "the peer of its driver is gone: " + reason})
	}
	o.copies.retry()
}

// expiryChecks is how often within its Expire a detached job is checked for use.
const expiryChecks = 16

// watchUse ends a detached job once it has been unused for its whole Expire. unused counts the checks in a
// row that have found it so.
func (o *Owner) watchUse(unused int) {
	s := o.State
	// A worker at another peer passes for a program until it has been idle long enough to end.
	program := func(p *job.Proc) bool { return p.ID != s.Driver && p.Peer != "" && !o.g.exec.IsWorker(p.ID) }
	o.after(max(s.Expire, time.Second)/expiryChecks, func() {
		switch {
		case !s.DriverLeft, s.Load.Calls+o.backlog.calls+s.KeptAlive() > 0, slices.ContainsFunc(s.Procs(), program):
			o.watchUse(0)
		case s.Kept > 0 && s.Expire == model.DefaultExpiry:
			o.watchUse(0)
		case unused < expiryChecks:
			o.watchUse(unused + 1)
		default:
			o.g.host.Expire(s.ID, fmt.Sprintf("it had no running task and no attached program for %s", s.Expire))
		}
	})
}
