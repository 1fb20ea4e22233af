package jobfiles

import (
	"context"
	"time"

	"github.com/raygo/raygo/internal/jobdir"
)

// A job runs on the lasting shelf if it can. It runs in a temporary directory if that shelf is on a slow disk, or
// closed to the job's user. Its folder is then copied to the lasting shelf, whole, when the job ends or the peer
// leaves.

// keep makes that copy, if the folder needs one. It reports whether the folder's files are in a lasting place.
func (s *Store) keep(ctx context.Context, f jobdir.Folder) bool {
	inDataDir := jobdir.Shelf{Dir: s.OwnDir}.Holds(&f)
	if s.LastingDir == "" || s.forCopies.Holds(&f) || inDataDir || isEmpty(&f.JobFolder) {
		return s.LastingDir != ""
	}
	select {
	case s.keeping <- struct{}{}:
	case <-ctx.Done(): // Another folder's copy may take hours.
		return false
	}
	defer func() { <-s.keeping }()
	if s.hasCopy(&f.JobFolder) {
		return true
	}
	err := s.pull(ctx, &f.JobFolder, &pull{whole: true})
	if err != nil {
		s.Logger.Warn("files of a job stay in a temporary directory", "job", f.Job, "dir", f.Held, "err", err)
	}
	return err == nil
}

// keep is Store.keep for a folder whose job is ending. A peer that stops waits for it.
func (o *Open) keep() {
	f := o.snapshot()
	f.Recount()
	if temporary := !o.store.keep(context.WithoutCancel(o.running), f); temporary != f.Temporary {
		o.update(func(f *jobdir.Folder) { f.Temporary = temporary })
	}
}

// keepBeforeEnd is for a private peer, which gets only seconds to stop once its program has ended. It has a job's
// folders copied, and reports whether that was done within a moment.
func (s *Store) keepBeforeEnd(job string) bool {
	moment := time.After(noteWait)
	for _, o := range s.allOpen() {
		if o.key.job.ID.String() != job {
			continue
		}
		o.keepOnce.Do(func() {
			s.Loop.Go(func() {
				defer close(o.kept)
				o.keep()
			})
		})
		select {
		case <-o.kept:
		case <-moment:
			return false
		}
	}
	return true
}
