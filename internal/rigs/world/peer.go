package world

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/transcript"
	"github.com/raygo/raygo/sched"
)

// Peer is a simulated peer process with its machine: core, workers, store.
type Peer struct {
	Name string
	w    *World

	// index is the peer's position in World.peers.
	index int

	m *Machine

	core *sched.Core

	// record records the core's events and decisions for replay. It is nil without Config.Record.
	record *transcript.Recorder

	// up is true while the peer's process exists, even if it is paused.
	up bool

	// refuses is true if the latest crash left the machine up, so that it refuses connections.
	refuses bool

	// asleep counts the Pauses that are in effect.
	asleep int

	// late holds what fell due during a pause. It runs in order when the peer goes on.
	late []func()

	// inc is the peer's incarnation: 1 after its first start, and one more after each restart.
	inc uint32

	// procs is the lower half of the latest process ID that the peer gave out.
	procs uint32

	// drives is true if a job's driver is attached to the peer, or will be.
	drives bool

	// watches is true if the peer has a link to every other even in a sparse world, without a driver.
	watches bool

	workers  map[msg.WorkerID]*worker
	attached map[model.ProcID]process
	store    map[model.ObjectID]*stored

	// dropped has the moment at which each object was last evicted, or could not be copied.
	dropped map[model.ObjectID]time.Duration
	// refusedJob is when the peer last could not open a job, or 0. Its owner then takes it to refuse copies.
	refusedJob time.Duration

	// fetches has the arguments that are being fetched or are pinned, for each execution.
	fetches map[execution]*fetching

	// flights are the transfers of objects to this peer that are under way.
	flights map[model.ObjectID]*flight

	// drafts is how many bytes of the store are reserved for objects that are being written or
	// fetched.
	drafts uint64

	// turn rises with each use of an object, and gives the order of eviction.
	turn uint64

	// uplink is the moment until which the peer is busy sending objects.
	uplink time.Duration

	// sending and receiving count its transfers with Net.Switched.
	sending   map[model.ObjectID]int
	receiving int

	// classes and classIDs translate between the core's class IDs and the classes of the programs.
	classes  map[msg.ClassID]classKey
	classIDs map[classKey]msg.ClassID

	// programs has the jobs of other owners that the core has opened here.
	programs map[model.JobID]*program

	// memos are the memoized results, by memoKey.
	memos map[string]*memo

	// nesting lists those memoized results that contain refs.
	nesting []*memo

	// asked has the key of each call whose lookup missed, until its result comes.
	asked map[model.TaskID]string

	// nextClass is the latest class ID that the peer gave out.
	nextClass msg.ClassID

	// next is the moment of the core's next scheduled Tick, or math.MaxInt64 if there is none.
	next time.Duration

	// steps counts the events that the peer's cores have handled, for Config.CheckEvery.
	steps int

	// starts counts the executions that have begun here, and failures those of each class that have
	// failed since its last success. endedAt is when the latest of each class has ended (invariant 4).
	starts   int
	failures map[classKey]int
	endedAt  map[classKey]time.Duration

	// storeUse is the share of the store that was in use when the core was last told.
	storeUse float64

	draining bool

	// logs are the logs of jobs on the peer's disk. They survive a restart.
	logs map[model.JobID]*msg.LogFound

	// diskBusy is the moment at which the latest write of a log ends.
	diskBusy time.Duration

	// saved are the objects that owners had the peer write to its disk. They survive a restart too.
	saved map[model.ObjectID]*stored

	// client is the program that uses the detached job here in a Failover world, or nil.
	client *client
}

// classKey names a class of a job's program.
type classKey struct {
	job   model.JobID
	class int
}

// program is the executable of another peer's job, which must be fetched before a worker can start.
type program struct {
	// here is set once the program has arrived.
	here bool

	// waiting are the starts of workers that wait for that.
	waiting []func()
}

// execution names one award of a task.
type execution struct {
	task  model.TaskID
	award uint32
}

// process is what is attached to a peer: a driver or a worker.
type process interface {
	notify(n *msg.Notify)
	stream(s *msg.StreamState)
	cancelled(c *msg.Cancelled)
}

func newPeer(w *World, i int, m *Machine) *Peer {
	return &Peer{
		Name: fmt.Sprintf("p%d", i), w: w, index: i, m: m, logs: map[model.JobID]*msg.LogFound{},
		saved: map[model.ObjectID]*stored{}, sending: map[model.ObjectID]int{}, failures: map[classKey]int{},
		endedAt: map[classKey]time.Duration{},
	}
}

// tag is the upper half of the IDs of the peer's processes.
func (p *Peer) tag() uint32 { return uint32(p.index)<<1 | 1 }

// Alive reports whether the peer's process runs.
func (p *Peer) Alive() bool { return p.up }

// boot starts a peer, as a new incarnation if it has been there before.
func (w *World) boot(p *Peer) {
	if p.up {
		return
	}
	p.inc++
	p.up, p.asleep, p.late, p.next, p.draining = true, 0, nil, math.MaxInt64, false
	p.procs = p.inc << 20 // numbers of processes are never given again
	cfg := sched.Config{
		Self: p.Name, Seed: w.cfg.Seed<<8 + uint64(p.index) + uint64(p.inc)<<40, Resources: p.m.Resources,
		Labels: p.m.Labels, MaxWorkers: p.m.MaxWorkers, MaxTasks: p.m.MaxTasks,
		Disk: true, Publishing: w.cfg.Publishing,
	}
	p.core = sched.New(cfg)
	p.record = nil
	if w.cfg.Record != nil {
		p.record = w.cfg.Record(p.Name, cfg)
	}
	p.workers, p.attached = map[msg.WorkerID]*worker{}, map[model.ProcID]process{}
	p.store, p.fetches = map[model.ObjectID]*stored{}, map[execution]*fetching{}
	p.drafts = 0
	p.dropped, p.flights = map[model.ObjectID]time.Duration{}, map[model.ObjectID]*flight{}
	p.classes, p.classIDs = map[msg.ClassID]classKey{}, map[classKey]msg.ClassID{}
	p.programs = map[model.JobID]*program{}
	p.memos, p.nesting, p.asked = map[string]*memo{}, nil, map[model.TaskID]string{}
	p.client = nil
	for _, j := range w.jobs {
		if found := p.logs[j.ID]; found != nil {
			p.step(new(*found))
		}
	}
	for _, q := range w.peers {
		if w.mayLink(p, q) {
			w.replace(p, q)
			w.dial(p, q)
		}
	}
}

// advert is what others are told of a peer.
func (p *Peer) advert() *msg.PeerUp {
	r := &p.m.Resources
	totals := map[string]model.Quantity{model.CPU: r.CPU, model.Memory: model.Quantity(r.Memory)}
	if len(r.GPUIDs) > 0 {
		totals[model.GPU] = model.Unit * model.Quantity(len(r.GPUIDs))
	}
	maps.Copy(totals, r.Custom)
	return &msg.PeerUp{
		Peer: p.Name, Tag: p.tag(), Totals: totals, Labels: p.m.Labels, Draining: p.draining,
		Incarnation: uint64(p.inc),
	}
}

// answers reports whether the peer is up and not paused.
func (p *Peer) answers() bool { return p.up && p.asleep == 0 }

// clock is the time that the peer's core is told.
func (p *Peer) clock() time.Time { return epoch.Add(p.w.now + p.m.Skew) }

// at runs f at the peer after d. f is dropped if the peer crashes first, and delayed while it is
// paused.
func (p *Peer) at(d time.Duration, f func()) {
	inc := p.inc
	p.w.after(d, func() {
		if p.inc == inc && p.up {
			p.run(f)
		}
	})
}

// run calls f now, or at the end of the pause if the peer is paused.
func (p *Peer) run(f func()) {
	if p.asleep > 0 {
		p.late = append(p.late, f)
		return
	}
	f()
}

// step lets an event happen at the core and carries out what it says.
func (p *Peer) step(ev msg.Event) {
	w := p.w
	if !p.up || w.err != nil {
		return
	}
	if p.record != nil {
		p.record.Event(p.clock(), ev)
	}
	out := slices.Clone(p.core.Step(p.clock(), ev))
	if p.record != nil {
		p.record.Decisions(out)
	}
	w.Stats.Steps++
	p.steps++
	w.trace.step(w.now, p.Name, ev, out)
	if e, ok := ev.(*msg.Release); ok {
		w.invariants.letGo(p, e)
	}
	if p.steps%w.cfg.CheckEvery == 0 {
		if err := p.core.Check(); err != nil {
			w.Fail("%s after %s: %v", p.Name, show(ev), err)
			return
		}
	}
	for _, e := range out {
		w.invariants.see(p, e)
	}
	for _, e := range out {
		p.carry(e)
	}
	p.tickWhenDue()
}

// tickWhenDue schedules a Tick for the core's next deadline, unless one is scheduled for then or
// earlier.
func (p *Peer) tickWhenDue() {
	t := p.core.Next()
	if t.IsZero() {
		p.next = math.MaxInt64
		return
	}
	at := max(p.w.now, t.Sub(epoch)-p.m.Skew)
	if at >= p.next {
		return
	}
	p.next = at
	p.at(at-p.w.now, func() {
		if p.next <= p.w.now {
			p.next = math.MaxInt64
			p.step(&msg.Tick{})
		}
	})
}

// carry carries out one effect. What it causes comes after the whole step.
func (p *Peer) carry(e msg.Effect) {
	if p.w.intercept != nil && p.w.intercept(p, e) {
		return
	}
	switch e := e.(type) {
	case *msg.Send:
		if over, ok := e.Msg.(*msg.JobOver); ok && over.Reason == "it cannot be opened yet" {
			p.refusedJob = p.w.now
		}
		p.m.Lie.send(p, e)
	case *msg.StartWorker:
		p.startWorker(e)
	case *msg.StopWorker:
		p.at(ipcDelay, func() { p.stopWorker(e) })
	case *msg.Execute:
		p.toWorker(e.Worker, func(k *worker) { k.execute(e) })
	case *msg.Resume:
		p.toWorker(e.Worker, func(k *worker) { k.resume(e) })
	case *msg.Recall:
		p.toWorker(e.Worker, func(k *worker) { k.recall() })
	case *msg.Stop:
		p.toWorker(e.Worker, func(k *worker) { k.stop(e) })
	case *msg.Credit:
		p.toWorker(e.Worker, func(k *worker) { k.credit(e) })
	case *msg.Fetch:
		p.fetch(e)
	case *msg.Prefetch:
		p.at(ipcDelay, func() { p.prefetch(e) })
	case *msg.Unpin:
		p.unpinArgs(e)
	case *msg.Memo:
		p.memoLookup(e)
	case *msg.MemoKeep:
		p.memoKeep(e)
	case *msg.Notify:
		p.toProcess(e.Proc, func(x process) { x.notify(e) })
	case *msg.StreamState:
		p.toProcess(e.Proc, func(x process) { x.stream(e) })
	case *msg.Cancelled:
		p.toProcess(e.Proc, func(x process) { x.cancelled(e) })
	case *msg.Delete:
		p.deleteObject(e.Object)
	case *msg.CopyHere:
		p.at(ipcDelay, func() { p.copyHere(&e.Source, 1, copyRetry) })
	case *msg.JobOpened:
		p.openJob(e)
		p.tellUser(e.Job)
	case *msg.ClassKnown:
		p.knowClass(e)
	case *msg.WriteLog:
		p.writeLog(e)
	case *msg.Save:
		p.at(ipcDelay, func() { p.save(e) })
	case *msg.JobMoved:
		p.keepProgram(e.Job)
	case *msg.JobTook:
		p.w.took(p, e)
	case *msg.JobDone:
		p.discardJob(e.Job)
	}
}

const ipcDelay = 30 * time.Microsecond // between a peer and its processes

// toWorker calls f with a worker after ipcDelay, if the worker is alive then.
func (p *Peer) toWorker(id msg.WorkerID, f func(*worker)) {
	p.at(ipcDelay, func() {
		if k := p.workers[id]; k != nil && k.alive {
			f(k)
		}
	})
}

// toProcess calls f with a process after ipcDelay, if the process is attached then.
func (p *Peer) toProcess(id model.ProcID, f func(process)) {
	p.at(ipcDelay, func() {
		if x := p.attached[id]; x != nil {
			f(x)
		}
	})
}

// receive gives another peer's message to the core, unless this peer lies and withholds it.
func (p *Peer) receive(from *Peer, message msg.Message) {
	if !p.m.Lie.receive(p, from, message) {
		p.step(&msg.Received{From: from.Name, Msg: message})
	}
}

// proc makes an ID for a process that attaches here.
func (p *Peer) proc() model.ProcID {
	p.procs++
	return model.ProcID(uint64(p.tag())<<32 | uint64(p.procs))
}
