package private

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/job"
)

// These bound what one job keeps private at one peer. At a bound, new calls and puts go through the owner.
const (
	maxRecords = 1 << 17
	maxBytes   = 64 << 20
)

// Host connects a table to the rest of its peer's core.
type Host interface {
	// Off reports whether no new call may be private, and why.
	Off() (why msg.Detour, off bool)
	// ReachesOwner reports whether the job has an owner in reach that could place a task.
	ReachesOwner() bool
	// HasLease reports whether it is too early for any owner to have given this peer up.
	HasLease() bool
	// IsLinked reports whether a message could be sent to another peer now.
	IsLinked(peer string) bool
	// HasPenalty reports whether an owner may rather place a task elsewhere. stores says that it will fill the store.
	HasPenalty(opts *model.Options, stores bool) bool

	// Request gives the owner a request in the name of a process here, and Say any other message.
	Request(r msg.Request)
	Say(m msg.Message)
	// Report and Yield give the owner what a process has made for a direct call. ReleaseLater ends holds after those.
	Report(proc model.ProcID, r *msg.TaskResult)
	Yield(proc model.ProcID, item *msg.Yielded)
	ReleaseLater(proc model.ProcID, ids []model.ObjectID)
	// Discard deletes the stored values of an attempt that does not count.
	Discard(task model.TaskID, made []msg.Outcome)

	// Settle says that a process's reports need not wait for a call any more: see [Table.BeforeReport].
	Settle(proc model.ProcID, call model.TaskID)
	// RetryEnd has [Table.MayEnd] asked again about the actor in a process.
	RetryEnd(proc model.ProcID)
	// RetryLeave has [Table.Leave] called again.
	RetryLeave(proc model.ProcID)

	// Class finds a class of the job, or is nil. Learn returns this peer's class for one of any peer.
	Class(id msg.ClassID) *msg.ClassOf
	Learn(spec *msg.ClassOf) *msg.ClassOf

	// Touch has [Table.Run] called before the step ends.
	Touch()
}

// Table has one job's private calls and values at one peer, and the direct calls that its actors there have got. It is
// not safe for concurrent use.
type Table struct {
	id   model.JobID
	self string
	step *msg.Step
	host Host
	run  *executor.Job

	// atRandom is set for msg.PublishAtRandom.
	atRandom bool

	// state has the private tasks, objects and streams. To it, a call of an actor is an ordinary task.
	state *job.State
	// results queues what its entries have led to. acting is true while apply works through them.
	results []job.Result
	acting  bool
	// forgetting is true while records that were published are taken out of the state, which nobody must notice.
	forgetting bool
	// collected is the last published object whose record has gone. Its bytes are the owner's to delete.
	collected model.ObjectID

	// outbox has the requests for the owner, while busy is above 0. An owner at this peer acts on each at once, and may
	// call the table back, so none leaves while records are half changed.
	outbox []msg.Request
	busy   int

	classes   map[msg.ClassID]*class
	processes map[model.ProcID]*process
	// lenders has those of them that have loans.
	lenders map[model.ProcID]*process

	// calls has exactly the state's unfinished tasks, except while forgetting. children has the same by their parent.
	calls    map[model.TaskID]*call
	children map[model.TaskID]map[*call]bool
	lastCall uint64

	// routes has the caller's side of routes, and inlets the actor's side, by their ID.
	routes map[uint64]*route
	inlets map[uint64]*inlet
	// served has the direct calls of all inlets, and servedBytes what they keep.
	served      map[model.TaskID]*served
	servedBytes int
	// endings has, for the actors whose end waits in MayEnd, when that wait is over.
	endings map[model.TaskID]time.Time
	// detoured has the unanswered calls through the owner that direct calls have made.
	detoured map[model.TaskID]*served

	// Run empties these. newTasks have become ready in this step, and closedStreams have lost their reader.
	newTasks      []*call
	closedStreams []*call
	dirtyRoutes   []*route
	dirtyInlets   []*inlet

	// untold counts the private calls that have ended and that no owner has heard of.
	untold  msg.Tally
	sampler sampler
	// backlog is the last count of the calls that have not. isBacklogUntold says that the owner lacks it.
	backlog         msg.Unfinished
	isBacklogUntold bool

	// overdrawn has the processes of which the owner wants nothing kept private: see msg.Limits.
	overdrawn map[model.ProcID]bool

	// aging has the private values that the last tick has seen.
	aging map[model.ObjectID]bool

	// ticks and watches are true while the timers for tick and watchInlets are set.
	ticks, watches bool
	closed         bool
}

// process is a worker that has had something private.
type process struct {
	id model.ProcID
	// routes has its routes by their actor. It has at most maxRoutes.
	routes map[model.TaskID]*route
	// next is a task that may wait for the CPU which the process lends when it blocks.
	next *call
	// puts has the puts since its last report. Some have been released or published since.
	puts []model.ObjectID
	// holdings has the medium results that were carried to it.
	holdings map[msg.ClassID]*holding

	// loans has the handles that it has passed to other peers, and flushes numbers its requests to end them.
	loans   map[loanKey]*loan
	flushes uint32
	// isLeaving says that the process has ended, and that the owner hears of that after its last loan.
	isLeaving bool
}

// New makes the table of a job that is open at the executor.
func New(id model.JobID, cfg *msg.Config, step *msg.Step, run *executor.Job, host Host) *Table {
	t := &Table{
		id: id, self: cfg.Self, step: step, host: host, run: run, atRandom: cfg.Publishing == msg.PublishAtRandom,
		state: job.New(id), classes: map[msg.ClassID]*class{}, processes: map[model.ProcID]*process{},
		calls: map[model.TaskID]*call{}, children: map[model.TaskID]map[*call]bool{},
		routes: map[uint64]*route{}, inlets: map[uint64]*inlet{}, served: map[model.TaskID]*served{},
		endings: map[model.TaskID]time.Time{}, detoured: map[model.TaskID]*served{},
		lenders: map[model.ProcID]*process{}, overdrawn: map[model.ProcID]bool{},
	}
	t.apply(&job.Elect{Peer: t.self})
	run.SetPrivate(t)
	return t
}

// Close ends the table with its job.
func (t *Table) Close() {
	t.closed = true
	for _, c := range t.sortedCalls() {
		c.class.dequeue(c)
	}
	t.run.SetPrivate(nil)
	t.state = job.New(t.id)
	clear(t.processes)
	clear(t.calls)
	clear(t.children)
	clear(t.routes)
	clear(t.inlets)
	clear(t.served)
}

// after calls do after d, unless the job has ended or matters reports false by then.
func (t *Table) after(d time.Duration, matters func() bool, do func()) {
	t.step.AfterIf(d, func() bool { return !t.closed && matters() }, do)
}

func always() bool { return true }

// isFull reports whether the table has reached a share of its bounds, given as a divisor.
func (t *Table) isFull(part int) bool {
	load := &t.state.Load
	return t.state.Records().Objects+load.Calls >= maxRecords/part || load.Args+load.Values >= int64(maxBytes/part)
}

// apply changes the table's state by one entry, and acts on the results.
func (t *Table) apply(e job.Entry) {
	t.results = t.state.Apply(e, t.results)
	if t.acting {
		return
	}
	t.acting = true
	t.busy++
	for i := 0; i < len(t.results); i++ {
		t.act(t.results[i])
		t.results[i] = nil
	}
	t.acting, t.results = false, t.results[:0]
	t.done()
}

// request gives the owner a request, as soon as the table is not busy.
func (t *Table) request(r msg.Request) {
	if t.busy == 0 && len(t.outbox) == 0 {
		t.host.Request(r)
		return
	}
	t.outbox = append(t.outbox, r)
	t.busy++
	t.done()
}

// done ends a change that has begun with busy++.
func (t *Table) done() {
	t.busy--
	for t.busy == 0 && len(t.outbox) > 0 {
		first := t.outbox[0]
		t.outbox[0], t.outbox = nil, t.outbox[1:]
		t.host.Request(first)
	}
}

// act carries out one result. It publishes nothing, because that would change the state under the later results.
func (t *Table) act(result job.Result) {
	switch r := result.(type) {
	case job.Collected:
		t.collected = r.Object
		if p := t.state.Proc(t.state.Giver(r.Object.Task())); p != nil { // Its end releases all.
			t.request(&msg.Release{Proc: p.ID, Objects: []model.ObjectID{r.Object}})
		}
	case job.Free:
		if r.Object != t.collected {
			t.step.Emit(&msg.Delete{Object: r.Object})
		}
	case msg.Answer:
		if !t.forgetting {
			t.step.Emit(r)
		}
	case job.Ready:
		t.withCall(r.Task.ID, (*call).ready)
	case job.Retry:
		t.withCall(r.Task.ID, (*call).ready)
	case *job.Over:
		t.withCall(r.Task.ID, func(c *call) { c.ended(&r.Record) })
	case *job.Credit:
		t.withCall(r.Task, func(c *call) { c.credit(r.N) })
	case *job.Stop:
		t.withCall(r.Task, (*call).streamClosed)
	}
}

func (t *Table) withCall(id model.TaskID, do func(*call)) {
	if c := t.calls[id]; c != nil {
		do(c)
	}
}

// join returns the record of a process, and makes it if need be.
func (t *Table) join(id model.ProcID) *process {
	if t.processes[id] == nil {
		t.processes[id] = &process{
			id: id, routes: map[model.TaskID]*route{}, loans: map[loanKey]*loan{}, holdings: map[msg.ClassID]*holding{},
		}
		t.apply(&job.Join{Proc: id, Peer: t.self})
	}
	return t.processes[id]
}

// Leave comes before the owner hears of the end of a process. Its unfinished calls go on at the owner. It reports
// false if that news has to wait.
func (t *Table) Leave(id model.ProcID) (mayGo bool) {
	delete(t.overdrawn, id)
	p := t.processes[id]
	if p == nil {
		return true
	}
	t.publish(msg.DetourOutlived, slices.DeleteFunc(t.sortedCalls(), func(c *call) bool { return c.process != p })...)
	for _, r := range sortedRoutes(p.routes) {
		r.end()
	}
	if len(p.loans) > 0 {
		p.isLeaving = true
		t.flushLoans()
		return false
	}
	t.busy++
	t.forgetting = true
	t.apply(&job.Leave{Proc: id})
	t.forgetting = false
	delete(t.processes, id)
	t.done()
	return true
}

// Run does what was put off until all that can start has started. It reports whether there was anything.
func (t *Table) Run() (did bool) {
	did = len(t.newTasks)+len(t.closedStreams)+len(t.dirtyRoutes)+len(t.dirtyInlets) > 0
	if t.closed {
		return false
	}
	if t.isBacklogUntold {
		t.Tally()
	}
	t.spillNewTasks()
	closed := t.closedStreams
	t.closedStreams = nil
	t.publish(msg.DetourCancel, closed...)
	for i := 0; i < len(t.dirtyRoutes); i++ { // It may grow.
		t.dirtyRoutes[i].flush()
	}
	t.dirtyRoutes = t.dirtyRoutes[:0]
	for i := 0; i < len(t.dirtyInlets); i++ {
		t.dirtyInlets[i].flush()
	}
	t.dirtyInlets = t.dirtyInlets[:0]
	if t.atRandom && did {
		t.publishAtRandom()
	}
	return did
}

// send gives a message of a route to another peer, or at once to this one. It must not be called inside the executor.
func (t *Table) send(peer string, m msg.Message) {
	if peer == t.self {
		t.Receive(peer, m)
	} else if t.host.IsLinked(peer) {
		t.step.Emit(&msg.Send{To: peer, Msg: m})
	}
}

// Receive takes a message of a route. Any peer may have sent it.
func (t *Table) Receive(from string, message msg.Message) {
	switch m := message.(type) {
	case *msg.RouteOpened:
		t.opened(from, m)
	case *msg.DirectAnswers:
		t.answers(from, m)
	case *msg.RouteClass:
		if in := t.inlets[m.Route]; in != nil && in.peer == from {
			in.define(&m.Class)
		}
	case *msg.DirectCalls:
		if in := t.inlets[m.Route]; in != nil && in.peer == from {
			in.take(m)
		} else if !m.Closed {
			t.send(from, &msg.DirectAnswers{Job: t.id, Route: m.Route, Received: msg.UnknownCount, Closed: true})
		}
	}
}

// PeerDown breaks the routes to and from a peer.
func (t *Table) PeerDown(peer string) {
	for _, r := range sortedRoutes(t.routes) {
		if r.peer == peer {
			r.end()
		}
	}
	for _, in := range t.sortedInlets() {
		if in.peer == peer {
			in.close()
		}
	}
}

func (t *Table) sortedCalls() []*call { return slices.SortedFunc(maps.Values(t.calls), byOrder) }

func byOrder(a, b *call) int { return cmp.Compare(a.order, b.order) }

func sortedRoutes[K comparable](routes map[K]*route) []*route {
	return slices.SortedFunc(maps.Values(routes), func(a, b *route) int { return cmp.Compare(a.name.ID, b.name.ID) })
}

func (t *Table) sortedInlets() []*inlet {
	return slices.SortedFunc(maps.Values(t.inlets), func(a, b *inlet) int { return cmp.Compare(a.name.ID, b.name.ID) })
}
