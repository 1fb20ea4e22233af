package owner

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// This file takes what peers publish of their private calls and values, and asks for what they have not published:
// see sched/internal/private. All of it becomes ordinary entries.

const (
	// inquiryWait is how long a cancel waits for the peer to which its task may be private.
	inquiryWait = 2 * time.Second
	// maxCancels bounds the tasks with such cancels. Further ones are answered as if the peer were out of reach.
	maxCancels = 1 << 16
)

// Paths counts the job's calls since this peer became its owner.
func (o *Owner) Paths() msg.Paths { return o.paths }

// Tally counts a peer's private calls, and records its samples.
func (o *Owner) Tally(from string, m *msg.Tally) {
	o.paths.Direct += int(m.Finished) + int(m.Failed)
	if m.Finished > 0 || m.Failed > 0 {
		o.Apply(o.State.Counting(int(m.Finished), int(m.Failed)))
	}
	if m.Unfinished != nil {
		o.backlog.set(from, m.Unfinished)
	}
	skew := o.g.step.Now.UnixNano() - m.Now
	for i := range m.Samples {
		sample := &m.Samples[i]
		for k := range sample.Calls {
			o.recordSample(from, sample, &sample.Calls[k], skew)
		}
	}
}

// recordSample adds a private call to the history, unless this peer has had it and so has recorded it already.
func (o *Owner) recordSample(from string, sample *msg.Sample, c *msg.PastCall, skew int64) {
	peer := cmp.Or(c.Peer, from)
	if peer == o.g.cfg.Self || c.Task.Job() != o.State.ID {
		return
	}
	e := &msg.Ended{
		Task: c.Task, Parent: c.Parent, Job: o.State.ID, Function: sample.Function, Needs: &sample.Needs,
		Depth: int(c.Depth), Peer: peer, PID: c.PID, State: model.Finished, Failure: c.Failure, Final: true,
		Created: msg.When(c.Created + skew), Ended: msg.When(c.Ended + skew), Keeper: peer,
	}
	if c.Actor != nil {
		e.Actor = *c.Actor
	}
	if c.PID != 0 {
		e.Started = e.Ended.Add(-c.Run)
	}
	if c.Failure.Kind != msg.None {
		e.State = model.Failed
	}
	o.g.step.Emit(e)
}

// together has the entries that f applies take effect before the owner acts on any of their results.
func (o *Owner) together(f func()) {
	if o.acting {
		f()
		return
	}
	o.acting = true
	f()
	o.actOnResults()
}

func (o *Owner) applyAll(entries []job.Entry) {
	for _, e := range entries {
		o.Apply(e)
	}
}

// Submit takes a call of the class.
func (cl *Class) Submit(r *msg.Submit) {
	o := cl.o
	cl.countDetour(r)
	o.expect(r.Proc, r.Deps)
	if r.Published == nil && r.Host == nil {
		cl.submit(r)
		return
	}
	own := *r
	if r.Host != nil && o.State.Task(r.Parent) == nil {
		own.Parent = *r.Host // The actor decides what ends with it, and what outlives the program.
	}
	var interrupted *job.Task
	o.together(func() {
		isNew := o.State.Task(r.Task) == nil
		cl.submit(&own)
		if t := o.State.Task(r.Task); t != nil && isNew {
			interrupted = o.task(t).adopt(r)
		}
	})
	if interrupted != nil {
		o.task(interrupted).interrupt()
	}
}

// countDetour counts a call by the reason why it has come here. A peer that keeps nothing private gives none.
func (cl *Class) countDetour(r *msg.Submit) {
	why := r.Detour
	if why == msg.DetourDriver && !r.Parent.IsZero() {
		why = msg.DetourOff
	}
	if cl.state.Options.Request == nil && why < msg.Detours {
		cl.o.paths.Detours[why]++
	}
}

// adopt brings a task that was just submitted to where its peer has left it. It returns the task if it was sent to an
// incarnation that has ended.
func (t *task) adopt(r *msg.Submit) (interrupted *job.Task) {
	o, s := t.class.o, t.state
	if s.Parent != r.Parent {
		t.foster(r.Parent)
	}
	if parent := o.State.Task(r.Parent); parent != nil && parent.Cancel != nil && !parent.Cancel.Alone {
		o.task(parent).cancelLateChild(t)
	}
	p := r.Published
	if p == nil {
		return nil
	}
	if p.Stream != nil && t.class.state.Options.Generator {
		o.applyAll(job.StreamAt(s.ID, r.Proc, p.Stream))
	}
	if p.Peer == "" || s.Phase() != job.Placing {
		return nil
	}
	t.wasPrivate, t.isAdopted = true, true
	a := s.Actor()
	switch {
	case a == nil:
		o.giveTo(t, o.peerOf(r.Proc))
		t.class.dispatcher.Adopt(s.At)
		if cl := placedClass(s); cl != nil {
			cl.Inherit(&t.Ticket, s.At)
		}
	case a.Alive() && a.Creation().Award == p.Incarnation:
		o.giveTo(t, a.Creation().At)
		o.actor(a).claim(t)
	default:
		o.giveTo(t, p.Peer)
		interrupted = s
	}
	if p.Stream != nil && p.Stream.Stopped { // Its report would otherwise have it tried again.
		o.Apply(&job.StreamClose{Proc: r.Proc, Task: s.ID})
	}
	return interrupted
}

// interrupt ends the first attempt of a published call whose incarnation has ended. As for any interrupted call, that
// uses up one of the retries for errors.
func (t *task) interrupt() {
	s := t.state
	why := model.Fail(model.CodeActorUnavailable, "%s has restarted, and the call may or may not have run", s.Actor())
	if s.Actor().Crash != nil {
		why = s.Actor().Unavailable("the call may or may not have run")
	}
	why.TaskID, why.Function = s.ID.String(), t.class.state.Function
	t.class.o.Report(s.At, &msg.TaskResult{
		Task: s.ID, Award: s.Award, Status: model.StatusRetry, Outcomes: []msg.Outcome{{Value: msg.Fail(why)}},
	})
}

// awardOf returns the award that a peer means. Its private attempts do not know theirs.
func (o *Owner) awardOf(peer string, task model.TaskID, award uint32) uint32 {
	if award != msg.FirstAward && award != msg.UnclaimedAward {
		return award
	}
	if t := o.State.FirstAttemptAt(task, peer); t != nil {
		return t.Award
	}
	return award
}

// foster notes the true parent of a task that the state has under that parent's actor.
func (t *task) foster(parent model.TaskID) {
	o := t.class.o
	if o.fostered[parent] == nil {
		o.fostered[parent] = map[*task]bool{}
	}
	o.fostered[parent][t], t.trueParent = true, &parent
}

// unfoster undoes foster, for a task that is settled.
func (t *task) unfoster() {
	o, parent := t.class.o, *t.trueParent
	delete(o.fostered[parent], t)
	if len(o.fostered[parent]) == 0 {
		delete(o.fostered, parent)
	}
}

// fosteredBy returns the unfinished tasks that a direct call has made before it was published, by ID.
func (o *Owner) fosteredBy(parent model.TaskID) (children []*task) {
	for t := range o.fostered[parent] {
		children = append(children, t)
	}
	slices.SortFunc(children, func(a, b *task) int { return slices.Compare(a.state.ID[:], b.state.ID[:]) })
	return children
}

// cancelLateChild extends the recursive cancel of a task to a child of which the state did not know then. That
// spares a new actor, which ignores the second kind of Cancel below.
func (t *task) cancelLateChild(child *task) {
	o, id := t.class.o, child.state.ID
	force := t.killed == t.state.Award && child.state.Actor() == nil
	o.after(0, func() {
		if force {
			o.Apply(&job.Cancel{Task: id, Force: true, Recursive: true})
			return
		}
		o.Apply(&job.Cancel{
			Proc: id.Proc(), Calls: []msg.Span{{From: id.Seq(), To: id.Seq() + 1}},
			Why: model.Fail(model.CodeCancelled, "it was cancelled"),
		})
	})
}

// put takes a value of a process.
func (o *Owner) put(r *msg.Put) {
	known := o.State.Object(r.Object)
	switch {
	case !r.WasPrivate:
	case r.Value.Kind == msg.None:
		o.answered(r)
		return
	case known == nil:
		o.applyAll(job.Expect(r.Object, r.Proc))
	case !known.IsExpected():
		o.Apply(&job.Borrow{Proc: r.Proc, Objects: []model.ObjectID{r.Object}})
		return
	}
	e := job.Put(*r)
	if !o.takes(job.InlineBytes(&e.Value), r.WasPrivate) {
		e.Value = o.noRoom()
	}
	o.Apply(&e)
	o.backups.notePut(r)
	if task := r.Object.Task(); r.WasPrivate && r.Stream != nil && r.Stream.Ended && o.State.Position(task) == nil {
		o.applyAll(job.StreamAt(task, r.Proc, r.Stream))
	}
}

// keeperOf returns the process to whose peer a task or a put may be private, or nil.
func (o *Owner) keeperOf(id model.TaskID, asker model.ProcID) *job.Proc {
	s := o.State
	if id.Job() != s.ID || id.Seq() >= model.SeqLimit || id.Proc() == asker || s.Task(id) != nil {
		return nil
	}
	p := s.Proc(s.Giver(id))
	if p == nil || p.ID == asker || p.ID == s.Driver || p.First != 0 || p.Visitor != 0 {
		return nil
	}
	if p.Peer == "" || !o.mayKeepPrivate(p.Peer) {
		return nil
	}
	return p
}

// mayKeepPrivate reports whether a peer may have private records of the job.
func (o *Owner) mayKeepPrivate(peer string) bool {
	if peer == o.g.cfg.Self {
		return o.Mode().HasLog() && o.g.cfg.Publishing != msg.PublishAlways
	}
	return true
}

// expect makes records for the objects that a process names, and that may be private to another. Their refs have
// travelled as text. The process then waits as for any object without a value, while the other's peer is asked.
func (o *Owner) expect(asker model.ProcID, ids []model.ObjectID) {
	for _, id := range ids {
		if id.Index() >= model.MaxYields || o.State.CanRefer(id) {
			continue
		}
		if p := o.keeperOf(id.Task(), asker); p != nil {
			o.applyAll(job.Expect(id, p.ID))
			o.g.host.Order(p.Peer, &msg.Inquiry{Proc: p.ID, Object: id})
		}
	}
}

// inquireAgain repeats the inquiries that a peer may have missed.
func (o *Owner) inquireAgain(peer string) {
	for _, p := range o.State.ProcsAt(peer) {
		for _, id := range p.Expected(o.State) {
			if o.mayKeepPrivate(peer) {
				o.g.host.Order(peer, &msg.Inquiry{Proc: p.ID, Object: id})
			} else {
				o.answered(&msg.Put{Object: id, Proc: p.ID})
			}
		}
	}
}

// answered ends an inquiry. What the peer has not published by now does not exist.
func (o *Owner) answered(r *msg.Put) {
	if obj := o.State.Object(r.Object); obj != nil && obj.IsExpected() {
		why := msg.Fail(model.Fail(model.CodeObjectFreed, "object %s was released, or is of another job", r.Object))
		if whole := o.State.Object(r.Object.Task().Object(0)); whole != nil && whole.Value.Kind == msg.Failed {
			why = whole.Value // The parts of a result that has failed have no records of their own.
		}
		o.Apply(&job.Put{Object: r.Object, Proc: r.Proc, Value: why})
		o.Apply(&job.Release{Proc: r.Proc, Objects: []model.ObjectID{r.Object}})
	}
	waiting := o.cancels[r.Object.Task()]
	delete(o.cancels, r.Object.Task())
	for _, e := range waiting {
		o.Apply(e)
	}
}

// putsOffCancel reports whether a cancel has to wait for the peer to which its task may be private, and asks that peer.
func (o *Owner) putsOffCancel(e *job.Cancel) bool {
	p := o.keeperOf(e.Task, e.Proc)
	if p == nil {
		return false
	}
	giveUp := func() { o.tell(&msg.Cancelled{Proc: e.Proc, Request: e.Request, Outcome: model.CancelUnreachable}) }
	if len(o.cancels) >= maxCancels {
		o.g.step.Reached[msg.BoundPrivate]++
		giveUp()
		return true
	}
	o.cancels[e.Task] = append(o.cancels[e.Task], e)
	o.g.host.Order(p.Peer, &msg.Inquiry{Proc: p.ID, Object: e.Task.Object(0)})
	o.after(inquiryWait, func() {
		if i := slices.Index(o.cancels[e.Task], e); i >= 0 {
			o.cancels[e.Task] = slices.Delete(o.cancels[e.Task], i, i+1)
			if len(o.cancels[e.Task]) == 0 {
				delete(o.cancels, e.Task)
			}
			giveUp()
		}
	})
	return true
}
