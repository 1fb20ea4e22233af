package sched

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/timers"
	"github.com/raygo/raygo/sched/internal/executor"
	"github.com/raygo/raygo/sched/internal/failover"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/owner"
	"github.com/raygo/raygo/sched/internal/place"
	"github.com/raygo/raygo/sched/internal/presence"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/registry"
)

// Config is what a Core is made from.
type Config = msg.Config

// maxKept bounds the capacity of the slice of effects that is kept from step to step.
const maxKept = 1 << 16

// Core is the state machine. It is not safe for concurrent use.
type Core struct {
	cfg Config

	// step has the time, the timers and the effects of the current step. All parts share it.
	step msg.Step

	// These are the parts that decide. The package's comment says what each is for. detached is
	// package failover, which has the sessions of all jobs, and not only of detached ones.
	presence *presence.Table
	ranking  *rank.Queue
	owners   *owner.Owners
	placer   *place.Placer
	exec     *executor.Executor
	detached *failover.Jobs

	registry *registry.Registry

	// jobs has the jobs that are open here. One that has ended stays until its last worker is gone.
	jobs map[model.JobID]*jobHere

	// classes has the classes of the jobs that have not ended, by this peer's number for each.
	classes map[msg.ClassID]*classHere

	// procs has the processes that are attached here, and those at linked peers that belong to a
	// job which this peer owns.
	procs map[model.ProcID]*proc

	// peers has the other peers to which there is a link now. peerOrder has the same ones, sorted
	// by ID, for loops that must not depend on the order of a map.
	peers     map[string]*peer
	peerOrder []*peer

	// reports queues what this peer's executor has reported for owners here, because an owner must
	// not run inside a call of the executor. outgoing collects its reports for an owner at another
	// peer. Both are empty between steps.
	reports  []msg.TaskResult
	outgoing reportBatch

	// deferred is what else must not run inside a call of the executor or of an owner.
	deferred []func()

	// touched has the jobs whose tables of private calls have something to do in this step.
	touched []*jobHere

	// dirtyPeers are the peers for which something was collected, to be sent at the end of the
	// step.
	dirtyPeers []*peer

	// nextClass is the last number that newClassID gave, without the bit ownClass.
	nextClass msg.ClassID

	// impostors counts the requests of peers that had no right to them, and pastBound the jobs and
	// processes of other peers that were refused at a limit. Both are only reported.
	impostors int
	pastBound int
}

// New makes a core.
func New(cfg Config) *Core {
	cfg.Self = cmp.Or(cfg.Self, "self")
	cfg.MaxWorkers = cmp.Or(max(cfg.MaxWorkers, 0), 64)
	cfg.MaxTasks = cmp.Or(max(cfg.MaxTasks, 0), 4_000_000)
	cfg.MaxArgs = cmp.Or(max(cfg.MaxArgs, 0), 256<<20)
	cfg.MaxValues = cmp.Or(max(cfg.MaxValues, 0), 1<<30)
	cfg.WorkerIdle = max(cfg.WorkerIdle, 0)
	c := &Core{
		cfg: cfg, step: msg.Step{Rand: rand.New(rand.NewPCG(cfg.Seed, 0x7261_7967_6f))},
		jobs: map[model.JobID]*jobHere{}, classes: map[msg.ClassID]*classHere{},
		procs: map[model.ProcID]*proc{}, peers: map[string]*peer{},
	}
	c.step.Grace = cmp.Or(max(cfg.Grace, 0), msg.DefaultGrace)
	c.step.Drains = msg.Drains{}
	c.step.Sites = msg.Sites{}
	c.presence = presence.New(&c.step, c.presenceChanged)
	c.registry = registry.New(cfg, &c.step, c.presence, c.hasNames)
	c.ranking = rank.New(&c.step)
	c.exec = executor.New(cfg, &c.step, c.ranking, executorHost{c})
	c.placer = place.New(cfg, &c.step, c.ranking, failoverHost{c}.Introduce)
	c.owners = owner.NewOwners(cfg, &c.step, ownerHost{c}, c.placer, c.exec)
	c.detached = failover.New(cfg, &c.step, c.presence, failoverHost{c})
	c.placer.Awaited, c.placer.ChildrenRun = c.isAwaited, executorHost{c}.ChildrenRun
	return c
}

// Step lets one event happen at now and returns what is to be done about it. The slice is valid until
// the next Step. An event about something unknown or outdated changes nothing.
func (c *Core) Step(now time.Time, ev msg.Event) []msg.Effect {
	if now.After(c.step.Now) {
		c.step.Now = now
	}
	clear(c.step.Out)
	c.step.Out = c.step.Out[:0]
	if cap(c.step.Out) > maxKept {
		c.step.Out = nil
	}
	c.ranking.Account()
	c.step.Fire()
	c.deliver()
	c.route(ev)
	c.schedule()
	for c.detached.Run() {
		c.schedule()
	}
	c.flush()
	c.registry.Step(ev)
	return c.step.Out
}

// Next is when a Tick is due; zero means never.
func (c *Core) Next() time.Time { return timers.Earlier(c.step.Next(), c.detached.Next()) }

// schedule starts all that can start.
func (c *Core) schedule() {
	for again := true; again; {
		c.deliver()
		c.exec.Resume()
		c.ranking.Run()
		again = len(c.reports)+len(c.deferred) > 0 || c.runPrivate() || c.owners.Deliver()
	}
}

// later has f called in this step, when neither the executor nor an owner is running.
func (c *Core) later(f func()) { c.deferred = append(c.deferred, f) }

// deliver does what was put off during the calls of the core's parts.
func (c *Core) deliver() {
	c.deliverReports()
	for len(c.deferred) > 0 {
		deferred := c.deferred
		c.deferred = nil
		for _, f := range deferred {
			f()
		}
	}
}

// deliverReports hands the executor's reports to the owners here. That may lead to more reports.
func (c *Core) deliverReports() {
	for i := 0; i < len(c.reports); i++ {
		switch j := c.liveJob(c.reports[i].Task.Job()); {
		case j == nil:
		case j.own != nil:
			j.reportToSelf(&c.reports[i])
		default: // This peer has been deposed in this step.
			j.reportToOwner(&c.reports[i])
		}
	}
	clear(c.reports)
	c.reports = c.reports[:0]
}

// flush sends what was collected during the step.
func (c *Core) flush() {
	c.placer.Flush()
	c.exec.Flush()
	c.outgoing.flush()
	for _, p := range c.dirtyPeers {
		p.flush()
	}
	c.dirtyPeers = c.dirtyPeers[:0]
}

// route gives an event to the part of the core that handles it.
func (c *Core) route(ev msg.Event) {
	switch e := ev.(type) {
	case *msg.Tick, msg.RegistryEvent:
	case *msg.Received:
		if p := c.peers[e.From]; p != nil && c.detached.Receive(e.From, e.Msg) {
			p.receive(e.Msg)
		}
	case msg.Request:
		c.request(e)
	case *msg.Submits:
		for i := range e.List {
			c.request(&e.List[i])
		}
	case *msg.StoreUsed:
		c.exec.Handle(e)
		c.placer.StoreUsed(c.cfg.Self, e.Used)
	case *msg.Results:
		for i := range e.List {
			c.exec.Handle(&e.List[i])
			c.deliver()
		}
	default:
		if !c.exec.Handle(ev) && !c.detached.Handle(ev) {
			c.routeNews(ev)
		}
	}
}

// routeNews handles news of this peer's object store, of jobs, and of peers.
func (c *Core) routeNews(ev msg.Event) {
	switch e := ev.(type) {
	case *msg.Copied:
		for some := range slices.Chunk(append([]model.ObjectID{e.Object}, e.More...), maxNamed) {
			c.toOwner(e.Object.Job(), &msg.Holds{Objects: some})
		}
	case *msg.Evicted:
		c.expose(e.Object)
		c.toOwner(e.Object.Job(), &msg.Drops{Objects: []model.ObjectID{e.Object}})
	case *msg.Named:
		c.expose(e.Object)
		c.toOwner(e.Object.Job(), new(msg.NamedAs(*e)))
	case *msg.ObjectLost:
		c.expose(e.Object)
		if o := c.ownerOf(e.Object.Job()); o != nil {
			o.Apply((*job.Damage)(e))
		}
	case *msg.MemoAnswer:
		if o := c.ownerOf(e.Task.Job()); o != nil {
			o.MemoAnswer(e)
		}

	case *msg.JobStarted:
		c.startJob(e)
	case *msg.JobAttached:
		if j := c.liveJob(e.Job); j != nil {
			j.attach(e.Driver, nil)
		}
	case *msg.JobShown:
		o := c.ownerOf(e.Job)
		p := c.peers[e.Peer]
		if o != nil && p != nil && (o.Mode().IsDetached() || !o.State.Plain()) {
			p.open(c.jobs[e.Job])
		}
	case *msg.JobEnded:
		if j := c.jobs[e.Job]; j != nil {
			j.finish(e)
		}
	case *msg.ProgramEnded:
		c.programEnded(e)
	case *msg.StartLog:
		if j := c.liveJob(e.Job); j != nil {
			j.startLog(e.Info)
		}
	case *msg.JobBelongs:
		if j := c.liveJob(e.Job); j != nil {
			j.run.SetUser(e.User, e.FormerUser)
			j.run.SetPriority(e.Priority)
			j.run.SetDevices(e.Devices)
		}
	case *msg.GroupSeen:
		if o := c.ownerOf(e.Job); o != nil {
			o.SeeGroup(e)
		}
	case *msg.ProcGone:
		c.detach(e.Proc)
	case *msg.ClassDefined:
		c.classDefined(e)
	case *msg.ClassesReleased:
		c.classesReleased(e)

	case *msg.PeerUp:
		c.peerUp(e)
	case *msg.PeerDown:
		c.peerDown(e)
	case *msg.PeerDead:
		c.presence.Dead(e)
	case *msg.GraceSet:
		c.step.Grace = cmp.Or(max(e.Grace, 0), msg.DefaultGrace)
	case *msg.PeerStats:
		c.peerStats(e)
	case *msg.PeerLoads:
		c.placer.PeerLoads(e)
	case *msg.Drain:
		c.drain(e)
	default:
		panic(fmt.Sprintf("sched: event of unknown type %T", ev))
	}
}

func (c *Core) emit(e msg.Effect) { c.step.Emit(e) }
