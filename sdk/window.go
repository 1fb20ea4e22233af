package raygo

import (
	"context"
	"slices"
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

// A Wait for several streams asks for them one at a time, since each may need a worker of its own. Python's
// _objects/_pace.py has the same rule.
const (
	// askPause is the time between two requests, for each stream that was asked for and has not ended.
	askPause = 250 * time.Millisecond
	// unansweredFactor multiplies it while the last of those has no item.
	unansweredFactor = 10
)

// askPace spaces a process's requests for first items. It is guarded by attachment.mu.
type askPace struct {
	asked      []*streamCore
	lastAt     time.Time
	isAnswered bool
}

// admits reports whether a stream may be asked for now, and counts it if so.
func (p *askPace) admits(st *streamCore) bool {
	p.asked = slices.DeleteFunc(p.asked, func(old *streamCore) bool {
		return old.ended || old.s.streams[old.task] != old
	})
	pause := askPause * time.Duration(len(p.asked))
	if len(p.asked) > 0 && p.asked[len(p.asked)-1].produced == 0 {
		pause *= unansweredFactor
	} else if !p.isAnswered { // Its start may have used up the pause, which is its time to end.
		p.lastAt, p.isAnswered = time.Now(), true
	}
	if time.Since(p.lastAt) < pause {
		return false
	}
	p.asked, p.lastAt, p.isAnswered = append(p.asked, st), time.Now(), false
	return true
}

// awaitMembers blocks until the set's waiter is done. Meanwhile it asks for the queued streams that the wait needs.
func (sc *scope) awaitMembers(ctx context.Context, set *waitSet) error {
	if set.hasStreams && set.askForNext() {
		done := make(chan struct{})
		defer func() { done <- struct{}{} }() // The caller changes the set only after the goroutine has left it.
		go func() {
			for {
				select {
				case <-done:
					return
				case <-time.After(askPause / 2):
					set.askForNext()
				}
			}
		}()
	}
	return sc.wait(ctx, ipc.BlockWait, &set.w, pollGrace)
}

// askForNext asks for one queued stream if that is due, and reports whether the wait may need more.
func (set *waitSet) askForNext() bool {
	set.s.mu.Lock()
	st, isLast := set.neededStream(), set.w.left == 1
	isDue := st != nil && (isLast || set.s.pace.admits(st))
	set.s.mu.Unlock()
	if isDue {
		st.askForFirst()
	}
	return st != nil && !isLast
}

// neededStream is the first queued stream, or nil if enough are under way. s.mu is held.
func (set *waitSet) neededStream() (first *streamCore) {
	lacking := set.w.left
	for i := 0; i < len(set.links) && lacking > 0; i++ {
		switch m := &set.links[i]; {
		case m.st == nil || m.gone || m.st.readyLocked():
		case !m.st.mayBeQueued.Load():
			lacking--
		case first == nil:
			first = m.st
		}
	}
	if lacking <= 0 {
		return nil
	}
	return first
}
