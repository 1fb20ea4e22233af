package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Programs poll for the state of their own job. In a large cluster, such a question goes only to the job's owner, and
// to the executors that the owner names. This peer knows the owner if the job runs here. Whenever another peer may
// know more, all are asked after all.

// ownerOf returns the owner of a job, or "" if the question is to go to all peers.
func (g *gathering) ownerOf(job model.JobID) string {
	if job.IsZero() || !g.in.cfg.Peers.IsLarge() {
		return ""
	}
	return g.in.ownerOf(job)
}

// ownerOf returns the owner of a job that is open at this peer, and "" for any other.
func (in *Inspector) ownerOf(job model.JobID) string {
	in.state.Lock()
	defer in.state.Unlock()
	owner, runs := in.state.Owner(job)
	if !runs {
		return ""
	}
	return cmp.Or(owner, in.id)
}

// among returns a question to this peer and the named ones. It returns nil if one of them cannot be asked.
func (g *gathering) among(q *ipc.Query, named ...string) *gathering {
	few := &gathering{in: g.in, q: q, op: g.op, few: true}
	for _, peer := range named {
		switch {
		case peer == g.in.id || slices.Contains(few.peers, peer):
		case !slices.Contains(g.peers, peer) || slices.Contains(g.silent, peer):
			return nil
		default:
			few.peers = append(few.peers, peer)
		}
	}
	few.asked = g.in.noneAnswered(few.peers)
	return few
}

// heardAll reports whether all of a few peers have answered. It notes the others as silent.
func (g *gathering) heardAll(few *gathering) bool {
	g.silent, g.busy = append(g.silent, few.silent...), cmp.Or(g.busy, few.busy)
	return len(few.silent) == 0
}

// rowsAmong joins the rows of this peer and the named ones. It returns nil unless they all have answered.
func rowsAmong[R any](
	ctx context.Context, g *gathering, a *Asker, q *ipc.Query, merge func([]R) []R, named ...string,
) *ipc.Rows[R] {
	few := g.among(q, named...)
	if few == nil {
		return nil
	}
	rows, err := gatherRows(ctx, few, a, merge)
	if !g.heardAll(few) || err != nil {
		return nil
	}
	return rows
}

// rowsOfOwner joins the rows of this peer and a job's owner. It returns nil if that is not known or does not answer.
func rowsOfOwner[R any](
	ctx context.Context, g *gathering, a *Asker, q *ipc.Query, merge func([]R) []R, job model.JobID,
) (rows *ipc.Rows[R], owner string) {
	owner = g.ownerOf(job)
	if owner == "" {
		return nil, ""
	}
	rows = rowsAmong(ctx, g, a, q, merge, owner)
	if rows == nil || !g.stillOwns(ctx, a, owner, job) {
		return nil, ""
	}
	return rows, owner
}

// stillOwns checks that a job has not left the peer that has answered. A former owner knows no living actor and no
// object, and the asker would take that for their end.
func (g *gathering) stillOwns(ctx context.Context, a *Asker, owner string, job model.JobID) bool {
	if owner == g.in.id {
		return g.ownerOf(job) == owner
	}
	q := &ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + job.String()}, Brief: true}
	return runsAt(rowsAmong(ctx, g, a, q, mergeJobs, owner), owner)
}

// runsAt reports whether a list has one job, which the peer owns now.
func runsAt(jobs *ipc.Rows[ipc.JobRow], peer string) bool {
	if jobs == nil || len(jobs.Rows) != 1 {
		return false
	}
	r := &jobs.Rows[0]
	return r.PeerID == peer && r.Ended.IsZero() && r.State != ipc.JobUnknown
}

// runningJob answers a question for one job with its owner's row, which wins over all others. It may return nil.
func (g *gathering) runningJob(ctx context.Context, a *Asker) *ipc.Rows[ipc.JobRow] {
	job, _ := model.ParseJobID(valueAsked(g.q, "job_id")) // zero if it is malformed
	owner := g.ownerOf(job)
	if owner == "" {
		return nil
	}
	if rows := rowsAmong(ctx, g, a, g.q, mergeJobs, owner); runsAt(rows, owner) {
		return rows
	}
	return nil
}

// locations says where objects are. Only their owner lists them.
func (g *gathering) locations(ctx context.Context, a *Asker) (*ipc.Rows[ipc.ObjectRow], error) {
	if rows, _ := rowsOfOwner[ipc.ObjectRow](ctx, g, a, g.q, nil, jobOfAll(g.q.Filters)); rows != nil {
		return rows, nil
	}
	rows, err := gatherRows[ipc.ObjectRow](ctx, g, a, nil)
	return rows, cmp.Or(err, g.busy) // A program takes an object without a row for freed.
}

// jobOfAll is the one job that all these objects are of, or zero.
func jobOfAll(objects []string) (job model.JobID) {
	for i, text := range objects {
		id, err := model.ParseObjectID(text)
		if err != nil || i > 0 && id.Job() != job {
			return model.JobID{}
		}
		job = id.Job()
	}
	return job
}

// actors lists actors. The owner has all living ones of its job, but a dead one may be known only to a former owner.
func (g *gathering) actors(ctx context.Context, a *Asker) (*ipc.Rows[ipc.ActorRow], error) {
	living := slices.ContainsFunc(g.q.Filters, func(filter string) bool {
		c, _ := parseCondition(filter) // newFilter reports a malformed one
		return c.column == "state" && c.not == (c.value == msg.ActorDead)
	})
	if living || !idAsked(g.q, "actor_id").IsZero() {
		rows, _ := rowsOfOwner(ctx, g, a, g.q, mergeActors, askedOf(g.q))
		if rows != nil && (living || len(rows.Rows) > 0) {
			return rows, nil
		}
	}
	rows, err := gatherRows(ctx, g, a, mergeActors)
	if living { // A program takes an actor without a row for dead.
		err = cmp.Or(err, g.busy)
	}
	return rows, err
}

// task lists the attempts of one task.
func (g *gathering) task(ctx context.Context, a *Asker) (*ipc.Rows[ipc.TaskRow], error) {
	id, _ := model.ParseTaskID(g.q.ID) // zero for the beginning of an ID
	rows, owner := rowsOfOwner(ctx, g, a, g.q, mergeTasks, id.Job())
	if rows != nil && hasEveryAttempt(rows) {
		named := []string{owner}
		for i := range rows.Rows {
			named = append(named, cmp.Or(rows.Rows[i].PeerID, owner))
		}
		if slices.ContainsFunc(named, func(peer string) bool { return peer != owner && peer != g.in.id }) {
			rows = rowsAmong(ctx, g, a, g.q, mergeTasks, named...)
		}
		if rows != nil {
			return rows, nil
		}
	}
	return gatherRows(ctx, g, a, mergeTasks)
}

// hasEveryAttempt reports whether a task's attempts have no gap. An owner lacks those from before its time.
func hasEveryAttempt(task *ipc.Rows[ipc.TaskRow]) bool {
	return !task.Truncated && !slices.ContainsFunc(task.Rows, func(r ipc.TaskRow) bool {
		return r.Attempt >= len(task.Rows)
	})
}

// runningCalls narrows a question for the running calls of an actor to its peer and its owner. It returns nil for any
// other question.
func (g *gathering) runningCalls(ctx context.Context, a *Asker) *gathering {
	actor := idAsked(g.q, "actor_id")
	if !strings.HasPrefix(valueAsked(g.q, "state"), model.Running.String()) {
		return nil
	}
	q := &ipc.Query{Op: ipc.QueryActors, Filters: []string{"actor_id=" + actor.String()}}
	rows, owner := rowsOfOwner(ctx, g, a, q, mergeActors, actor.Job())
	if rows == nil || len(rows.Rows) != 1 || rows.Rows[0].State != msg.ActorAlive {
		return nil
	}
	return g.among(g.q, owner, rows.Rows[0].PeerID)
}
