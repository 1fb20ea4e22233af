package workers

import (
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/jobs"
)

// ArchivesInUse implements jobs.Unpacker.
func (pool *Pool) ArchivesInUse(j *jobs.Job) (names []string) {
	for _, w := range pool.workers {
		if w.job == j {
			class := ipc.Class{Options: model.Options{Env: w.env}}
			names = append(names, class.Archives()...)
		}
	}
	return names
}

// DropUnpacked implements jobs.Unpacker.
func (pool *Pool) DropUnpacked(j *jobs.Job, archive string) {
	py := pool.pythonJobs[j]
	if py == nil {
		return
	}
	remove := py.DropUnpacked(archive)
	pool.Loop.Go(func() {
		if err := remove(); err != nil {
			pool.Logger.Warn("remove the files of an unused archive", "job", j.ID, "err", err)
		}
	})
}
