package history

import (
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/access"
)

// belonging records whom a job belongs to, and what it has in the book.
type belonging struct {
	identity string
	// live says that the job is at this peer now.
	live bool
	// inRing counts its records in each ring, and dropped those that are not in the reserve either.
	inRing, dropped [kinds]int
	// hasShare says in which reserves it has records.
	hasShare [kinds]bool
}

// Belongs notes the identity of a job that starts here.
func (b *Book) Belongs(id model.JobID, identity string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.whose[id] == nil { // A job that comes back keeps its records.
		b.whose[id] = &belonging{}
	}
	b.whose[id].identity, b.whose[id].live = identity, true
	b.signalJobsChanged()
}

// Left notes that a job has ended here. Its identity is kept for later questions.
func (b *Book) Left(id model.JobID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if w := b.whose[id]; w != nil {
		w.live = false
	}
	b.signalJobsChanged()
	old, gone := b.over.add(id)
	if w := b.whose[old]; gone && w != nil && !w.live { // it may have come here again
		delete(b.whose, old)
	}
}

// Runs reports whether a job is at this peer now.
func (b *Book) Runs(id model.JobID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.whose[id]
	return w != nil && w.live
}

// IdentityOf returns the identity that a job belongs to, or "" if it is unknown.
func (b *Book) IdentityOf(id model.JobID) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if w := b.whose[id]; w != nil {
		return w.identity
	}
	return ""
}

// MayUse returns an error unless the caller may read, cancel or attach to the job.
func (b *Book) MayUse(w access.Caller, id model.JobID) error {
	identity := b.IdentityOf(id)
	if w.MayUse(identity) {
		return nil
	}
	return NotYours(id, identity)
}

// NotYours is the error for a job that belongs to another identity. It says how to get access.
func NotYours(id model.JobID, identity string) error {
	how := "give the command the key and a peer's address: --cluster-key FILE --address HOST:PORT"
	if identity == "" {
		identity = "a user that this peer no longer knows"
	} else {
		how = "let this machine join by a token from 'raygo cluster token --user " + access.UserOf(identity) +
			"', or " + how
	}
	return model.Fail(model.CodeNotYours,
		"job %s belongs to %s: only they and holders of the cluster's key may see its values and output, "+
			"cancel it and attach to it. To get access, %s", id, identity, how)
}

// JobEnded keeps the last state of a job.
func (b *Book) JobEnded(row ipc.JobRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.jobs.add(row)
}

// EndedElsewhere keeps the last state of another peer's job: in memory only, unless the job has been here.
func (b *Book) EndedElsewhere(row ipc.JobRow) {
	b.Settle(&row)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.elsewhere.add(row)
}

// JobsElsewhere lists what EndedElsewhere was given.
func (b *Book) JobsElsewhere() (rows []ipc.JobRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.elsewhere.each(func(r *ipc.JobRow) { rows = append(rows, *r) })
	return rows
}

// Returned forgets what was recorded of a detached job when it left this peer, since it is here again.
// It reports whether there was such a record. The history on disk then still needs the job's end.
func (b *Book) Returned(id model.JobID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	name := id.String()
	before := b.jobs.len
	b.jobs.remove(func(r ipc.JobRow) bool { return r.JobID == name && MayGoOn(&r) })
	return b.jobs.len < before
}

// SetProgram adds the CID of its program to a job that has ended.
func (b *Book) SetProgram(id model.JobID, cid string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	name := id.String()
	b.jobs.each(func(r *ipc.JobRow) {
		if r.JobID == name {
			r.CID = cid
		}
	})
}

// Job is the last state of a job that has ended here, nil if there is none.
func (b *Book) Job(id model.JobID) (row *ipc.JobRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	name := id.String()
	b.jobs.each(func(r *ipc.JobRow) {
		if r.JobID == name {
			own := *r
			row = &own
		}
	})
	return row
}

// Jobs lists the jobs that ended here, oldest first.
func (b *Book) Jobs() (rows []ipc.JobRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.jobs.each(func(r *ipc.JobRow) { rows = append(rows, *r) })
	return rows
}
