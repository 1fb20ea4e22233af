package world

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched"
)

// chance is a class that waits and a peer that has room for it.
type chance struct {
	class string
	peer  *Peer
}

// waiting records since when a chance has existed, and the start counts of its class and peer at
// that time. If either count moves, the wait starts over.
type waiting struct {
	since         time.Duration
	class, onPeer int

	// seen is the moment of the latest sweep that found the chance. A sweep drops the records that
	// it did not renew.
	seen time.Duration
}

// demandsChecked bounds the classes of one owner that a sweep looks at, since each task may have its own.
const demandsChecked = 64

// chances calls f for each waiting class and each peer that has room for it. It skips classes that may be
// waiting for another class on purpose or for a transfer.
func (l *invariants) chances(f func(j *Job, class int, k chance)) {
	w := l.w
	for _, j := range w.jobs {
		if j.over || !j.owner.answers() || j.begun == 0 {
			continue
		}
		demands := j.owner.core.Demands()
		for _, d := range demands[:min(len(demands), demandsChecked)] {
			class := j.classNamed(d.Function)
			if class < 0 || d.Job != j.ID || d.Infeasible != "" || j.awaitsTransfer(class) {
				continue
			}
			if j.Program.Classes[class].Group > 0 { // Free CPUs outside its group are of no use to it.
				continue
			}
			for _, p := range w.peers {
				if o := &j.Program.Classes[class].Options; l.room(j, p, o) && !l.setAside(p, o) {
					f(j, class, chance{d.Function, p})
				}
			}
		}
	}
}

// isRecovering reports whether a fault is so recent that the peers may not have noticed it.
func (w *World) isRecovering() bool { return w.faulty && w.now-w.lastFault < 3*w.cfg.Detect }

// starving checks invariant 4: a waiting task that fits a live peer starts within Config.StarveAfter.
func (l *invariants) starving() {
	w := l.w
	if !w.isRecovering() {
		l.chances(func(_ *Job, _ int, k chance) { l.waits1(k) })
	}
	for k, x := range l.fits {
		if x.seen != w.now {
			delete(l.fits, k)
		}
	}
}

// awaitsTransfer reports whether an argument of an unfinished call of a class is on its way to a peer. Such
// a call takes a slot only when its arguments have arrived.
func (j *Job) awaitsTransfer(class int) bool {
	for _, p := range j.w.peers {
		for id := range p.flights {
			if id.Job() == j.ID && j.isArgumentOf(class, j.index(id)) {
				return true
			}
		}
	}
	return false
}

func (j *Job) isArgumentOf(class, producer int) bool {
	for i := range j.nodes {
		if t := &j.Program.Tasks[i]; t.Class == class && !j.nodes[i].done && slices.Contains(t.Deps, producer) {
			return true
		}
	}
	return false
}

// setAside reports whether p may be keeping its free resources for a larger waiting class, which
// does not fit there yet.
func (l *invariants) setAside(p *Peer, o *model.Options) bool {
	total, free := p.core.Capacity()
	mine := sched.Shape(o)
	for _, j := range l.w.jobs {
		if j.over || !j.owner.answers() || j.begun == 0 {
			continue
		}
		for _, d := range j.owner.core.Demands() {
			if class := j.classNamed(d.Function); class < 0 || !l.suits(p, &j.Program.Classes[class].Options) {
				continue
			}
			more, fits, ever := false, true, true
			for name, q := range d.Shape {
				more = more || q > mine[name]
				fits = fits && q <= free[name]
				ever = ever && q <= total[name]
			}
			if more && ever && !fits {
				return true
			}
		}
	}
	return false
}

// waits1 notes that a chance exists now. It fails the world if the chance has lasted too long, with
// no start of that class and none at that peer.
func (l *invariants) waits1(k chance) {
	now := l.w.now
	x := l.fits[k]
	class, onPeer := l.progress[k.class], l.progress[k.peer.Name]
	if x == nil || x.class != class || x.onPeer != onPeer {
		l.fits[k] = &waiting{since: now, class: class, onPeer: onPeer, seen: now}
		return
	}
	x.seen = now
	if now-x.since > l.w.cfg.StarveAfter+invariantEvery {
		l.w.Fail("invariant 4: a task of %s fits %s and has not begun for %s; waiting are: %s",
			k.class, k.peer.Name, now-x.since, l.demands())
	}
}

// demands describes the waiting tasks, for an error message.
func (l *invariants) demands() string {
	text := ""
	for _, j := range l.w.jobs {
		if !j.over && j.owner.answers() && j.begun > 0 {
			for _, d := range j.owner.core.Demands() {
				if class := j.classNamed(d.Function); class >= 0 {
					text += fmt.Sprintf("%d of %s wanting %v by %v; ",
						d.Count, d.Function, d.Shape, j.Program.Classes[class].Options.Strategy)
				}
			}
		}
	}
	return text
}

// room reports whether a peer could take a task at this moment.
func (l *invariants) room(j *Job, p *Peer, o *model.Options) bool {
	if !p.answers() || p.draining || p.m.Lie.any() || p != j.owner && !l.w.linked(p, j.owner) {
		return false
	}
	if p.m.Broken.Until > 0 { // its owner may be waiting out a pause
		return false
	}
	_, free := p.core.Capacity()
	for name, q := range sched.Shape(o) {
		if free[name] < q {
			return false
		}
	}
	return l.suits(p, o)
}

// suits reports whether a class's strategy allows a peer.
func (l *invariants) suits(p *Peer, o *model.Options) bool {
	switch s := &o.Strategy; s.Kind {
	case model.StrategyAffinity:
		if want := l.w.byName[s.Peer]; s.Peer != p.Name && (!s.Soft || want.up) {
			return false
		}
	case model.StrategyLabels:
		if ok, err := msg.Match(s.Selector, p.m.Labels); !ok || err != nil {
			return false
		}
	}
	return true
}

// classNamed undoes Job.function, or finds a class by Options.Name. It is -1 for a function of another job.
func (j *Job) classNamed(function string) int {
	if i := slices.IndexFunc(j.Program.Classes, func(c Class) bool { return c.Options.Name == function }); i >= 0 {
		return i
	}
	job, class, _ := strings.Cut(function, ".c")
	i, err := strconv.Atoi(class)
	if err != nil || job != "j"+strconv.Itoa(j.n) {
		return -1
	}
	return i
}

// rest checks invariants 3, 5 and 6 after all jobs have ended.
func (l *invariants) rest() {
	w := l.w
	for _, p := range w.peers {
		if !p.answers() {
			continue
		}
		if err := p.core.Check(); err != nil {
			w.Fail("%s at rest: %v", p.Name, err)
		}
		total, free := p.core.Capacity()
		for name, q := range total {
			if free[name] != q {
				w.Fail("invariant 3: at rest %s has %v of %v %s free", p.Name, free[name], q, name)
			}
		}
		if n := p.core.Counts(); n.Unfinished != 0 || n.Ready != 0 || n.Running != 0 {
			w.Fail("invariant 5: at rest %s has %+v", p.Name, n)
		}
		if jobs := p.core.Jobs(); len(jobs) > 0 {
			w.Fail("at rest %s still has job %+v", p.Name, jobs[0])
		}
		for id := range p.store {
			w.Fail("invariant 6: at rest %s has object %s", p.Name, show(id))
		}
		if len(p.workers) > 0 {
			w.Fail("at rest %s has %d workers", p.Name, len(p.workers))
		}
	}
	if !w.faulty {
		l.once()
	}
}

// once checks invariant 5: without faults, each task runs exactly once, plus once per planned failure.
func (l *invariants) once() {
	for _, j := range l.w.jobs {
		for i := range j.nodes {
			t := &j.Program.Tasks[i]
			if j.Void || j.gone || t.Child || t.Put || t.Same > 0 || j.shaky[i] || l.lies() ||
				j.Program.Classes[t.Class].Options.NumReturns == 0 {
				continue
			}
			if l.begun[j.id(i)] == 0 && l.repeatHasRun(j, i) {
				continue
			}
			if n, want := l.begun[j.id(i)], 1+max(t.CrashFirst, t.FailFirst); n != want {
				l.w.Fail("invariant 5: task %d of job %d ran %d times, want %d", i, j.n, n, want)
			}
		}
	}
}

// repeatHasRun reports whether a repeat of a memoized task has run. It may overtake the task, and give it its result.
func (l *invariants) repeatHasRun(j *Job, task int) bool {
	for i := range j.nodes {
		if j.Program.base(i) == task && l.begun[j.id(i)] > 0 {
			return true
		}
	}
	return false
}

// lies reports whether any peer of the world is dishonest.
func (l *invariants) lies() bool {
	for _, p := range l.w.peers {
		if p.m.Lie.any() {
			return true
		}
	}
	return false
}

// Runs is how many executions of a call have begun.
func (j *Job) Runs(i int) int { return j.w.invariants.begun[j.id(i)] }
