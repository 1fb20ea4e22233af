package nowait

import (
	"sync/atomic"
	"time"
)

// within is the longest that the runtime's monitor thread may sleep while raw calls are made.
const within = 20 * time.Millisecond

// few is how many ordinary calls are made within that time before raw calls begin. For occasional
// messages the timer is not worth it: it wakes the process twice more.
const few = 12

// looksSoon decides whether a system call may be a raw one. It is global because a process has one
// runtime.
var looksSoon = monitor{inUse: make(chan struct{}, 1)}

// InUse returns a channel that signals every 20 ms while sockets are busy. One goroutine can watch
// it without waking an idle process.
func InUse() <-chan struct{} { return looksSoon.inUse }

// monitor keeps the runtime's monitor thread from sleeping for long. That thread sleeps at most
// until the next timer, so monitor keeps a short timer armed while sockets are busy. Without the
// timer, calls go through the scheduler as usual, so an idle process is never woken.
type monitor struct {
	armed atomic.Bool // there is a timer
	used  atomic.Bool // there was a call since the timer was set

	// inUse is the channel of [InUse]. It holds at most one signal.
	inUse chan struct{}

	// since is when the current period of counting began, in Unix nanoseconds.
	since atomic.Int64

	// told counts the ordinary calls of that period: those that Go's scheduler was told of.
	told atomic.Int32
}

// seldom counts an ordinary call and reports whether there have been only a few lately.
func (m *monitor) seldom() bool {
	if now := time.Now().UnixNano(); now-m.since.Load() > int64(within) {
		m.since.Store(now)
		m.told.Store(0)
	}
	return m.told.Add(1) <= few
}

// quiet reports whether a call may bypass the scheduler.
func (m *monitor) quiet() bool {
	m.used.Store(true) // before armed is read: due reads them the other way round
	if m.armed.Load() {
		return true
	}
	if m.seldom() {
		return false
	}
	if m.armed.CompareAndSwap(false, true) {
		time.AfterFunc(within, m.due)
	}
	return false
}

// due runs when the timer fires, and rearms it if there were calls.
func (m *monitor) due() {
	m.armed.Store(false)
	if used := m.used.Swap(false); !used {
		return
	}
	if m.armed.CompareAndSwap(false, true) {
		time.AfterFunc(within, m.due)
		select {
		case m.inUse <- struct{}{}:
		default:
		}
	}
}
