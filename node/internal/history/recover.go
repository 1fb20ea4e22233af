package history

import (
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// A peer may be killed while jobs run. So the archive also holds their unfinished tasks as of a
// second ago, and the next start closes those jobs.

// maxCounts bounds the pairs of function and peer that the archive counts for one job. The smallest
// beyond it are counted as other functions.
const maxCounts = 1_000

// maxCountedFailures bounds the groups of failures in those counts. A job with few functions keeps all, and so its
// first failure.
const maxCountedFailures = 4 * maxCounts

// Why a job is no longer at its peer, if the peer has gone.
const (
	PeerStopped = "the peer stopped"
	peerKilled  = "its peer ended before it did: the process was killed, or the machine stopped"
)

// MayGoOn reports whether a job that is no longer at this peer may still be at another. Release
// 0.1.0 recorded a detached job like any other that lost its peer.
func MayGoOn(r *ipc.JobRow) bool {
	lostItsPeer := r.Reason == PeerStopped || strings.HasPrefix(r.Reason, peerKilled+";")
	return r.State == ipc.JobUnknown || r.Reason == ipc.AllCopiesGone || r.Past && lostItsPeer
}

// cutReason is the Reason of a job whose end is missing from a damaged archive.
const cutReason = "its history on disk is truncated: its final state is unknown, and its counts are too low"

// mend gives an end to each archived job that has none, and marks those whose history is truncated.
func (p *Archiver) mend(files *Files) error {
	ran, rows := files.Ran(), files.Jobs()
	for _, id := range files.Cut() {
		if !slices.ContainsFunc(rows, func(r ipc.JobRow) bool { return r.JobID == id.String() }) {
			rows = append(rows, ipc.JobRow{ // It may have been a job that goes on from its log.
				JobID: id.String(), PeerID: p.self, Started: time.Now(), State: ipc.JobUnknown, Reason: cutReason,
			})
		}
	}
	for i := range rows {
		row := &rows[i]
		id, err := model.ParseJobID(row.JobID)
		if err != nil {
			continue
		}
		endless := row.Ended.IsZero()
		wasOpen := slices.Contains(ran.Open, row.JobID)
		cut := slices.Contains(files.Cut(), id)
		lostEnd := endless && !wasOpen && (cut || ran.Open != nil)
		if cut || lostEnd {
			row.Cut = true
			p.log.Warn("the history of a job is truncated; lists of its tasks are incomplete", "job", id)
		}
		switch {
		case lostEnd:
			row.State, row.Reason = ipc.JobUnknown, cutReason
			p.catchUpAfter(p.archive.Job(row))
			err = p.endInterrupted(id, row, &Running{})
		case endless:
			err = p.endInterrupted(id, row, &ran)
		case cut:
			counts, _ := files.Counts(id) // without them they are made from the attempts
			p.catchUpAfter(p.archive.Job(row, counts...))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// endInterrupted records as failed a job that was running when this peer died. Its end is the last sign of life in the
// archive. A detached job is recorded as unknown instead, since it may go on elsewhere.
func (p *Archiver) endInterrupted(id model.JobID, row *ipc.JobRow, ran *Running) error {
	left, detached := ran.Jobs[id.String()], row.State == ipc.JobDetached || row.Submitted
	if detached {
		left = Unfinished{}
	}
	if left.Tasks == nil {
		left.Tasks = map[string]int{}
	}
	end := row.Started
	if ran.Time.After(end) {
		end = ran.Time
	}
	ended := map[model.TaskID]bool{} // tasks that ended after the snapshot
	b := NewBook(1)
	maps.Copy(b.runs, ran.Peers)
	missing, err := p.fill(b, id, false, func(a *ArchivedAttempt) {
		if at := FromNanos(a.Ended); at.After(ran.Time) {
			if !a.Retried && !a.Rerun {
				ended[a.Task] = true
				left.Tasks[a.Class.Function]--
			}
			if at.After(end) {
				end = at
			}
		}
	})
	if errors.Is(err, fs.ErrNotExist) { // A power cut has left nothing of the job.
		p.catchUpAfter(p.archive.Job(row))
	} else if err != nil {
		return err
	}
	for _, a := range left.Begun {
		if ended[a.Task] {
			left.Tasks[a.Class.Function]++ // undo the decrement: Tasks never included it
		}
	}
	left.Begun = slices.DeleteFunc(left.Begun, func(a ArchivedAttempt) bool { return ended[a.Task] })
	for i := range left.Begun {
		a := &left.Begun[i]
		a.Ended, a.Failure = end.UnixNano(), &Failure{Code: model.CodeJobEnded, Message: peerKilled}
		b.enter(endedOf(a, id), &Class{Job: id})
	}
	for function, tasks := range left.Tasks {
		if tasks > 0 {
			t := b.tallies.of(tallyKey{Job: id, Function: function}, b.whose)
			t.Type = left.Types[function]
			t.Failed, t.stopped = t.Failed+tasks, t.stopped+tasks
		}
	}
	p.catchUpAfter(p.archive.Add(id, left.Begun, 0))
	row.Ended, row.Finished, row.Failed, row.Stopped = end, 0, 0, 0
	for _, t := range b.tallies.all {
		if t.isRest {
			continue
		}
		row.Finished, row.Failed, row.Stopped = row.Finished+t.Finished, row.Failed+t.Failed, row.Stopped+t.stopped
	}
	row.Tasks = row.Finished + row.Failed + missing
	switch {
	case detached:
		row.State, row.Reason = ipc.JobUnknown,
			"its owner was killed, or the machine stopped; the job may continue from its log"
	case row.State != ipc.JobUnknown:
		row.State, row.Reason = ipc.JobFailed, peerKilled
	}
	p.catchUpAfter(p.archive.Job(row, b.countsOf(id)...))
	return nil
}

// countsOf returns a job's tallies in the archive's form. The book is locked, or not shared.
func (b *Book) countsOf(id model.JobID) []Count {
	var own []*Tally
	for _, t := range b.tallies.all {
		if t.Job == id {
			own = append(own, t)
		}
	}
	if small := len(own) - maxCounts; small > 0 {
		slices.SortFunc(own, byAttempts)
		var others tallies
		for _, t := range own[:small] {
			others.at(t.renamed(id, t.others())).take(t)
		}
		own = append(own[small:], others.old...)
	}
	var all []Count
	for _, t := range own {
		row := t.Row(time.Time{})
		row.Failures = row.Failures[:min(len(row.Failures), maxCountedFailures/len(own))]
		all = append(all, Count{Peer: t.Peer, Run: b.runs[t.Peer], Row: row, Type: t.Type, OfTasks: true})
	}
	return all
}

// recall enters the archived counts of a job. This peer's own attempts get the name of an earlier
// run: see earlierRun. Those of other peers are left to them, since they can still list them.
func (b *Book) recall(id model.JobID, self string, counts []Count) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range counts {
		c := &counts[i]
		peer := c.Peer
		if peer == "" {
			peer = self + earlierRun
		} else {
			peer = *b.peerName(peer)
			if c.Run != 0 {
				b.runsAs(peer, c.Run)
			}
		}
		t := b.tallies.of(tallyKey{Job: id, Function: c.Row.FuncName, Peer: peer, Keeper: peer}, b.whose)
		t.take(tallyFrom(&c.Row))
		t.Type = c.Type
	}
}

func tallyFrom(r *ipc.FunctionRow) *Tally {
	t := &Tally{
		Finished: r.States[model.Finished.String()], Failed: r.States[model.Failed.String()], Retries: r.Retries,
		Reruns: r.Reruns, Dependents: r.Dependents, stopped: r.Stopped, Run: r.Run, Wait: r.Wait,
	}
	for i := range r.Failures {
		t.failures.Add(&r.Failures[i])
	}
	return t
}
