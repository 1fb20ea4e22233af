package owner

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// holderPause is how often a waiting process or task checks whether the peer with its bytes is
// back.
const holderPause = 500 * time.Millisecond

// Await says that the link to an executor has ended, and that the job waits for the peer to return. No call
// of an actor is sent there until the peer's Inventory, its list of what it still has, arrives.
func (o *Owner) Await(peer string) { o.absent[peer] = true }

// Absent says that a peer is suspected to be dead, but is still waited for. Objects that can be made again
// and tasks that can be retried elsewhere are given up at once. The job keeps the rest there, until the
// peer's Inventory arrives or Lose is called.
func (o *Owner) Absent(peer, reason string) {
	o.absent[peer] = true
	for _, obj := range o.State.CopiesAt(peer) {
		if obj.CanBeMadeElsewhere() {
			o.Apply(&job.Drop{Object: obj.ID, Peer: peer})
		}
	}
	why := model.Fail(model.CodePeerDied, "peer %s, which had it, is unreachable: %s", peer, reason)
	for _, t := range o.State.GivenTo(peer) {
		opts := &t.Class().Options
		hasRetry := opts.MaxRetries < 0 || int(t.Crashes) < opts.MaxRetries
		if t.At == peer && t.MayRunTwice() && hasRetry {
			o.Report(peer, &msg.TaskResult{Task: t.ID, Award: t.Award, Status: model.StatusDied, Failure: why})
		}
	}
	o.copies.retry()
}

// IsAbsent reports whether a peer has lost its link, and the job still waits for it to return.
func (o *Owner) IsAbsent(peer string) bool { return o.absent[peer] }

// awaitsHolder reports whether the bytes of an object are only at peers that are waited for. Tries to fetch
// them do not count meanwhile.
func (o *Owner) awaitsHolder(obj *job.Object) (awaits bool) {
	if obj == nil || obj.Bytes() == nil {
		return false
	}
	for _, holder := range obj.Bytes().Holders() {
		peer, isDisk := job.PeerOf(holder)
		if peer == o.g.cfg.Self || o.g.peers[peer] != nil {
			return false
		}
		awaits = awaits || !isDisk
	}
	return awaits
}

// awaitsHolder reports whether an argument of the task is only at peers that are waited for.
func (t *task) awaitsHolder() bool {
	for obj := range t.state.Arguments {
		if t.class.o.awaitsHolder(obj) {
			return true
		}
	}
	return false
}

// inFetchGrace reports whether a failed fetch of obj is not to count against the limit of tries,
// because a link may be broken. The owner does not see the links between other peers. So it waits
// for the bytes as long as it would for an unreachable peer, unless making them again may help. denied
// are the holders that said that they lack the object. remade says that making it again has been
// tried, or is no remedy.
func (o *Owner) inFetchGrace(obj *job.Object, denied []string, remade bool) bool {
	if o.awaitsHolder(obj) {
		return true
	}
	if obj == nil || obj.Bytes() == nil {
		return false
	}
	obj = obj.Bytes()
	if obj.Lost() || slices.ContainsFunc(denied, obj.IsAt) || !remade && obj.CanBeMadeElsewhere() {
		return false
	}
	id, now, limit := obj.ID, o.g.step.Now, msg.DeadAfter(o.g.step.Grace)
	if o.unfetched[id].IsZero() {
		o.unfetched[id] = now
		o.after(2*limit, func() { // the tries that count are over by then
			if o.unfetched[id].Equal(now) {
				delete(o.unfetched, id)
			}
		})
	}
	return now.Sub(o.unfetched[id]) < limit
}

// mayLackArgument reports whether the next try to fetch the task's arguments is likely to fail.
func (t *task) mayLackArgument() bool {
	o := t.class.o
	for obj := range t.state.Arguments {
		if o.awaitsHolder(obj) || len(o.unfetched) > 0 && !o.unfetched[obj.Value.Store].IsZero() {
			return true
		}
	}
	return false
}

// fetchLost handles a process's report that it could not fetch an object. During the grace period the
// process is only told to try again later, and the try does not count.
func (o *Owner) fetchLost(r *msg.FetchLost) {
	o.copies.relay(r.Object, r.Failure)
	isIntact := o.lacksOnlyPath(r.Object, r.Denied, r.Failure)
	switch {
	case !r.Unreadable && o.inFetchGrace(o.State.Object(r.Object), r.Denied, isIntact):
		o.wantLater(&msg.Want{Proc: r.Proc, Mode: r.Mode, Objects: []model.ObjectID{r.Object}})
	case isIntact:
		o.tell(&msg.Notify{Proc: r.Proc, Object: r.Object, Value: msg.Fail(r.Failure), Wanted: true, Mode: r.Mode})
	default:
		o.Apply((*job.FetchLost)(r))
	}
}

func isNoPath(why *model.Failure) bool { return why != nil && why.Reason == model.ReasonNoPath }

// lacksOnlyPath reports whether a fetch has failed for want of a link to a holder that the owner does reach. Such an
// object is neither freed nor made again. Its reader fails once the grace period is over.
func (o *Owner) lacksOnlyPath(id model.ObjectID, denied []string, why *model.Failure) bool {
	obj := o.State.Object(id)
	if !isNoPath(why) || obj == nil || obj.Bytes() == nil || slices.ContainsFunc(denied, obj.Bytes().IsAt) {
		return false
	}
	return slices.ContainsFunc(obj.Bytes().Holders(), func(holder string) bool {
		peer, _ := job.PeerOf(holder)
		return peer == o.g.cfg.Self || o.g.isLinked(peer)
	})
}

// wantLater asks for an object again once its holder is back or declared dead.
func (o *Owner) wantLater(w *msg.Want) {
	o.putOff[w] = true
	o.after(holderPause, func() {
		delete(o.putOff, w)
		if o.awaitsHolder(o.State.Object(w.Objects[0])) {
			o.wantLater(w)
		} else {
			o.Request(w)
		}
	})
}

// Questions is [job.State.Questions], with those that only this owner knows.
func (o *Owner) Questions(peer string) []msg.Request {
	open := o.State.Questions(peer)
	for w := range o.putOff {
		if p := o.State.Proc(w.Proc); p != nil && p.Peer == peer {
			open = append(open, w)
		}
	}
	return open
}

// discountFailedFetch turns the report of an attempt that could not fetch an argument into one that
// it has not started, if inFetchGrace holds for that argument. So it uses up no try.
func (o *Owner) discountFailedFetch(e *job.End) {
	for _, id := range e.Missing {
		o.copies.relay(id, e.Failure)
	}
	t := o.State.Awarded(e.Task, e.Award)
	isIntact := func(id model.ObjectID) bool { return o.lacksOnlyPath(id, e.Denied, e.Failure) }
	inGrace := func(id model.ObjectID) bool {
		return o.inFetchGrace(o.State.Object(id), e.Denied, t.Fetches > job.FetchesBeforeRemake || isIntact(id))
	}
	switch {
	case t == nil || t.Settled:
	case slices.ContainsFunc(e.Missing, inGrace):
		e.TaskResult = msg.TaskResult{Task: e.Task, Award: e.Award, Status: model.StatusNotStarted}
	case slices.ContainsFunc(e.Missing, isIntact):
		failure := []msg.Outcome{{Value: msg.Fail(e.Failure)}}
		e.TaskResult = msg.TaskResult{Task: e.Task, Award: e.Award, Status: model.StatusFailed, Outcomes: failure}
	}
}
