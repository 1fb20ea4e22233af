package history

import (
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// kind names a ring of the book that jobs share.
type kind int

const (
	kindAttempts kind = iota
	kindSpans
	kindWaits
	kindTransfers
	kindReplays
	kindWorkers
	kindActors
	kindRecalled
	kindGroups
	kinds
)

// A reserve is a tenth of its ring. That of a small ring has minReserve values, so that many jobs can share it.
const (
	reserveShare = 10
	minReserve   = 100
)

// records is a ring that jobs share, with its reserve.
type records[T any] struct {
	latest ring[T]
	older  reserve[T]
	jobOf  func(*T) *belonging
}

func newRecords[T any](b *Book, k kind, limit int, jobOf func(*T) model.JobID) records[T] {
	return records[T]{
		latest: ring[T]{limit: limit}, older: reserve[T]{kind: k, limit: max(limit/reserveShare, minReserve)},
		jobOf: func(v *T) *belonging { return b.whose[jobOf(v)] },
	}
}

// jobNamed parses the job of a row that this peer has made.
func jobNamed(text string) model.JobID {
	id, _ := model.ParseJobID(text)
	return id
}

func (r *records[T]) add(v T) {
	if r.latest.isFull() {
		r.retire()
	}
	r.latest.add(v)
	r.older.entered(r.jobOf(r.latest.at(r.latest.len - 1)))
}

// retire takes the oldest value out of the ring.
func (r *records[T]) retire() {
	oldest := r.latest.at(0)
	r.older.offer(oldest, r.jobOf(oldest))
	r.latest.dropOldest()
}

// each calls f with all values. Those of one job come oldest first.
func (r *records[T]) each(f func(*T)) {
	r.older.each(f)
	r.latest.each(f)
}

// all copies the values, oldest first.
func (r *records[T]) all() []T { return append(r.older.all(), r.latest.last(r.latest.len)...) }

// newest copies values from the newest on, as long as they are recent.
func (r *records[T]) newest(recent func(*T) bool) []T {
	values := r.latest.newest(recent)
	if len(values) < r.latest.len {
		return values
	}
	older := r.older.all()
	for i := range slices.Backward(older) {
		if recent(&older[i]) {
			values = append(values, older[i])
		}
	}
	return values
}

// Dropped counts the records that a book no longer has.
type Dropped struct{ Attempts, Spans, Waits, Transfers, Replays, Workers, Actors, Groups int }

// Dropped counts what a job has lost, or all jobs if id is zero.
func (b *Book) Dropped(id model.JobID) Dropped {
	b.mu.Lock()
	defer b.mu.Unlock()
	return Dropped{
		Attempts: b.olderAttempts.droppedOf(b, id), Spans: b.spans.older.droppedOf(b, id),
		Waits: b.waits.older.droppedOf(b, id), Transfers: b.transfers.older.droppedOf(b, id),
		Replays: b.replays.older.droppedOf(b, id), Workers: b.workers.older.droppedOf(b, id),
		Actors: b.actors.older.droppedOf(b, id) + b.recalled.older.droppedOf(b, id),
		Groups: b.groups.older.droppedOf(b, id),
	}
}

// DroppedSince is like Dropped for what Recent returns. It leaves out each kind whose ring reaches back before since.
func (b *Book) DroppedSince(id model.JobID, since int64) ipc.Dropped {
	all := b.Dropped(id)
	b.mu.Lock()
	defer b.mu.Unlock()
	var d ipc.Dropped
	if all.Spans > 0 && b.spans.latest.at(0).Note.End.UnixNano() >= since {
		d.Spans = all.Spans
	}
	if all.Waits > 0 && b.waits.latest.at(0).End >= since {
		d.Waits = all.Waits
	}
	if all.Transfers > 0 && b.transfers.latest.at(0).End >= since {
		d.Transfers = all.Transfers
	}
	return d
}

func (r *reserve[T]) droppedOf(b *Book, id model.JobID) int {
	if id.IsZero() {
		return r.dropped
	}
	if job := b.whose[id]; job != nil {
		return job.dropped[r.kind]
	}
	return 0
}
