package raygo

import (
	"sync"

	"github.com/raygo/raygo/internal/ipc"
)

// recentPuts has the last medium values that this process has put. Only these keep their bytes here, which spares a
// Get that follows soon a round trip. The peer has them all, and a second copy of each would double their memory.
var recentPuts putRing

type putRing struct {
	mu      sync.Mutex
	entries [32]*entry
	next    int
}

// add notes a medium put, and drops the bytes of the oldest.
func (r *putRing) add(e *entry) {
	r.mu.Lock()
	oldest := r.entries[r.next]
	r.entries[r.next] = e
	r.next = (r.next + 1) % len(r.entries)
	r.mu.Unlock()
	if oldest == nil {
		return
	}
	if o := oldest.out.Load(); o != nil && o.kind == ipc.ValueInline {
		oldest.out.CompareAndSwap(o, &outcome{kind: ipc.ValueElsewhere, format: o.format, size: o.size})
	}
}
