package world

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// confirmRequest is the number of the Cancel by which a driver learns that the log has its calls.
const confirmRequest = math.MaxUint32

// depart adds, to every second world, two jobs whose driver leaves in the middle of them. One is
// detached, and its owner may die afterwards. The other ends with its driver.
func (d *plan) depart(w *World) {
	rng := d.latest
	if rng.IntN(2) > 0 {
		return
	}
	at := time.Second + time.Duration(rng.Int64N(int64(time.Second)))
	gone := time.Duration(100+rng.IntN(900)) * time.Millisecond
	j := w.Start(rng.IntN(len(w.peers)), at, departing(rng))
	j.detached = true
	j.leaves(at + gone)
	k := w.Start(rng.IntN(len(w.peers)), at, departing(rng))
	k.leaves(at + gone)
	fate := rand.New(rand.NewPCG(rng.Uint64(), 0))
	j.afterConfirm = func() { j.killOwners(fate) }
}

// killOwners has up to two owners of a job die, the first often right after its driver has left.
func (j *Job) killOwners(rng *rand.Rand) {
	w := j.w
	died := w.now + time.Duration(rng.Int64N(int64(2*time.Second)>>rng.IntN(12)))
	for range rng.IntN(3) {
		machine := rng.IntN(2) > 0
		w.At(died, func() {
			p := j.owner
			if j.over || !p.up || slices.Contains(w.indispensable, p) {
				return
			}
			w.Crash(p, machine)
			w.after(5*time.Second, func() { w.Restart(p) })
		})
		died += time.Duration(6+rng.IntN(3)) * time.Second
	}
	j.readAt = died - time.Duration(rng.Int64N(int64(6*time.Second)))
}

// departing is a program of ordinary calls that go on after its driver.
func departing(rng *rand.Rand) *Program {
	g := &Program{Classes: []Class{Ordinary(func(o *model.Options) { o.MaxRetries = -1 })}}
	for i := range 10 + rng.IntN(30) {
		t := Task{At: time.Duration(i) * time.Millisecond, Run: time.Duration(rng.Int64N(int64(2 * time.Second)))}
		if rng.IntN(4) == 0 {
			t.Size = uint64(200<<10 + rng.IntN(1<<20))
		}
		if i > 0 && rng.IntN(2) == 0 {
			t.Deps = []int{rng.IntN(i)}
		}
		g.Tasks = append(g.Tasks, t)
	}
	return g
}

// leaves makes the driver leave at the given time, even if work remains. With afterConfirm it first
// waits for an answer, as a real one does.
func (j *Job) leaves(at time.Duration) {
	j.w.At(at, func() {
		if j.over || j.sent || !j.owner.up {
			return
		}
		if j.afterConfirm != nil {
			none := model.NewTaskID(j.ID, j.proc, math.MaxUint32)
			j.owner.step(&msg.Cancel{Request: confirmRequest, Proc: j.proc, Task: none})
			return
		}
		j.leave()
		if !j.detached {
			j.w.after(goneAfter, j.stays)
		}
	})
}

func (j *Job) leave() {
	j.gone = true
	delete(j.owner.attached, j.proc)
	j.owner.step(&msg.ProcGone{Proc: j.proc})
}

// confirmed lets the driver of a detached job leave, unless it has ended the job meanwhile.
func (j *Job) confirmed() {
	if !j.over && !j.sent {
		j.leave()
		j.afterConfirm()
	}
}

// stays checks invariant 6 for a job that ended with its driver: no peer still has it.
func (j *Job) stays() {
	w := j.w
	if w.faulty && w.now-w.lastFault < 2*w.cfg.Detect {
		w.after(goneAfter, j.stays)
		return
	}
	for _, p := range w.peers {
		if !p.answers() || p != j.owner && !w.linked(p, j.owner) {
			continue
		}
		for _, v := range p.core.Jobs() {
			if v.ID == j.ID {
				w.Fail("invariant 6: the driver of job %d is gone since %s, and %s still has %+v",
					j.n, goneAfter, p.Name, v)
			}
		}
	}
}

// took notes that p has taken a job over. That breaks the rules unless the job is detached, a fault
// has happened, and no other owner has the same term.
func (w *World) took(p *Peer, e *msg.JobTook) {
	j := w.byJob[e.Job]
	if !j.detached || !w.faulty || e.Term == j.term {
		w.Fail("%s takes job %d over from %s in term %d", p.Name, j.n, e.From, e.Term)
	}
	if e.Term <= j.term { // it was frozen between its election and now
		return
	}
	j.term = e.Term
	w.trace.note(w.now, "%s takes job %d over", p.Name, j.n)
	w.lastFault = max(w.lastFault, w.now)
	w.Stats.Taken++
	j.owner, j.ownerInc, j.reader = p, p.inc, nil
}

// outlive starts reading the values of detached jobs at their current owners.
func (l *invariants) outlive() {
	for _, j := range l.w.jobs {
		if j.detached && j.gone && !j.over && j.reader == nil && l.w.now >= j.readAt && j.owner.answers() &&
			j.ownerInc == j.owner.inc {
			j.read()
		}
	}
}

// reader attaches to a detached job at its owner and checks the value of every call.
type reader struct {
	j    *Job
	p    *Peer
	proc model.ProcID

	// left maps each result that has not been read yet to the index of its call.
	left map[model.ObjectID]int
}

// read attaches a reader at the job's owner, and asks for the result of every call that the driver
// submitted.
func (j *Job) read() {
	p := j.owner
	r := &reader{j: j, p: p, proc: p.proc(), left: map[model.ObjectID]int{}}
	j.reader = r
	p.attached[r.proc] = r
	var ids []model.ObjectID
	for i := range j.nodes {
		if id := j.Object(i); j.nodes[i].sent {
			ids = append(ids, id)
			r.left[id] = i
		}
	}
	p.step(&msg.JobAttached{Job: j.ID, Driver: r.proc})
	p.step(&msg.Borrow{Proc: r.proc, Objects: ids})
	p.step(&msg.Want{Proc: r.proc, Objects: ids})
}

// notify checks one value. After the last one, the reader detaches and ends the job.
func (r *reader) notify(n *msg.Notify) {
	if n.Value.Kind == msg.Stored && !n.Wanted {
		return
	}
	r.p.value(n, r.proc, func(c content, failed bool) {
		i, ok := r.left[n.Object]
		if !ok || r.j.reader != r || r.j.over {
			return
		}
		if want := r.j.sums[i]; failed || c.sum != want {
			r.j.w.Fail("detached job %d: %s has %s for task %d (%s), want %x",
				r.j.n, r.p.Name, show(n.Value), i, show(n.Object), want)
		}
		r.j.nodes[i].done = true
		delete(r.left, n.Object)
		if len(r.left) > 0 {
			return
		}
		r.j.wasRead = true
		delete(r.p.attached, r.proc)
		r.p.step(&msg.ProcGone{Proc: r.proc})
		r.p.step(&msg.JobEnded{Job: r.j.ID, Reason: "its values have been read"})
	})
}

func (r *reader) stream(*msg.StreamState)  {}
func (r *reader) cancelled(*msg.Cancelled) {}
