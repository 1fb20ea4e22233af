package raygo

import (
	"fmt"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// A worker gives a hint once it has spent hintCopyTime on copying the same arguments again, in at least hintCopies
// tasks of one function, and less time on running those tasks.
const (
	hintCopies   = 3
	hintCopyTime = 50 * time.Millisecond
	// maxWatched bounds the objects that a copyWatch remembers. It forgets them all at the bound.
	maxWatched = 256
)

// copyWatch notices tasks that cost less than the copies of their shared arguments.
type copyWatch struct {
	mu     sync.Mutex
	copied map[model.ObjectID]bool
	costs  map[*function]*copyCosts
}

// copyCosts adds up the tasks of a function that had an argument copied again.
type copyCosts struct {
	tasks            int
	copying, running time.Duration
}

// recopied is how long a task's repeated copies took, and the largest of them.
type recopied struct {
	took  time.Duration
	codec *codec
	size  uint64
}

// noteCopy records the copy of a stored argument, which began at start and has just ended.
func (r *running) noteCopy(id model.ObjectID, c *codec, size uint64, start time.Time) {
	cw := &r.w.copies
	cw.mu.Lock()
	defer cw.mu.Unlock()
	if cw.copied[id] && !c.isShared {
		r.recopied.took += time.Since(start)
		if size > r.recopied.size {
			r.recopied.codec, r.recopied.size = c, size
		}
		return
	}
	if cw.copied == nil || len(cw.copied) == maxWatched {
		cw.copied = map[model.ObjectID]bool{}
	}
	cw.copied[id] = true
}

// ended takes a task that has had repeated copies.
func (cw *copyWatch) ended(r *running) {
	cw.mu.Lock()
	defer cw.mu.Unlock()
	f := r.class.f
	if cw.costs == nil {
		cw.costs = map[*function]*copyCosts{}
	}
	if cw.costs[f] == nil {
		cw.costs[f] = new(copyCosts)
	}
	costs := cw.costs[f]
	costs.tasks++
	costs.copying += r.recopied.took
	costs.running += time.Since(r.start)
	if costs.tasks < hintCopies || costs.copying < max(hintCopyTime, costs.running) {
		return
	}
	c := r.recopied.codec
	remedy := fmt.Sprintf("raygo.Shared[%s], and pass raygo.AsShared(ref)", c.typ)
	if c.raw > 0 && r.actor == nil {
		remedy = fmt.Sprintf("raygo.View[%s], and pass raygo.AsView(ref)", c.typ.Elem())
	}
	r.w.s.hints.mu.Lock()
	defer r.w.s.hints.mu.Unlock()
	r.w.s.hints.tell("copies of "+f.name, "each call of %s copies the same %s of %d KiB, which takes longer than "+
		"the call itself: declare the parameter as %s", shortFunction(f.name), c.typ, r.recopied.size>>10, remedy)
}
