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
	// briefPause is that of an unread stream.
	briefPause = 20 * time.Millisecond
	// Beyond its first limits, a generator offers its CPU for offerPause after each timeSlice. The peer decides who
	// gets it.
	timeSlice  = 100 * time.Millisecond
	offerPause = time.Millisecond
)

// itemWindow says how far a generator may be ahead of its consumer. The zero value has the limits of its options.
type itemWindow struct {
	// doublings counts the pauses since the consumer last took an item.
	doublings int
	resumedAt time.Time
	hasWarned bool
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

// mustOffer reports whether the generator's time slice is over. An actor lends no CPU, and a GPU should not stand idle.
func (w *itemWindow) mustOffer(o *shared.Options) bool {
	return w.doublings > 0 && o.Method == nil && o.GPU == 0 && time.Since(w.resumedAt) >= timeSlice
}

// pause returns how long a generator waits, and doubles its limits if it has reached them.
func (w *itemWindow) pause(o *shared.Options, items int, bytes int64, isRead bool) time.Duration {
	if w.allows(o, items, bytes) {
		return offerPause
	}
	w.doublings++
	if isRead {
		return readPause
	}
	return briefPause
}

// askForFirst tells the job's owner, once, that the first item is awaited.
func (st *streamCore) askForFirst() {
	if st.mayBeQueued.CompareAndSwap(true, false) {
		first := []shared.ObjectID{st.task.Object(0)}
		_ = st.s.out.soon(ipc.AppendIDs(ipc.AppendIDs(nil, ipc.TypeBorrow, first), ipc.TypeRelease, first))
	}
}

// askForFirstItems sees to it that as many streams are under way as the wait lacks ready members.
func (set *waitSet) askForFirstItems(lacking int) {
	if !set.hasStreams {
		return
	}
	var queued []*streamCore
	set.s.mu.Lock()
	underWay, ofTasks := 0, 0
	for _, m := range set.links {
		switch {
		case m.st == nil || m.gone || m.st.readyLocked():
		case m.st.mayBeQueued.Load():
			queued = append(queued, m.st)
		default:
			underWay++
			if !m.st.ofMethod.Load() {
				ofTasks++
			}
		}
	}
	lacking = max(lacking-underWay, 0)
	// Other streams may have the CPUs, and any of these may be unable to start.
	if len(queued) > lacking && set.s.liveStreams() > len(queued)+ofTasks {
		lacking = len(queued)
	}
	set.s.mu.Unlock()
	for _, st := range queued[:min(lacking, len(queued))] {
		st.askForFirst()
	}
}

// liveStreams counts the unfinished streams of tasks. s.mu is held.
func (s *attachment) liveStreams() (n int) {
	for _, st := range s.streams {
		if !st.ended && !st.ofMethod.Load() {
			n++
		}
	}
	return n
}
