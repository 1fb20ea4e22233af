package inspect

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/sched"
)

// A job that ended before this peer started is in the archive. To answer a question about it, we
// load it into a separate book and ask a separate Inspector. So the same code serves live and
// archived jobs. The owner's archive covers all peers, so no other peer is asked.

// keptBook is how long a loaded job stays in memory for the next question.
const keptBook = time.Minute

// lookback caches the archived job that was loaded last.
type lookback struct {
	mu  sync.Mutex // guards all below; held while a book is filled
	job model.JobID
	// past is the Inspector that knows only job, or nil.
	past *Inspector
	// end drops past when it has not been used for keptBook.
	end *time.Timer
}

// askedOf returns the single job that a question is about, if an archive could answer it. Otherwise
// it returns zero.
func askedOf(q *ipc.Query) model.JobID {
	switch q.Op {
	case ipc.QueryTask, ipc.QueryExplain, ipc.QueryFunctions, ipc.QueryStream:
		if len(q.ID) >= 2*len(model.JobID{}) { // the beginning of a task's ID is its job's
			id, _ := model.ParseJobID(q.ID[:2*len(model.JobID{})]) // zero if it is malformed
			return id
		}
	case ipc.QueryTasks, ipc.QuerySummary, ipc.QueryTimeline, ipc.QueryActors, ipc.QueryGroups:
		for _, f := range q.Filters {
			if text, ok := strings.CutPrefix(f, "job_id="); ok && (q.Op != ipc.QuerySummary || q.ID != "objects") {
				id, _ := model.ParseJobID(text)
				return id
			}
		}
		if q.Op == ipc.QueryGroups { // the tasks and actors in a group may be of any job
			return groupAsked(q).Job()
		}
		return idAsked(q, "actor_id").Job()
	}
	return model.JobID{}
}

// onlyArchived reports whether this peer's archive has the whole answer to a question. The actors and
// groups of a detached job may live on under another owner.
func (in *Inspector) onlyArchived(q *ipc.Query) bool {
	r := in.book.Job(askedOf(q))
	if r == nil || !r.Past {
		return false
	}
	return !isAboutActors(q) || !history.MayGoOn(r)
}

func isAboutActors(q *ipc.Query) bool { return q.Op == ipc.QueryActors || q.Op == ipc.QueryGroups }

// isArchived reports whether a job ended before this peer started.
func (in *Inspector) isArchived(id model.JobID) bool {
	r := in.book.Job(id)
	return r != nil && r.Past
}

// runs reports whether a job runs here.
func (in *Inspector) runs(id model.JobID) bool {
	in.state.Lock()
	defer in.state.Unlock()
	_, runs := in.state.Jobs()[id]
	return runs
}

// lookBack chooses who answers: this Inspector, or one for an archived job. The stream of an
// archived job covers its whole run unless the question sets a window.
func (in *Inspector) lookBack(q *ipc.Query) (*Inspector, *ipc.Query, error) {
	id := askedOf(q)
	if id.IsZero() || !in.isArchived(id) {
		return in, q, nil
	}
	if row := in.book.Job(id); q.Op == ipc.QueryStream && q.To.IsZero() && row != nil {
		all := *q
		all.To = row.Ended
		if !q.From.Before(all.To) || q.From.IsZero() {
			all.From = row.Started
		}
		q = &all
	}
	past, err := in.openArchived(id)
	return past, q, err
}

// openArchived returns an Inspector that knows one archived job and nothing else.
func (in *Inspector) openArchived(id model.JobID) (*Inspector, error) {
	l := &in.lookback
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.past != nil && l.job == id {
		l.end.Reset(keptBook)
		return l.past, nil
	}
	row := in.book.Job(id)
	b, err := in.archiver.Load(id, row.BelongsTo)
	if err != nil {
		return nil, fmt.Errorf("read the history of job %s: %w", id, err)
	}
	self := in.id
	if in.cfg.Peers == nil { // The job may be one that a private peer has left.
		self = row.PeerID
	}
	l.job, l.past = id, &Inspector{
		log: in.log, id: self, state: &ended{}, born: row.Started, book: b,
		core: sched.New(sched.Config{Self: self}), archived: true, cut: row.Cut || b.Tallies(nil).Missing > 0,
	}
	if l.end != nil {
		l.end.Stop()
	}
	l.end = time.AfterFunc(keptBook, in.closeArchived)
	return l.past, nil
}

func (in *Inspector) closeArchived() {
	in.lookback.mu.Lock()
	defer in.lookback.mu.Unlock()
	in.lookback.past = nil
}

// ended is the State of a job that is over: nothing runs.
type ended struct{ sync.Mutex }

func (*ended) Class(msg.ClassID) *history.Class         { return nil }
func (*ended) Worker(msg.WorkerID) (Worker, bool)       { return Worker{}, false }
func (*ended) Jobs() map[model.JobID]bool               { return nil }
func (*ended) Owner(model.JobID) (string, bool)         { return "", false }
func (*ended) JobRow(*sched.JobView) (ipc.JobRow, bool) { return ipc.JobRow{}, false }
func (*ended) Linked() map[string]bool                  { return nil }
func (*ended) Offers() []msg.PeerUp                     { return nil }
func (*ended) BareRow(model.JobID) ipc.JobRow           { return ipc.JobRow{} }
func (*ended) Warn(model.JobID, string)                 {}

// maxBegun bounds the unfinished tasks that the archive lists one by one.
const maxBegun = 1_000

// unfinished describes the unfinished tasks of this peer's jobs. Those that just began are only
// counted.
func (in *Inspector) unfinished() *history.Running {
	r := &history.Running{Time: time.Now(), Jobs: map[string]history.Unfinished{}}
	in.state.Lock()
	defer in.state.Unlock()
	own := in.state.Jobs()
	for _, k := range in.core.Census(r.Time) {
		cl := in.state.Class(k.Class)
		if cl == nil || cl.Def.Options.NoEvents || !own[cl.Job] || k.Rerun {
			continue
		}
		u := r.Jobs[cl.Job.String()]
		if u.Tasks == nil {
			u.Tasks, u.Types = map[string]int{}, map[string]string{}
			r.Jobs[cl.Job.String()] = u
		}
		if cl.Type() != ipc.NormalTask {
			u.Types[k.Function] = cl.Type()
		}
		for _, tasks := range k.States {
			u.Tasks[k.Function] += tasks
		}
		for _, tasks := range k.Away {
			u.Tasks[k.Function] += tasks
		}
	}
	begun := 0
	in.core.Placed(func(v *sched.TaskView) {
		if v.Rerun || v.NoEvents {
			return
		}
		if v.Given.IsZero() || r.Time.Sub(v.Given) < history.ArchiveEvery || begun == maxBegun {
			return
		}
		id := v.Job.String()
		u, own := r.Jobs[id]
		if !own {
			return
		}
		begun++
		u.Tasks[v.Function]--
		cl := in.state.Class(v.Class)
		u.Begun = append(u.Begun, history.ArchivedAttempt{
			Task: v.ID, Parent: v.Parent, Class: &history.ArchivedClass{
				Function: v.Function, Original: cl.Original(), Resources: cl.Demand, Actor: v.Actor, Group: cl.Group(),
			}, Peer: v.Peer, PID: v.PID, Number: v.Attempt, Depth: v.Depth,
			State: model.Failed, Created: history.Nanos(v.Created), Started: history.Nanos(v.Given),
		})
		r.Jobs[id] = u
	})
	return r
}

// version is what must change of an actor or a placement group for the archive to get another row of it.
type version struct {
	state  string
	starts int // restarts or repairs
}

// changed describes the living actors and the placement groups that have changed since its last call.
func (in *Inspector) changed() (rows history.Rows) {
	in.state.Lock()
	actors, groups := in.livingActors(), in.core.Groups()
	in.state.Unlock()
	before := in.written
	in.written = make(map[model.TaskID]version, len(actors)+len(groups))
	differs := func(id model.TaskID, v version) bool {
		in.written[id] = v
		return before[id] != v
	}
	for i := range actors {
		if a := &actors[i]; differs(a.ID, version{a.State, a.Restarts}) {
			rows.Actors = append(rows.Actors, actorRow(a))
		}
	}
	for i := range groups {
		if g := &groups[i]; differs(g.ID, version{g.State, g.Repairs}) {
			rows.Groups = append(rows.Groups, groupRow(g))
		}
	}
	return rows
}
