package replica

import "time"

// Most entries of a busy job are about tasks that are over a moment later. If nobody waits for them, it is
// cheaper to leave them out and to send the state that they have led to.
const (
	// lazyDelay is how long a lazy log collects entries that nobody waits for.
	lazyDelay = 5 * time.Second
	// lazyBytes is the size up to which a batch is never replaced by the state.
	lazyBytes = 32 << 10
)

// SetLazy says whether the owner may put off and leave out entries. Host.Apply of every member must then take
// a snapshot in the place of a batch.
func (l *Log) SetLazy(lazy bool) {
	if l.lazy != lazy {
		l.lazy, l.batchAt = lazy, time.Time{}
	}
}

// TakesEntries reports whether the owner has to append its next entry to Batch. It need not once the batch of
// a lazy log has outgrown the last state that was sent.
func (l *Log) TakesEntries() bool {
	if l.lazy && len(l.Batch) > max(lazyBytes, l.stateBytes) {
		l.Batch, l.skipping = l.Batch[:0], true
	}
	return !l.skipping
}

// AfterCommit calls release once all entries so far are committed. Unlike Hold, it does not hurry the
// batch.
func (l *Log) AfterCommit(release func()) { l.held = append(l.held, release) }

// delay is how long entries that nobody waits for are collected.
func (l *Log) delay() time.Duration {
	if l.lazy {
		return lazyDelay
	}
	return batchDelay
}
