package history

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// Releases up to 0.7.0 have archived attempts without Retried and Rerun, and counts of attempts instead of tasks.
// Both are worked out from the order of each task's attempts when such a job is read.

// repeatedTasks has the tasks of a job that had several attempts.
type repeatedTasks map[model.TaskID]*repeatedTask

type repeatedTask struct {
	last        uint32 // the number of its last attempt
	hasFinished bool   // in an attempt that has been marked
}

func (p *Archiver) repeatedTasks(id model.JobID) (repeatedTasks, error) {
	all := repeatedTasks{}
	_, err := p.archive.Read(id, func(a *ArchivedAttempt) {
		if a.Number > 0 {
			all[a.Task] = &repeatedTask{last: a.Number}
		}
	})
	return all, err
}

// mark sets Retried and Rerun. It must get the attempts in the order in which they ended.
func (all repeatedTasks) mark(a *ArchivedAttempt) {
	t := all[a.Task]
	if t == nil || a.Retried || a.Rerun {
		return
	}
	a.Retried = a.State == model.Failed && a.Number < t.last
	a.Rerun = t.hasFinished && a.Task != a.Class.Actor // Each start of an actor counts as a task.
	t.hasFinished = t.hasFinished || a.State == model.Finished
}

// areOfTasks reports whether a job has counts, and of the present kind.
func areOfTasks(counts []Count) bool { return len(counts) > 0 && counts[0].OfTasks }

// needsRecount reports whether counts are of attempts, and these were more than the tasks.
func needsRecount(counts []Count) bool {
	return !areOfTasks(counts) && slices.ContainsFunc(counts, func(c Count) bool { return c.Row.Retries > 0 })
}

// countTasks returns a job's archived counts as counts of tasks. filled is a book with the job's archived attempts.
// Attempts that the archive has lost go on counting as tasks.
func countTasks(counts []Count, filled *Book, id model.JobID) []Count {
	if !needsRecount(counts) {
		return counts
	}
	for i := range counts {
		c := &counts[i]
		c.Row.Retries, c.OfTasks = 0, true
		t := filled.tallies.all[tallyKey{Job: id, Function: c.Row.FuncName, Peer: PeerID(c.Peer)}]
		if t == nil || t.isGone {
			continue
		}
		t.isGone = true // A peer that has restarted has two counts.
		all := tallyFrom(&c.Row)
		c.Row.Retries = min(t.Retries, all.Failed)
		failedReruns := min(t.failedReruns, all.Failed-c.Row.Retries)
		finishedReruns := min(t.Reruns-t.failedReruns, all.Finished)
		all.Failed -= c.Row.Retries + failedReruns
		all.Finished -= finishedReruns
		c.Row.States, c.Row.Reruns, c.Row.Failures = all.States(), failedReruns+finishedReruns, t.failures.List()
	}
	return counts
}

// counts returns the counts of an archived job's tasks.
func (p *Archiver) counts(id model.JobID) ([]Count, error) {
	counts, err := p.archive.Counts(id)
	if err != nil || !needsRecount(counts) {
		return counts, err
	}
	b := NewBook(1)
	if _, err := p.fill(b, id, false, func(*ArchivedAttempt) {}); err != nil {
		return nil, err
	}
	return countTasks(counts, b, id), nil
}
