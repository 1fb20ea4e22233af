package inspect

import (
	"context"
	"maps"
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/output"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sdk/ipc"
)

// answerLogs sends what a task or a job has written; with Follow it goes on
// until that has ended.
func (in *Inspector) answerLogs(ctx context.Context, a *Asker, q *ipc.Query) (*ipc.LogChunk, error) {
	job, task, err := in.whoseLog(q.ID)
	if err != nil {
		return nil, err
	}
	if err := in.book.MayUse(a.Caller, job); err != nil {
		return nil, err
	}
	log, running := in.logSource(job, task)
	last := &ipc.LogChunk{} // held back, since it may be the final part
	size := 0
	for {
		more := q.Follow && running() && !a.Gone()
		for {
			b, err := log.Next()
			if err != nil {
				return nil, err
			}
			if len(b) == 0 {
				break
			}
			if size += len(b); size > logAnswer {
				a.logs(last)
				last, size = &ipc.LogChunk{}, len(b)
			}
			log.AddTo(last, b, in.id)
		}
		if !more {
			last.Ran = in.ranElsewhere(job, task)
			return last, nil
		}
		a.logs(last)
		last, size = &ipc.LogChunk{}, 0
		if !beat.Sleep(ctx, followEvery) {
			return nil, raygo.Fail(raygo.CodePeerDied, "the peer is stopping")
		}
	}
}

// logAnswer is the size at which a part of a log is sent. A single read may make it larger.
const logAnswer = 256 << 10

func (a *Asker) logs(c *ipc.LogChunk) {
	if len(c.Lines) > 0 {
		a.Part(ipc.Marshal(c))
	}
}

// whoseLog resolves an ID to a job or a task. It also searches the output files, because the book
// does not list ended jobs of other owners.
func (in *Inspector) whoseLog(id string) (raygo.JobID, raygo.TaskID, error) {
	job, _, err := in.FindJob(id)
	if err != nil {
		job, err = resolveJob(id, in.cfg.Output.Jobs())
	}
	if err == nil {
		return job, raygo.TaskID{}, nil
	}
	task, err := in.FindTask(id)
	if err != nil {
		return raygo.JobID{}, raygo.TaskID{}, raygo.Fail(raygo.CodeRefused, "there is no task or job %s here", id)
	}
	return task.Job(), task, nil
}

// logSource returns a reader of a task's output, or the job's if task is zero. running reports
// whether more may come.
func (in *Inspector) logSource(job raygo.JobID, task raygo.TaskID) (log *output.Reader, running func() bool) {
	if task.IsZero() {
		return in.cfg.Output.OfJob(job), func() bool { return in.runs(job) }
	}
	return in.cfg.Output.OfTask(task), func() bool {
		in.state.Lock()
		defer in.state.Unlock()
		_, ok := in.core.Task(task)
		return ok
	}
}

// ranElsewhere lists the other peers that ran attempts of a task, or of the job if task is zero.
func (in *Inspector) ranElsewhere(job raygo.JobID, task raygo.TaskID) []string {
	peers := map[string]bool{}
	in.state.Lock()
	in.core.Tasks(func(v *sched.TaskView) bool {
		if v.Peer != "" && v.Job == job && (task.IsZero() || v.ID == task) {
			peers[v.Peer] = true
		}
		return true
	})
	in.state.Unlock()
	in.book.RanElsewhere(job, task, peers)
	if in.isArchived(job) {
		past, err := in.openArchived(job)
		if err != nil {
			in.log.Warn("find out who has more output of a job", "job", job, "err", err)
		} else {
			past.book.RanElsewhere(job, task, peers)
		}
	}
	return slices.Sorted(maps.Keys(peers))
}
