package executor

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
)

// guest is a class as the [rank.Demand] of an owner at another peer. It wants room for the tasks
// that were assigned to this peer, and after those for the owner's call for bids.
type guest struct{ *Class }

// Turn starts one assigned task, or offers one slot.
func (g guest) Turn() bool {
	switch {
	case g.isPrivate():
		return g.Room(g.next()) && g.Start(g.backlog)
	case g.queue.Len() > 0:
		return g.startAssigned()
	case g.x.step.Now.After(g.callUntil):
		g.endCall()
		return false
	}
	if g.call.Overdue {
		g.Claim(g.next())
	}
	if !g.room(g.next(), false) {
		return false
	}
	g.offer()
	return true
}

// SendAhead queues assigned tasks behind running ones.
func (g guest) SendAhead() { g.Class.SendAhead(&g.entry, g.backlog) }

// hasGuests reports whether the class's attempts come from anybody but an owner on this machine.
func (cl *Class) hasGuests() bool { return !cl.job.local || cl.isPrivate() }

// queued counts the tasks that wait for the class's entry to have its turn.
func (cl *Class) queued() int {
	if cl.isPrivate() {
		return cl.backlog.Len()
	}
	return cl.queue.Len()
}

// Suspend stops setting resources aside for the class. Its next turn does so again.
func (g guest) Suspend() { g.Unclaim() }

// startAssigned starts the first task in the class's queue if there is room, and reports whether it did.
func (cl *Class) startAssigned() bool { return cl.Room(cl.next()) && cl.Start(nil) }

// next describes the task for which another peer wants room.
func (cl *Class) next() msg.NextTask {
	if cl.isPrivate() {
		return cl.backlog.Next()
	}
	if t := cl.queue.Head(); t != nil {
		return msg.NextTask{Depth: t.Depth, Reads: t.Reads}
	}
	return msg.NextTask{Depth: cl.call.Depth, Reads: cl.call.Reads, Unawaited: cl.call.Unawaited}
}

// rerank tells the ranking what the class needs now. It must follow each change of the queue or the
// call.
func (cl *Class) rerank() {
	wanted := cl.refusal == "" && (cl.queued() > 0 || cl.call.Want > 0)
	if !wanted {
		cl.Unclaim()
	}
	cl.x.ranking.Update(&cl.entry, rank.Need{
		NextTask: cl.next(), Tasks: cl.queued(), Wanted: wanted, Uses: cl.demand.uses, Kind: cl.size,
		Excluded: cl.call.Excluded,
	})
}

// Called takes another peer's call for bids. Flush answers it with what was offered by then.
func (cl *Class) Called(m *msg.Call) {
	x := cl.x
	cl.number, cl.call, cl.calledAt = m.Class, *m, x.step.Now
	cl.mustBid = !m.Quiet || cl.whyNoBid() != ""
	if cl.mustBid {
		x.bidding = append(x.bidding, cl)
	}
	if cl.whyNoBid() != "" || m.Want <= 0 {
		cl.endCall()
		return
	}
	cl.call.Want = min(m.Want, msg.MaxWant)
	cl.callUntil = x.step.Now.Add(msg.StandFor)
	if m.Brief {
		cl.callUntil = x.step.Now.Add(msg.BriefFor)
	}
	if m.Overdue { // others must not wait for a claim that has run out
		x.step.After(cl.callUntil.Sub(x.step.Now)+1, func() {})
	} else {
		cl.Unclaim()
	}
	cl.rerank()
}

// endCall stops offering slots for the owner's call for bids.
func (cl *Class) endCall() {
	cl.call.Want = 0
	cl.Unclaim()
	cl.rerank()
}

// Free ends the standing call, and frees the slots that were offered.
func (cl *Class) Free() {
	cl.endCall()
	cl.offers.releaseAll()
}

// Assign takes tasks from another peer. Those that cannot be taken are reported as not started.
func (cl *Class) Assign(m *msg.Assign) {
	x, j := cl.x, cl.job
	cl.number = m.Class
	for i := range m.Tasks {
		t := &m.Tasks[i]
		if t.Task.Job() != j.id {
			continue // a report would go to the owner of another job
		}
		cl.seen++
		if j.ended || j.evacuates() || j.attempts[t.Task] != nil || x.guests >= x.cfg.MaxTasks {
			x.host.Report(msg.TaskResult{Task: t.Task, Award: t.Award, Status: model.StatusNotStarted})
			cl.reportSlotsLater()
			continue
		}
		a := cl.newAttempt()
		a.Assigned = *t
		a.admit()
		cl.enqueue(a, false)
		cl.warmUp()
		if waits := !cl.hasSlot() || cl.queue.Len() > 1; waits && len(t.Sources) > 0 {
			x.step.Emit(&msg.Prefetch{Task: t.Task, Sources: t.Sources})
		}
	}
	if !m.More {
		cl.endCall()
	}
	// A suspended class has no turns in which to use the slots that it was promised.
	for !cl.entry.Active() && cl.hasSlot() && cl.queue.Len() > 0 {
		if !cl.startAssigned() {
			break
		}
	}
}

// enqueue has an assigned task wait for a slot, and sets the timer that hands it back if none comes.
func (cl *Class) enqueue(a *attempt, front bool) {
	a.state = model.PendingNodeAssignment
	cl.queue.Push(&a.ticket, front)
	cl.rerank()
	if !cl.returnTimed {
		cl.returnTimed = true
		cl.x.step.After(min(msg.ReturnAfter, cl.returnAfter()), cl.returnDue)
	}
}

// returnAfter is how long an assigned task may wait here for room. Only the owner can end a task
// whose PendingTimeout is over, so such a task goes back several times within it.
func (cl *Class) returnAfter() time.Duration {
	wait := max(msg.ReturnAfter, 2*cl.mean)
	if limit := cl.opts.PendingTimeout; limit > 0 {
		wait = min(wait, max(limit/4, recallAfter))
	}
	return wait
}

// returnDue hands back tasks that have found no room for too long. Their owner may know better.
func (cl *Class) returnDue() {
	limit := cl.returnAfter()
	for t := cl.queue.Head(); t != nil; t = cl.queue.Head() {
		if waited := time.Duration(cl.x.step.Now.UnixNano() - t.Since); waited < limit {
			cl.x.step.After(limit-waited, cl.returnDue)
			return
		}
		attemptOf(t).end(msg.TaskResult{Status: model.StatusNotStarted})
	}
	cl.returnTimed = false
}

// Recall hands back up to n assigned tasks that have no slot yet, the last ones first.
func (cl *Class) Recall(n int) {
	cl.handBack(n)
	cl.reportSlotsLater()
}

// handBack reports up to n queued tasks to their owner as not started, the last ones first.
func (cl *Class) handBack(n int) {
	for range min(n, cl.queue.Len()) {
		attemptOf(cl.queue.Tail()).end(msg.TaskResult{Status: model.StatusNotStarted})
	}
}
