package inspect

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/output"
	"github.com/raygo/raygo/sched"
)

// answerLogs sends what a task, an actor or a job has written; with Follow it goes on
// until that has ended. With Page it sends one page.
func (in *Inspector) answerLogs(ctx context.Context, a *Asker, q *ipc.Query) (*ipc.LogChunk, error) {
	job, task, err := in.whoseLog(q.ID)
	if err != nil {
		return nil, err
	}
	if err := in.mayUse(a, job); err != nil {
		return nil, err
	}
	log, running := in.logSource(job, task)
	paged, until := q.Page != "", time.Now().Add(pageWait)
	if paged {
		if err := log.Resume(q.Page); err != nil {
			return nil, err
		}
	}
	for {
		live := q.Follow && running() && !a.Gone()
		chunk, full, err := in.readChunk(log)
		if err != nil {
			return nil, err
		}
		if !paged && (full || live) {
			a.logs(chunk)
		}
		if live && !full {
			if !beat.Sleep(ctx, followEvery) {
				return nil, model.Fail(model.CodePeerDied, "the peer is stopping")
			}
		}
		switch {
		case !full && !live:
			chunk.Ran = in.ranElsewhere(job, task)
		case paged && (len(chunk.Lines) > 0 || time.Now().After(until)):
			chunk.More = true
		default:
			continue
		}
		if paged {
			chunk.Next = log.Position()
		}
		return chunk, nil
	}
}

// readChunk reads what has been written so far, or stops when the chunk is full.
func (in *Inspector) readChunk(log *output.Reader) (chunk *ipc.LogChunk, full bool, err error) {
	chunk = &ipc.LogChunk{}
	for size := 0; size < logAnswer; {
		b, err := log.Next()
		if err != nil || len(b) == 0 {
			return chunk, false, err
		}
		size += len(b)
		log.AddTo(chunk, b, in.id)
	}
	return chunk, true, nil
}

// pageWait is how long a page of a followed log waits for its first line. It is well below followWait.
const pageWait = time.Minute

// logAnswer is the size at which a part of a log is sent. A single read may make it larger.
const logAnswer = 256 << 10

// logs sends a chunk of output as a part of the answer, unless it is empty.
func (a *Asker) logs(c *ipc.LogChunk) {
	if len(c.Lines) > 0 {
		a.Part(ipc.Marshal(c))
	}
}

// whoseLog resolves an ID to a job or a task. It also searches the output files, because the book
// does not list ended jobs of other owners.
func (in *Inspector) whoseLog(id string) (model.JobID, model.TaskID, error) {
	job, _, err := in.FindJob(id)
	if err != nil {
		job, err = resolveJob(id, in.cfg.Output.Jobs())
	}
	if err == nil {
		return job, model.TaskID{}, nil
	}
	task, err := in.FindTask(id)
	if err != nil {
		return model.JobID{}, model.TaskID{}, model.Fail(model.CodeRefused, "there is no task or job %s here", id)
	}
	return task.Job(), task, nil
}

// logSource returns a reader of a task's output, or the job's if task is zero. running reports
// whether more may come.
func (in *Inspector) logSource(job model.JobID, task model.TaskID) (log *output.Reader, running func() bool) {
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
func (in *Inspector) ranElsewhere(job model.JobID, task model.TaskID) []string {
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
