package replica

// Salvage closes the log without telling anybody, and leaves the host with the state that all its entries lead
// to. A follower cannot know which of its last entries are committed, so a new log that begins from this copy
// needs them all.
func (l *Log) Salvage() {
	l.guarded(func() {
		if l.store.base != nil {
			l.applied = l.store.last()
			l.replay()
		}
		l.err = ErrDismissed
	})
}
