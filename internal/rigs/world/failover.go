package world

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched"
)

// Failover makes a world about one detached job. Its owner dies three times, freezes and is cut
// off, links break, and once all peers lose power. Peers come back on the same disk. Meanwhile a
// client at each peer makes calls whose values are random, and reads those of the others.
func Failover(seed uint64, o Options) *World {
	d := &plan{rng: rand.New(rand.NewPCG(seed, 0x6661696c))}
	d.cfg = Config{Seed: seed, CheckEvery: 50, MaxSteps: 500_000, KeepTrace: o.Trace, Record: o.Record}
	d.cfg.Neighbours = o.Neighbours
	d.cfg.Medium, d.cfg.Publishing = o.Medium, o.Publishing
	d.cfg.Net = Net{Latency: d.time(100*time.Microsecond, 20*time.Millisecond), Jitter: d.time(1, 10*time.Millisecond)}
	d.cfg.StarveAfter = time.Minute // an owner without a majority rightly waits
	for range d.n(2, 6) {
		d.cfg.Peers = append(d.cfg.Peers, Machine{Resources: msg.Resources{CPU: 2 * model.Unit}})
	}
	w := New(d.cfg)
	g := departing(d.rng)
	for i := 0; i < 10; i += 3 {
		g.Tasks[i].Children = []int{len(g.Tasks)}
		g.Tasks = append(g.Tasks, Task{Child: true, Run: d.time(1, 3*time.Second)})
	}
	g.Tasks = append(g.Tasks, Task{Child: true, Run: 20 * time.Millisecond, Lot: true})
	j := w.Start(0, time.Second, g)
	j.detached = true
	j.leaves(1100 * time.Millisecond)
	j.readAt = d.unseat(j, 2*time.Second) + time.Minute
	j.lastAt = j.readAt
	return w
}

// unseat schedules faults, which may overlap, starting at the given time. It returns when the last
// one begins. Clients are busy around each fault, so that it hits messages in flight.
func (d *plan) unseat(j *Job, at time.Duration) time.Duration {
	w := j.w
	some := func() *Peer { return w.peers[d.rng.IntN(len(w.peers))] }
	while := func() time.Duration { return d.time(100*time.Millisecond, 8*time.Second) }
	crash := func(p *Peer) {
		w.Crash(p, d.one(2))
		w.after(while(), func() { w.Restart(p) })
	}
	die := func() { crash(j.owner) }
	faults := []func(){
		die, die, die,
		func() { w.Pause(j.owner, while()) },
		func() { w.Partition([]*Peer{j.owner}, while()) },
		func() { w.Partition([]*Peer{j.owner, some()}, while()) },
		func() { w.Cut(j.owner, some(), while()) },
		func() { w.Reset(j.owner, some()) },
		func() {
			for _, p := range w.peers {
				crash(p)
			}
		},
	}
	for _, i := range d.rng.Perm(len(faults)) {
		at += d.time(200*time.Millisecond, 12*time.Second)
		w.At(at, faults[i])
		for range 12 {
			w.At(at+d.time(-150*time.Millisecond, 20*time.Millisecond), func() { j.useAt(some()) })
			w.At(at+while(), func() { j.useAt(some()) })
		}
	}
	w.At(at+50*time.Second, func() { j.useAt(j.owner) })
	w.At(at+51*time.Second, j.readHistory)
	return at
}

// Op is what a client asked about an object, and what it saw.
type Op struct {
	Object model.ObjectID

	// Makes is true if this client made the call and had the job keep its result. Otherwise it only
	// reads.
	Makes bool

	// From is the moment of the question, and To that of the answer.
	From, To time.Duration

	// Answered stays false if the client's peer died or lost the job before the answer.
	Answered bool

	// Value is the value that the client got, or 0 if it got a failure, as for an object that does
	// not exist.
	Value uint64
}

// client is a program that is attached to a detached job at some peer.
type client struct {
	j    *Job
	p    *Peer
	proc model.ProcID

	// seq is the sequence number of the client's latest call.
	seq uint32

	// open has the questions that wait for an answer, at most one for each object.
	open map[model.ObjectID]*Op
}

// useAt has the client at a peer make a call or read a recent result. If the peer has no client,
// useAt takes one step towards having one instead: it has the owner show the job to the peer, or
// attaches the client.
func (j *Job) useAt(p *Peer) {
	w, c := j.w, p.client
	switch {
	case !p.answers():
	case c == nil && p.hasJob(j.ID):
		p.client = &client{j: j, p: p, proc: p.proc(), open: map[model.ObjectID]*Op{}}
		p.attached[p.client.proc] = p.client
		p.step(&msg.JobAttached{Job: j.ID, Driver: p.client.proc})
	case c == nil:
		if j.owner.answers() {
			j.owner.step(&msg.JobShown{Job: j.ID, Peer: p.Name})
		}
	case len(w.History) == 0 || w.chance(0.5):
		c.seq++
		task := model.NewTaskID(j.ID, c.proc, c.seq)
		p.step(&msg.Submit{Task: task, Class: p.classID(j, 0), Proc: c.proc, Args: args(len(j.Program.Tasks) - 1)})
		p.step(&msg.Borrow{Proc: c.proc, Objects: []model.ObjectID{task.Object(0)}, ForJob: true})
		c.get(task.Object(0), true)
	default:
		c.get(w.History[max(0, len(w.History)-1-w.rng.IntN(10))].Object, false)
	}
}

func (p *Peer) hasJob(id model.JobID) bool {
	return slices.ContainsFunc(p.core.Jobs(), func(v sched.JobView) bool { return v.ID == id })
}

// readHistory reads every object once more, long after the last fault. By then each client that is
// still attached must have all its answers.
func (j *Job) readHistory() {
	w := j.w
	if j.owner.client == nil {
		w.Fail("invariant 5: nobody owns the job, long after the last fault")
		return
	}
	for _, op := range w.History {
		j.owner.client.get(op.Object, false)
	}
	w.after(5*time.Second, func() {
		for _, op := range w.History {
			for _, p := range w.peers {
				if p.client != nil && p.client.open[op.Object] == op {
					w.Fail("invariant 5: the Get of %s at %s, asked at %s, has no answer",
						show(op.Object), p.Name, op.From)
				}
			}
		}
	})
}

// get asks for an object and adds the question to the world's History, unless the client already
// waits for it.
func (c *client) get(id model.ObjectID, makes bool) {
	if w := c.j.w; c.open[id] == nil {
		c.open[id] = &Op{Object: id, Makes: makes, From: w.now}
		w.History = append(w.History, c.open[id])
		c.p.step(&msg.Want{Proc: c.proc, Objects: []model.ObjectID{id}})
	}
}

func (c *client) notify(n *msg.Notify) {
	w, op := c.j.w, c.open[n.Object]
	if op == nil || !n.Wanted {
		return
	}
	delete(c.open, n.Object)
	op.To, op.Answered = w.now, true
	if n.Value.Kind == msg.Inline {
		op.Value = w.parse(&n.Value).sum
	}
	if op.Makes {
		c.p.step(&msg.Release{Proc: c.proc, Objects: []model.ObjectID{n.Object}})
	}
}

func (c *client) stream(*msg.StreamState)  {}
func (c *client) cancelled(*msg.Cancelled) {}

// writeLog stores a record of a job's log. That takes a while, and a crash before then loses it. A
// snapshot replaces the earlier records, and a nil record deletes the log and the job's saved
// objects.
func (p *Peer) writeLog(e *msg.WriteLog) {
	if e.Record == nil {
		p.save(&msg.Save{Job: e.Job, Clear: true})
	}
	p.diskBusy = max(p.diskBusy, p.w.now) + p.w.between(100*time.Microsecond, 3*time.Millisecond)
	p.at(p.diskBusy-p.w.now, func() {
		if e.Record == nil {
			delete(p.logs, e.Job)
			return
		}
		if e.Record.Snapshot != nil {
			p.logs[e.Job] = &msg.LogFound{Job: e.Job}
		}
		p.logs[e.Job].Records = append(p.logs[e.Job].Records, *e.Record)
		p.step(&msg.LogWritten{Job: e.Job, Write: e.Write})
	})
}

// judge plays the failure detector: it tells p's core that other is dead unless their link is back
// after Config.Detect. That is never proof, because a peer that crashes says no goodbye.
func (p *Peer) judge(other *Peer) {
	w := p.w
	p.at(w.cfg.Detect, func() {
		if !w.linked(p, other) {
			reached := w.group[p.index] == w.group[other.index] && w.cuts[pairOf(p.index, other.index)] == 0
			p.step(&msg.PeerDead{Peer: other.Name, Reason: "no link", Refused: !other.up && other.refuses && reached})
		}
	})
}

// save does what the owner of a job asks of the peer's disk.
func (p *Peer) save(e *msg.Save) {
	if e.Clear {
		maps.DeleteFunc(p.saved, func(id model.ObjectID, _ *stored) bool { return id.Job() == e.Job })
	}
	if e.List {
		all := slices.SortedFunc(maps.Keys(p.saved), model.ByObjectID)
		all = slices.DeleteFunc(all, func(id model.ObjectID) bool { return id.Job() != e.Job })
		p.step(&msg.Saved{Job: e.Job, Objects: all, All: true})
	}
	for _, id := range e.Delete {
		delete(p.saved, id)
		p.step(&msg.Saved{Job: e.Job, Gone: []model.ObjectID{id}})
	}
	for i := range e.Objects {
		ids := []model.ObjectID{e.Objects[i].Object}
		p.pinHere(ids[0], &e.Objects[i], nil, func(ok bool, _ []string) {
			o := p.store[ids[0]]
			if !ok || o == nil {
				p.step(&msg.Saved{Job: e.Job, Gone: ids, Problem: "it could not be brought"})
				return
			}
			p.saved[ids[0]] = &stored{size: o.size, content: o.content}
			p.unpin(ids...)
			p.step(&msg.Saved{Job: e.Job, Objects: ids})
		})
	}
}

// serves returns the bytes of an object that the peer has in its store or on its disk.
func (p *Peer) serves(id model.ObjectID) *stored { return cmp.Or(p.has(id), p.saved[id]) }
