package raygo

import (
	"time"

	shared "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// The default limits of a generator double whenever it has paused in vain, because its consumer may be waiting for
// something that needs the generator to end. Python's _worker/_window.py has the same rule.
const (
	// mostItems and mostBytes end the doubling, so that an endless generator does not fill the disk.
	mostItems = 1 << 16
	mostBytes = 256 << 20
	// keeperFactor multiplies both for a generator that keeps resources while it pauses.
	keeperFactor = 4

	// readPause is the pause of a stream whose consumer has taken items.
	readPause = 2 * time.Second
	// briefPause is that of an unread stream. It lets other tasks have the CPU, but not generators, each of which would
	// need a worker.
	briefPause = 20 * time.Millisecond
	// turnPause lets generators have the CPU too, since the consumer may be one. It applies to an unread stream that
	// has been ahead for turnAfter, or by turnBytes.
	turnPause = 200 * time.Millisecond
	turnAfter = 2 * time.Second
	turnBytes = 64 << 20
	// restPause follows when a stream has been ahead for restAfter. Without it, unread streams would pass the CPUs
	// among themselves, and the one that is awaited would never start.
	restPause = 30 * time.Second
	restAfter = 3 * time.Second
)

// itemWindow says how far a generator may be ahead of its consumer. The zero value has the limits of its options.
type itemWindow struct {
	// doublings counts the pauses since the consumer last took an item.
	doublings  int
	firstPause time.Time
	hasWarned  bool
}

func hasDefaultBackpressure(o *shared.Options) bool {
	return o.BackpressureItems == shared.DefaultBackpressureItems &&
		o.BackpressureBytes == shared.DefaultBackpressureBytes
}

// keepsResources reports whether a paused generator has something that other calls may wait for.
func keepsResources(o *shared.Options) bool {
	return o.GPU > 0 || o.Memory > 0 || len(o.Custom) > 0 || o.MaxConcurrent > 0 || o.Method != nil
}

// isFinal reports whether only the consumer can let a generator with so many unread items and bytes go on.
func isFinal(o *shared.Options, items int, bytes int64) bool {
	if keepsResources(o) {
		items, bytes = items/keeperFactor, bytes/keeperFactor
	}
	return items >= mostItems || bytes >= mostBytes
}

// allows reports whether a generator with so many unread items and bytes may make another.
func (w *itemWindow) allows(o *shared.Options, items int, bytes int64) bool {
	if w.doublings > 0 && isFinal(o, items, bytes) {
		return false
	}
	return items == 0 || items < o.BackpressureItems<<w.doublings && bytes < o.BackpressureBytes<<w.doublings
}

// pause returns how a generator waits before its limits double, and for how long.
func (w *itemWindow) pause(o *shared.Options, isRead bool, bytes int64) (ipc.BlockKind, time.Duration) {
	if w.firstPause.IsZero() {
		w.firstPause = time.Now()
	}
	switch {
	case time.Since(w.firstPause) >= restAfter && !keepsResources(o):
		w.firstPause = time.Time{}
		return ipc.BlockGet, restPause
	case isRead:
		return ipc.BlockGet, readPause
	case time.Since(w.firstPause) >= turnAfter || bytes >= turnBytes:
		return ipc.BlockGet, turnPause
	}
	return ipc.BlockItem, briefPause
}
