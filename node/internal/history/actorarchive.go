package history

import (
	"cmp"
	"errors"
	"io/fs"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// The archive gets a row of an actor or a placement group when that changes, and when it ends. So one
// that was alive when its peer was killed is there too, and ends with its job when that is loaded.

// writeRows writes the rows of open jobs, those of each job together.
func (p *Archiver) writeRows(rows *Rows) {
	byJob := map[string]*Rows{}
	of := func(job string) *Rows {
		if byJob[job] == nil {
			byJob[job] = &Rows{}
		}
		return byJob[job]
	}
	for i := range rows.Actors {
		own := of(rows.Actors[i].JobID)
		own.Actors = append(own.Actors, rows.Actors[i])
	}
	for i := range rows.Groups {
		own := of(rows.Groups[i].JobID)
		own.Groups = append(own.Groups, rows.Groups[i])
	}
	for job, own := range byJob {
		if id, err := model.ParseJobID(job); err == nil && p.jobs[id] != nil {
			p.catchUpAfter(p.archive.AddRows(id, own))
		}
	}
}

// recallActors gives the book the dead actors of a detached job that this peer has owned before. While the
// job runs here, no question about it reads the archive.
func (p *Archiver) recallActors(id model.JobID) {
	err := p.archive.ReadRows(id, func(r *ipc.ActorRow) {
		if r.State == msg.ActorDead {
			p.book.mu.Lock()
			defer p.book.mu.Unlock()
			p.book.recalled.add(*r)
		}
	}, func(*ipc.GroupRow) {})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.log.Warn("cannot read the earlier actors of a job", "job", id, "err", err)
	}
}

// fillRows reads a job's actors and placement groups into a book that is not shared yet. If the job may go
// on at another peer, those that had not ended are left out: its next owner reports them.
func (p *Archiver) fillRows(b *Book, id model.JobID) error {
	actors, groups := map[string]*ipc.ActorRow{}, map[string]*ipc.GroupRow{}
	err := p.archive.ReadRows(id, func(r *ipc.ActorRow) {
		actors[r.ActorID] = r
		if r.State == msg.ActorDead {
			delete(actors, r.ActorID)
			b.actors.add(*r)
		}
	}, func(r *ipc.GroupRow) {
		groups[r.GroupID] = r
		if r.State == msg.GroupRemoved {
			delete(groups, r.GroupID)
			b.groups.add(*r)
		}
	})
	job := p.book.Job(id)
	if err != nil || job == nil || MayGoOn(job) {
		return err
	}
	why := "its job has ended: " + cmp.Or(job.Reason, job.State)
	for _, r := range actors {
		r.State, r.DeathCause, r.Reason, r.Calls, r.Ended = msg.ActorDead, why, "", 0, job.Ended
		b.actors.add(*r)
	}
	for _, r := range groups {
		r.State, r.Scheduling, r.Reason = msg.GroupRemoved, msg.GroupRemoved, why
		for i := range r.Bundles {
			r.Bundles[i].PeerID = ""
		}
		b.groups.add(*r)
	}
	return nil
}
