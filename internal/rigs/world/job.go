package world

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Job is one run of a simulated driver.
type Job struct {
	ID      model.JobID
	Program *Program

	// Void is set if the driver's peer went down before the job was over. Its outcome is not
	// checked then.
	Void bool

	w *World

	// n is the job's index in World.jobs.
	n int

	// owner is the peer that owns the job now. It changes when a detached job is taken over.
	owner *Peer

	// proc is the driver's process, and begun the moment when it attached. Both are 0 until then.
	proc  model.ProcID
	begun time.Duration

	// lastAt is the moment of the job's last planned activity, usually its last submission. The
	// time limit of World.Finish does not start earlier.
	lastAt time.Duration

	// nodes has the driver's state of each call. It and the next three slices are indexed like
	// Program.Tasks.
	nodes []node

	// users counts the calls that take this call's value and have not been submitted. The driver
	// keeps the ref until there are none.
	users []int

	// sums are the values that the calls must return.
	sums []uint64

	// shaky marks the calls that may fail without breaking an invariant.
	shaky []bool

	// open counts the calls and nested values that the driver still waits for. At 0 it exits.
	open int

	// stage is the Task.Stage that the driver is in, and inStage counts its calls that are not done.
	stage, inStage int

	// sent is set once the driver's regular exit has been scheduled.
	sent bool

	// over is set once the job has ended at its owner, or is void.
	over bool

	// started is set at the job's starting time, even if its peer is down then.
	started bool

	// asked maps the request number of each unanswered cancel to the index of its call.
	asked map[uint32]int

	// meetings has those to which a task has come.
	meetings map[*Meeting]*attendance

	// lastAttempts has the tasks whose last attempt has yet to begin, with the time of their latest failure.
	lastAttempts map[int]time.Duration
	failures     map[int]*failures

	// requests is the number of the latest cancel.
	requests uint32

	// gone is set if the driver has left in the middle of the job.
	gone bool

	// detached is true if the job outlives its driver and its owner.
	detached bool

	// ownerInc is the incarnation in which owner got the job, or 0 after it has resigned.
	ownerInc uint32

	// readAt is the earliest moment to read the values of a detached job.
	readAt time.Duration
	// afterConfirm, if set, makes the driver leave only once the log has its calls, and is called then.
	afterConfirm func()

	// reader reads those values at the current owner. It is nil until one has attached there.
	reader *reader

	// wasRead is set once a reader has checked all values.
	wasRead bool

	// term is the term of the latest takeover, or 0 if there was none.
	term uint32
}

// node is what the driver knows of one of its calls.
type node struct {
	// sent is set when the call is submitted, and done when the driver waits for nothing more of
	// it.
	sent, done bool

	// failed is the code that the call failed with, or 0.
	failed model.Code

	// parts counts the results still to come of a call that returns several. For a generator it is
	// 0 until the stream ends, and then the number of items plus one.
	parts int

	// taken is how many of a generator's items have been received without a gap.
	taken uint32

	// items has the object indexes of the items or results that have been received.
	items map[uint32]bool

	// held is true while the driver holds the call's ref.
	held bool

	// At is the moment of the submission, and doneAt that of done.
	At, doneAt time.Duration
}

// Start has a driver attach to a peer and run a program.
func (w *World) Start(peer int, at time.Duration, g *Program) *Job {
	j := &Job{
		Program: g, w: w, n: len(w.jobs), owner: w.peers[peer], nodes: make([]node, len(g.Tasks)),
		users: make([]int, len(g.Tasks)), asked: map[uint32]int{}, meetings: map[*Meeting]*attendance{},
		lastAttempts: map[int]time.Duration{}, failures: map[int]*failures{},
	}
	j.ID = model.JobID{
		'j', byte(j.n >> 8), byte(j.n), byte(w.cfg.Seed >> 24), byte(w.cfg.Seed >> 16), byte(w.cfg.Seed >> 8),
		byte(w.cfg.Seed), 1,
	}
	j.owner.drives = true
	j.sums, j.shaky = g.sums(), g.shaky()
	for i := range g.Tasks {
		t := &g.Tasks[i]
		if t.Child {
			continue
		}
		j.open++
		j.lastAt = max(j.lastAt, at+t.At)
		for _, d := range t.Deps {
			j.users[d]++
		}
	}
	w.jobs = append(w.jobs, j)
	w.byJob[j.ID] = j
	w.At(at, func() {
		j.started = true
		j.owner.always(j.begin, j.dead)
	})
	return j
}

// always runs f at the peer, or calls no if the peer is down.
func (p *Peer) always(f, no func()) {
	if !p.up {
		no()
		return
	}
	p.run(f)
}

// dead is called when the peer that the driver is attached to goes down.
func (j *Job) dead() {
	if !j.over {
		j.Void, j.over = true, true
	}
}

// begin attaches the driver, defines the program's classes, and schedules its calls and cancels.
func (j *Job) begin() {
	p := j.owner
	if j.over {
		return
	}
	j.begun, j.ownerInc = j.w.now, p.inc
	j.proc = p.proc()
	p.attached[j.proc] = j
	p.step(&msg.JobStarted{
		Job: j.ID, Driver: j.proc, Detached: j.detached, Info: []byte(fmt.Sprint("program of job ", j.n)),
	})
	p.tellUser(j.ID)
	for i := range j.Program.Classes {
		p.classID(j, i)
	}
	j.beginStage()
	if j.open == 0 {
		j.end()
	}
}

// tellUser tells the core whose job it has got, if the program says.
func (p *Peer) tellUser(id model.JobID) {
	if j := p.w.byJob[id]; j != nil && j.Program.User != "" {
		p.at(0, func() { p.step(&msg.JobBelongs{Job: id, User: j.Program.User}) })
	}
}

// beginStage schedules the calls and cancels of the current stage.
func (j *Job) beginStage() {
	p := j.owner
	for i := range j.Program.Tasks {
		if t := &j.Program.Tasks[i]; !t.Child && t.Stage == j.stage {
			j.inStage++
			p.at(t.At, func() { j.submit(i) })
			if t.CancelAt > 0 {
				p.at(t.At+t.CancelAt, func() { j.cancel(i) })
			}
		}
	}
}

// id names the driver's call number i.
func (j *Job) id(i int) model.TaskID { return model.NewTaskID(j.ID, j.proc, uint32(i+1)) }

// function returns a name for a class that is unique across jobs.
func (j *Job) function(class int) string { return fmt.Sprintf("j%d.c%d", j.n, class) }

// submit makes the driver's call i, and releases the refs of arguments that no later call needs.
func (j *Job) submit(i int) {
	t := &j.Program.Tasks[i]
	n := &j.nodes[i]
	if j.over || j.gone || n.sent {
		return
	}
	n.sent, n.held, n.At = true, true, j.w.now
	if t.Put {
		j.put(i)
		return
	}
	e := &msg.Submit{Task: j.id(i), Class: j.owner.classID(j, t.Class), Proc: j.proc, Args: args(j.Program.base(i))}
	for _, d := range t.Deps {
		e.Deps = append(e.Deps, j.id(d).Object(0))
	}
	if t.Removes > 0 {
		group := j.id(t.Removes - 1)
		e.Args = group[:]
	}
	j.owner.step(e)
	if t.StartWithin > 0 {
		j.mustStart(i, t.StartWithin)
	}
	for _, d := range t.Deps {
		j.users[d]--
		j.letGo(d)
	}
	if j.Program.Classes[t.Class].Options.NumReturns == 0 {
		j.settle(i)
	}
	if t.Get {
		j.owner.step(&msg.Want{Proc: j.proc, Objects: []model.ObjectID{j.id(i).Object(0)}})
	}
}

// put stores a value of the driver's own.
func (j *Job) put(i int) {
	t := &j.Program.Tasks[i]
	id, c := j.id(i).Object(0), content{sum: j.sums[i]}
	v := inline(c)
	if t.Size > model.InlineLimit {
		v = j.owner.keep(id, j.w.storedSize(t.Size), c)
	}
	j.owner.step(&msg.Put{Object: id, Proc: j.proc, Value: v})
	j.owner.replicate(j.proc, id, t.Copies)
	switch {
	case t.Hold > 0:
		j.owner.at(t.Hold, func() { j.settle(i) })
	case t.Get:
		j.owner.step(&msg.Want{Proc: j.proc, Objects: []model.ObjectID{id}})
	default:
		j.settle(i)
	}
}

// replicate asks for copies of what a process has just put.
func (p *Peer) replicate(proc model.ProcID, id model.ObjectID, n int) {
	if o := p.has(id); n > 0 && o != nil {
		p.w.invariants.copies = append(p.w.invariants.copies, &replicated{id: id, n: n})
		p.step(&msg.Replicate{Proc: proc, Object: id, Copies: n})
	}
}

func (j *Job) cancel(i int) {
	if j.over || !j.nodes[i].sent {
		return
	}
	j.requests++
	req := j.requests
	j.asked[req] = i
	j.owner.step(&msg.Cancel{
		Request: req, Proc: j.proc, Task: j.id(i), Force: j.Program.Tasks[i].Force, Recursive: true,
	})
}

// letGo releases a call's ref when nothing of the driver's needs it.
func (j *Job) letGo(i int) {
	n := &j.nodes[i]
	if !n.held || !n.done || j.users[i] > 0 || j.over || j.detached {
		return
	}
	n.held = false
	j.owner.step(&msg.Release{Proc: j.proc, Objects: []model.ObjectID{j.id(i).Object(0)}})
}

// settle marks a call as finished.
func (j *Job) settle(i int) {
	n := &j.nodes[i]
	if n.done {
		return
	}
	n.done, n.doneAt = true, j.w.now
	j.inStage--
	if j.inStage == 0 {
		j.stage++
		j.beginStage()
	}
	j.letGo(i)
	j.open--
	if j.open == 0 && !j.over {
		j.end()
	}
}

// end makes the driver exit, once all its cancels are answered.
func (j *Job) end() {
	if len(j.asked) > 0 || j.sent || j.gone {
		return
	}
	j.sent = true
	j.owner.at(10*time.Millisecond, func() {
		delete(j.owner.attached, j.proc)
		j.owner.step(&msg.ProcGone{Proc: j.proc})
	})
}

// ended handles the JobDone of the owner's core. It fails the world if the driver was still waiting
// for something.
func (j *Job) ended(p *Peer) {
	if j.detached && !j.wasRead { // its owner has resigned
		j.ownerInc = 0
		return
	}
	if !j.over {
		if j.open > 0 && !j.gone {
			j.w.Fail("job %d ended by itself on %s: %s", j.n, p.Name, j.left())
		}
		j.over = true
	}
}

// left describes the calls that are not done, for an error message.
func (j *Job) left() string {
	text, count := "", 0
	for i := range j.nodes {
		n := &j.nodes[i]
		if j.Program.Tasks[i].Child || n.done {
			continue
		}
		count++
		if count <= 3 {
			why := "not submitted"
			if n.sent {
				why = "no record"
				if v, ok := j.owner.core.Task(j.id(i)); ok {
					why = fmt.Sprintf("%s, %s", v.State, v.Reason)
				} else if o, ok := j.owner.core.Object(j.id(i).Object(0)); ok {
					why = "object " + show(o)
				}
			}
			text += fmt.Sprintf("task %d (%s): %s; ", i, show(j.id(i)), why)
		}
	}
	return fmt.Sprintf("%d not done, %d cancels without an answer: %s", count, len(j.asked), text)
}

// Ended reports whether the driver has got all its values and the job is over.
func (j *Job) Ended() bool { return j.over }

// Failed is the code that a call failed with, if it did.
func (j *Job) Failed(i int) model.Code { return j.nodes[i].failed }

// Object is the result of a call.
func (j *Job) Object(i int) model.ObjectID { return j.id(i).Object(0) }

// Places are the executions of a call, in order.
func (j *Job) Places(i int) []Place { return j.w.invariants.places[j.id(i)] }

// Waited returns the time from a call's submission to its first execution, or -1 if it has not
// begun.
func (j *Job) Waited(i int) time.Duration {
	ps := j.Places(i)
	if len(ps) == 0 {
		return -1
	}
	return ps[0].At - j.nodes[i].At
}
