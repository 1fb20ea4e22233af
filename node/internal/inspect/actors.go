package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/sched"
)

// Only the owner of its job reports an actor: the core has the living ones, and the book the dead.

// maxCauseBytes bounds a cause of death in a row.
const maxCauseBytes = 1 << 10

// ActorEnded records the death of an actor. The loop is held.
func (in *Inspector) ActorEnded(e *msg.ActorEnded) {
	if isProxy(&e.Actor) {
		return
	}
	row := actorRow(&e.Actor)
	row.Ended, row.Calls = e.Ended, 0
	in.book.ActorEnded(&row)
}

// isProxy reports whether an actor only passes calls on to one of another job. Users never see it.
func isProxy(a *msg.Actor) bool { return a.Options.Actor.IsProxy() }

// livingActors are those of this peer's jobs that the book does not have. The loop is held.
func (in *Inspector) livingActors() []msg.Actor {
	return slices.DeleteFunc(in.core.Actors(), func(a msg.Actor) bool {
		return a.State == msg.ActorDead || isProxy(&a)
	})
}

// isIdleActor reports whether a worker is an actor that runs neither its constructor nor a call. The core
// says that such a worker runs the task which the actor is. The loop is held.
func (in *Inspector) isIdleActor(v *sched.WorkerView) bool {
	if v.Actor.IsZero() || v.Task != v.Actor {
		return false
	}
	life, _ := in.core.Task(v.Actor)
	return life.Serves
}

func actorRow(a *msg.Actor) ipc.ActorRow {
	row := ipc.ActorRow{
		ActorID: a.ID.String(), ClassName: a.Class, State: a.State, JobID: a.ID.Job().String(), Name: a.Name,
		Namespace: a.Namespace, PeerID: a.Peer, PID: a.PID, Resources: sched.Shape(a.Options), Restarts: a.Restarts,
		KeepAlive: a.KeepAlive, Repr: strings.ToValidUTF8(a.Repr, "?"), Calls: a.Calls, Reason: a.Reason,
		Created: a.Created, Selector: msg.Required(&a.Options.Strategy),
		CheckpointTime: a.Saved, CheckpointBytes: int64(a.SavedBytes),
	}
	if m := a.Options.Group; m != nil {
		row.GroupID = m.ID.String()
	}
	if a.Death != nil {
		cause := a.Death.Message
		if _, rest, named := strings.Cut(cause, "("+row.ActorID+") died: "); named { // as the row does
			cause = rest
		}
		inner := history.FailureOf(&msg.Value{Bytes: a.Death.Inner})
		if inner != nil && !strings.Contains(cause, inner.Message) {
			cause += ": " + inner.Message
		}
		row.DeathCause = strings.Clone(strings.ToValidUTF8(cause[:min(len(cause), maxCauseBytes)], ""))
	}
	return row
}

// actorRows lists the actors of this peer's jobs.
func (in *Inspector) actorRows(a *Asker, q *ipc.Query) (*ipc.Rows[ipc.ActorRow], error) {
	in.state.Lock()
	known := slices.DeleteFunc(in.core.Actors(), func(a msg.Actor) bool { return isProxy(&a) })
	in.state.Unlock()
	rows := in.book.DeadActors()
	for i := range known {
		rows = append(rows, actorRow(&known[i]))
	}
	return filteredHere(in, q, mergeActors(rows), in.droppedFrom(q, msg.ActorDead).Actors, in.redactActors(a))
}

// mergeActors lists each actor once: the living before the dead, and the newest first.
func mergeActors(rows []ipc.ActorRow) []ipc.ActorRow {
	rows = unique(rows, func(r *ipc.ActorRow) string { return r.ActorID }, func(a, b *ipc.ActorRow) bool {
		return a.State != msg.ActorDead && b.State == msg.ActorDead || a.Ended.After(b.Ended) && b.State == a.State
	})
	rank := func(r *ipc.ActorRow) int {
		if r.State == msg.ActorDead {
			return 1
		}
		return 0
	}
	slices.SortFunc(rows, func(a, b ipc.ActorRow) int {
		return cmp.Or(rank(&a)-rank(&b), b.Created.Compare(a.Created), strings.Compare(b.ActorID, a.ActorID))
	})
	return rows
}

func (in *Inspector) redactActors(a *Asker) func(*ipc.ActorRow) {
	sees := in.seesInto(a)
	return func(r *ipc.ActorRow) {
		reason, _, _ := strings.Cut(r.Reason, sched.WhoRefused)
		reason, _, _ = strings.Cut(reason, ";") // what follows is why it restarts
		if (r.DeathCause != "" || r.Repr != "" || reason != r.Reason) && !sees(r.JobID) {
			r.DeathCause, r.Repr, r.Reason = "", "", reason
		}
	}
}

// explainActor adds a line about the actor that the explained task creates or calls.
func (in *Inspector) explainActor(ctx context.Context, a *Asker, x *ipc.Explanation) {
	if x.Task.ActorID == "" {
		return
	}
	body, err := in.ask(ctx, a, &ipc.Query{Op: ipc.QueryActors, Filters: []string{"actor_id=" + x.Task.ActorID}})
	var rows ipc.Rows[ipc.ActorRow] // body is still encoded if another peer has answered
	if err != nil || ipc.Unmarshal(ipc.Marshal(body), &rows) != nil || len(rows.Rows) == 0 {
		return // its owner is gone, or has forgotten it
	}
	r := &rows.Rows[0]
	text := fmt.Sprintf("actor %s (%s) is %s", r.ClassName, r.ActorID, r.State)
	if r.State == msg.ActorAlive {
		text += fmt.Sprintf(" on peer %s, in process %d, with %s",
			r.PeerID, r.PID, msg.Many(r.Calls, "unfinished call"))
	}
	if r.Restarts > 0 {
		text += ", after " + msg.Many(r.Restarts, "restart")
	}
	if !r.CheckpointTime.IsZero() {
		text += fmt.Sprintf(", with a checkpoint of %d bytes that is %s old",
			r.CheckpointBytes, time.Since(r.CheckpointTime).Round(time.Second))
	}
	if why := cmp.Or(r.DeathCause, r.Reason); why != "" {
		text += ": " + why
	}
	x.Decisions = append(x.Decisions, text)
}

// actorMetrics reports the actors of this peer's jobs, and the processes of actors here.
func (in *Inspector) actorMetrics(s scrape.Sink) {
	in.state.Lock()
	all, processes := in.livingActors(), in.core.Counts().Actors
	deaths, restarts := in.book.ActorTotals()
	in.state.Unlock()
	states, calls := map[string]int{}, 0
	for i := range all {
		states[all[i].State]++
		calls, restarts = calls+all[i].Calls, restarts+all[i].Restarts
	}
	for _, state := range []string{msg.ActorAwaitsArgs, msg.ActorPending, msg.ActorAlive, msg.ActorRestarting} {
		s.Gauge("actors", "Living actors of this peer's jobs, by state.", float64(states[state]), "state", state)
	}
	checkpointMetrics(s, all)
	s.Gauge("actor_calls", "Unfinished calls of the actors of this peer's jobs.", float64(calls))
	s.Gauge("actor_processes", "Actor processes on this peer (limit 4,096).", float64(processes))
	s.Counter("actor_deaths_total", "Actors of this peer's jobs that have died.", float64(deaths))
	s.Counter("actor_restarts_total", "Restarts of the actors of this peer's jobs.", float64(restarts))
}

// maxCheckpointSeries bounds the actors that have metrics of their own.
const maxCheckpointSeries = 256

// checkpointMetrics reports the checkpoints of actors, the oldest ones singly.
func checkpointMetrics(s scrape.Sink, all []msg.Actor) {
	saved := slices.DeleteFunc(slices.Clone(all), func(a msg.Actor) bool { return a.Saved.IsZero() })
	slices.SortFunc(saved, func(a, b msg.Actor) int { return a.Saved.Compare(b.Saved) })
	s.Gauge("actor_checkpoints", "Actors of this peer's jobs that have a checkpoint.", float64(len(saved)))
	for i := range min(len(saved), maxCheckpointSeries) {
		a := &saved[i]
		s.Gauge("actor_checkpoint_age_seconds", "Age of an actor's checkpoint, for the 256 oldest.",
			time.Since(a.Saved).Seconds(), "actor", a.ID.String())
		s.Gauge("actor_checkpoint_bytes", "Size of an actor's checkpoint, for the 256 oldest.",
			float64(a.SavedBytes), "actor", a.ID.String())
	}
}

// idText is a task's ID, or "" for the zero one.
func idText(id model.TaskID) string {
	if id.IsZero() {
		return ""
	}
	return id.String()
}
