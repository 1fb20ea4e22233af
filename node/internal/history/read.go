package history

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// Totals are the figures of a book as a whole.
type Totals struct {
	Ever     int         // attempts that it was given
	Dropped  int         // of those, the ones that it no longer keeps
	Missing  int         // attempts that the archive it was filled from did not have
	First    time.Time   // when the oldest attempt outside the reserve began; zero if there is none
	FailedBy [256]uint64 // failed attempts by model.Code
}

// Tallies calls f, if not nil, with every tally, and returns the totals of the same moment. The book
// is locked meanwhile. Some attempts are in two tallies, so choose them with [Tally.IsOf].
func (b *Book) Tallies(f func(*Tally)) Totals {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f != nil {
		for _, t := range b.tallies.all {
			f(t.whole())
		}
	}
	h := &b.attempts
	dropped := b.olderAttempts.dropped
	return Totals{Ever: h.ever, Dropped: dropped, Missing: b.missing, First: h.first(), FailedBy: b.failedBy}
}

// Attempts copies all attempts that are kept, oldest first.
func (b *Book) Attempts() []Attempt {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.attempts.appendTo(b.olderAttempts.all())
}

// AttemptsOf copies the attempts of one task, oldest first.
func (b *Book) AttemptsOf(task model.TaskID) (all []Attempt) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !task.IsZero() {
		b.eachAttempt(task.Job(), task, func(r *Attempt) { all = append(all, *r) })
	}
	return all
}

// eachAttempt calls f with the attempts of a task, or of the job if task is zero, oldest first. The book is locked.
func (b *Book) eachAttempt(job model.JobID, task model.TaskID, f func(*Attempt)) {
	older := b.olderAttempts.of(b.whose[job])
	for i := range older {
		if r := &older[i].value; task.IsZero() || r.Task == task {
			f(r)
		}
	}
	b.attempts.each(task, func(r *Attempt) {
		if r.Task.Job() == job {
			f(r)
		}
	})
}

// Progress is what a running task last reported, as "3/10" or "3". It is "" without a report.
func (b *Book) Progress(task model.TaskID) string {
	b.mu.Lock()
	n, ok := b.progress[task]
	b.mu.Unlock()
	switch {
	case !ok:
		return ""
	case n.Total <= 0:
		return fmt.Sprint(n.Done)
	}
	return fmt.Sprintf("%d/%d", n.Done, n.Total)
}

// Recent copies spans, waits and transfers, newest first. Each list stops at the first entry that
// ended before since, in Unix nanoseconds.
func (b *Book) Recent(since int64) ([]Span, []Wait, []Transfer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.spans.newest(func(v *Span) bool { return v.Note.End.UnixNano() >= since }),
		b.waits.newest(func(v *Wait) bool { return v.End >= since }),
		b.transfers.newest(func(v *Transfer) bool { return v.End >= since })
}

// EverEnded is how many attempts the book was told of.
func (b *Book) EverEnded() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.attempts.ever
}

// RanElsewhere adds to peers the others that ran attempts of a task, or of the job if task is zero.
func (b *Book) RanElsewhere(job model.JobID, task model.TaskID, peers map[string]bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.eachAttempt(job, task, func(r *Attempt) {
		if r.Peer != nil {
			peers[PeerID(*r.Peer)] = true
		}
	})
}
