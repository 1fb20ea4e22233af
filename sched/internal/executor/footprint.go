package executor

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// After a kill for memory, the measured size of the function counts as its request, so that fewer of its
// calls run at once. That size is a guess about other calls than the killed one, so it is reviewed: after a
// few calls have ended, and whenever it has held calls back for a while. A review halves it, but not below
// what the calls were measured to use. Kills that follow each other make reviews rarer.
const (
	// sizeWait and sizeEnds are the time and the number of ended calls between reviews after one kill.
	// Each further kill doubles both, at most maxDoublings times.
	sizeWait     = time.Second
	sizeEnds     = 2
	maxDoublings = 6

	// maxFootprints bounds the functions of one job whose size is kept. At the bound all are learnt anew.
	maxFootprints = 256
	// keptVictims is how many killed tasks of a function are remembered. The oldest is dropped first.
	keptVictims = 32

	whyFootprint = "memory (a call of the function ran out of memory, so its measured size counts as its request)"
)

// footprint is what a peer has learnt from the kills for memory of one function's calls.
type footprint struct {
	// size is what one call is taken to need, or 0 once that is too little to matter. room is how much the
	// running tasks could have together at the last kill.
	size, room int64

	// victims are the tasks that were killed, and killedAt is the time of the last kill that counted.
	// doublings counts the kills that soon followed another.
	victims   []model.TaskID
	killedAt  time.Time
	doublings int

	// ends counts the calls that have ended since the last review, and peak is the most that one of them used.
	ends int
	peak int64

	// growth is how long a call may take to reach size. A review any sooner would see only calls that
	// have yet to grow.
	growth time.Duration

	// heldSince is when a call was first held back since the last review. It is zero if none was.
	heldSince time.Time
}

// footprint returns that of the class's function, or nil if its calls are not limited.
func (cl *Class) footprint() *footprint {
	if f := cl.job.footprints[cl.family]; f != nil && f.size > 0 {
		return f
	}
	return nil
}

// WatchesMemory reports whether a running task has a footprint, so that [msg.MemoryUsed] is of use.
func (x *Executor) WatchesMemory() bool {
	return x.count(func(w *worker) bool { return w.executes() && w.queue[0].class.footprint() != nil }) > 0
}

// noteMemory takes a measurement of the workers.
func (x *Executor) noteMemory(used map[msg.WorkerID]int64) {
	for _, w := range x.order {
		if !w.executes() {
			continue
		}
		a := w.queue[0]
		a.peak = max(a.peak, used[w.id])
		if f := a.class.footprint(); f != nil && used[w.id] >= f.size-f.size/alikeShare {
			f.growth = max(f.growth, 2*a.age())
		}
	}
}

// age is how long the attempt has run.
func (a *attempt) age() time.Duration {
	if a.started == 0 {
		return 0
	}
	return time.Duration(a.class.x.step.Now.UnixNano() - a.started)
}

// learnFootprint learns from the kill of a worker, which was one of those running.
func (w *worker) learnFootprint(running []*worker, e *msg.KillForMemory) {
	a, used := w.queue[0], e.Used[w.id]
	cl, room := a.class, -e.Over
	var largestOther int64
	for _, o := range running {
		room += e.Used[o.id]
		if o != w && o.job == cl.job && o.queue[0].class.family == cl.family {
			largestOther = max(largestOther, e.Used[o.id])
		}
	}
	size := max(used, largestOther)
	f := cl.job.footprints[cl.family]
	switch {
	case size <= max(cl.opts.Memory, alikeBytes) || cl.isActor():
		return
	case used >= room: // It would not have fitted alone either, so running fewer calls is no remedy.
		if f != nil {
			f.doublings, f.growth = 0, 0
		}
		return
	case f == nil:
		f = cl.newFootprint(size)
	case slices.Contains(f.victims, a.Task) && largestOther < used/2: // An outlier's retry is no news.
		return
	}
	f.noteKill(a)
	// Another program may have filled the machine for just a moment.
	f.size, f.room = max(f.size, size), max(room, int64(cl.x.led.total[memory])/2)
}

func (cl *Class) newFootprint(size int64) *footprint {
	j := cl.job
	if len(j.footprints) == maxFootprints {
		cl.x.step.Reached[msg.BoundFootprints]++
		clear(j.footprints)
	}
	if j.footprints == nil {
		j.footprints = map[string]*footprint{}
	}
	j.footprints[cl.family] = &footprint{}
	cl.x.step.Warn(j.id, "%s has used %s in one call, so this peer runs fewer of its calls at once while they "+
		"are that large; request that memory for the function to avoid such kills", cl.function, model.SizeText(size))
	return j.footprints[cl.family]
}

// noteKill puts off the next review. If the last kill was only a few reviews or one call ago, it was no accident.
func (f *footprint) noteKill(a *attempt) {
	now := a.class.x.step.Now
	if recently := 8*(sizeWait<<f.doublings) + 2*a.age(); now.Sub(f.killedAt) < recently {
		f.doublings, f.growth = min(f.doublings+1, maxDoublings), max(f.growth, 2*a.age())
	} else {
		f.doublings, f.growth = 0, 0
	}
	f.victims = append(f.victims[max(0, len(f.victims)+1-keptVictims):], a.Task)
	f.killedAt, f.ends, f.peak, f.heldSince = now, 0, 0, time.Time{}
}

// noteFootprint counts a call that has ended without a kill.
func (a *attempt) noteFootprint() {
	if f := a.class.footprint(); f != nil {
		f.ends, f.peak = f.ends+1, max(f.peak, a.peak)
		if f.ends >= sizeEnds<<f.doublings {
			a.class.x.review(f)
		}
	}
}

// review lowers a footprint as far as its calls allow, by at most a half.
func (x *Executor) review(f *footprint) {
	peak := f.peak
	for _, w := range x.order {
		if w.executes() && w.queue[0].class.footprint() == f {
			peak = max(peak, w.queue[0].peak)
		}
	}
	if peak < f.size/2 {
		f.size, f.growth = f.size/2, 0
	} else {
		f.size = min(f.size, peak)
	}
	if f.size <= alikeBytes {
		f.size = 0
	}
	f.ends, f.peak, f.heldSince = 0, 0, time.Time{}
}

// reviewLater reviews a footprint that holds a call back, unless ended calls lead to a review first.
func (x *Executor) reviewLater(f *footprint) {
	if !f.heldSince.IsZero() {
		return
	}
	since := x.step.Now
	f.heldSince = since
	isHeld := func() bool { return f.heldSince.Equal(since) }
	var due func()
	due = func() {
		if x.step.Now.Sub(since) < max(sizeWait<<f.doublings, f.growth) {
			x.step.AfterIf(sizeWait, isHeld, due)
		} else {
			x.review(f)
		}
	}
	x.step.AfterIf(sizeWait, isHeld, due)
}

// exceedsMemory reports whether one more call of a function with a footprint would not fit beside the
// others. One may always run, and blocked ones may be waiting for it.
func (cl *Class) exceedsMemory(hasSlot bool) bool {
	f := cl.footprint()
	if f == nil {
		return false
	}
	var measured, requested int64
	if !hasSlot {
		measured = f.size * int64(len(cl.offers))
	}
	for _, w := range cl.x.order {
		a := w.holder()
		if a == nil || w.state == blocked {
			continue
		}
		if other := a.class.footprint(); other != nil {
			measured += other.size
		} else {
			requested += a.class.opts.Memory
		}
	}
	if measured == 0 || measured+requested+f.size <= f.room {
		return false
	}
	cl.x.reviewLater(f)
	return true
}
