package queryserver

import (
	"context"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/inspect"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/sched"
)

// command carries out the queries that package inspect does not answer itself, most of which change something.
func (s *Server) command(ctx context.Context, a *inspect.Asker, q *ipc.Query) (any, error) {
	switch q.Op {
	case ipc.QueryCancel:
		return s.cancel(ctx, a, q)
	case ipc.QueryRecover:
		return s.giveUp(ctx, a, q)
	case ipc.QueryDrain:
		return s.drain(ctx, a, q)
	case ipc.QueryPresence:
		return s.Mesh.States(q.Filters), nil
	case ipc.QueryIdentities:
		return a.Caller.Identities(), nil
	case ipc.QueryReplay:
		return s.replay(ctx, a, q)
	case ipc.QueryInvite, ipc.QueryToken, ipc.QueryRenew, ipc.QueryRevoke, ipc.QueryMembers, ipc.QueryMembership,
		ipc.QueryDial:
		return s.govern(ctx, a, q)
	case ipc.QueryFolders:
		return s.Files.Answer(ctx, a.Caller, q.Folders)
	case ipc.QueryCache, ipc.QueryClearCache:
		return s.cache(ctx, a, q)
	case ipc.QueryRecord:
		return struct{}{}, s.recorded.Record(time.Now(), q.Filters)
	case ipc.QueryReady:
		return struct{}{}, s.checkReady(ctx)
	case ipc.QueryHTTP:
		return s.httpAccess(a)
	}
	return nil, fmt.Errorf("this peer (raygo %s) does not know the question %q", s.Version, q.Op)
}

// cache lists or clears cached results. Peers ask each other with wire.OpCache instead.
func (s *Server) cache(ctx context.Context, a *inspect.Asker, q *ipc.Query) (*ipc.CacheReport, error) {
	if a.Caller != s.Self.Caller() || a.Caller.Identity == "" {
		return nil, model.Fail(model.CodeNotYours, "a task or a read-only member may not list or clear cached results")
	}
	return s.Memos.AnswerCommand(ctx, q)
}

// cancel cancels a task, or every task of a job and the job with it.
func (s *Server) cancel(ctx context.Context, a *inspect.Asker, q *ipc.Query) (*ipc.CancelReport, error) {
	report := &ipc.CancelReport{}
	job, running, err := s.inspector.FindJob(q.ID)
	if err != nil {
		id, err := s.inspector.FindTask(q.ID)
		if err != nil || !s.owns(id.Job()) {
			return nil, model.Fail(model.CodeRefused, "there is no task or job %s here", q.ID)
		}
		if err := s.Book.MayUse(a.Caller, id.Job()); err != nil {
			return nil, err
		}
		return s.cancelTask(ctx, &msg.Cancel{Task: id, Force: q.Force, Recursive: true}, inspect.CancelWait), nil
	}
	if r := s.Book.Job(job); !running && r != nil && r.State == ipc.JobUnknown {
		return nil, jobs.NotKnownYet(job, r.Reason)
	}
	if !s.owns(job) {
		return nil, model.Fail(model.CodeRefused, "job %s belongs to another peer", q.ID)
	}
	if err := s.Book.MayUse(a.Caller, job); err != nil {
		return nil, err
	}
	if !running {
		return report, nil
	}
	var script model.TaskID
	s.Loop.Lock()
	s.Loop.Core().Tasks(func(v *sched.TaskView) bool {
		if v.Job == job {
			if v.Function == ipc.ScriptName && v.Parent.IsZero() {
				script = v.ID
			}
			if v.State >= model.Running || v.Peer != "" { // another peer may have begun it
				report.Stopped++
			} else {
				report.NeverStarted++
			}
		}
		return true
	})
	j := s.Jobs.Get(job)
	if j != nil {
		j.EndsAs(ipc.JobStopped, "it was cancelled")
	}
	s.Loop.Unlock()
	if j != nil && j.Script != nil && !script.IsZero() && !q.Force {
		if !s.stopScript(j, script, q.Brief) {
			return &ipc.CancelReport{Unreachable: report.Stopped + report.NeverStarted}, nil
		}
	}
	hasMoved := false
	s.Loop.Turn(func() {
		now := s.Jobs.Get(job)
		hasMoved = now != nil && now.Owner() != ""
		if !hasMoved { // An executor would close only its own part, unknown to the owner.
			s.Loop.Step(&msg.JobEnded{Job: job, Reason: "it was cancelled", Force: q.Force})
		}
	})
	if hasMoved {
		return nil, jobs.NotKnownYet(job, "another peer has just taken it over; cancel it again")
	}
	if j != nil && j.HasLog() {
		if err := s.Detached.AwaitEnd(ctx, j); err != nil {
			return nil, err
		}
	}
	s.Loop.Turn(func() {
		if j := s.Jobs.Get(job); j != nil { // its tasks clean up; its drivers need not wait for that
			j.Dismiss(model.Fail(model.CodeJobEnded, "the job was cancelled"))
		}
	})
	return report, nil
}

// owns reports whether this peer owns a job, or owned it when it ended.
func (s *Server) owns(id model.JobID) bool {
	if j := s.Jobs.Find(id); j != nil {
		return j.Owner() == ""
	}
	return s.Book.Job(id) != nil
}

// cancelTask has the core cancel one task, and waits up to wait for the outcome. Without one, the task is reported as
// unreachable.
func (s *Server) cancelTask(ctx context.Context, e *msg.Cancel, wait time.Duration) *ipc.CancelReport {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	answer := make(chan model.CancelOutcome, 1)
	var ask uint32
	s.Loop.Turn(func() {
		s.nextCancel++
		ask = s.nextCancel
		s.cancels[ask] = answer
		e.Request = ask
		s.Loop.Step(e)
	})
	select {
	case <-ctx.Done():
		s.Loop.Turn(func() { delete(s.cancels, ask) })
	case outcome := <-answer:
		switch outcome {
		case model.CancelNeverStarted:
			return &ipc.CancelReport{NeverStarted: 1}
		case model.CancelStopped:
			return &ipc.CancelReport{Stopped: 1}
		case model.CancelAlreadyDone:
			return &ipc.CancelReport{AlreadyDone: 1}
		}
	}
	return &ipc.CancelReport{Unreachable: 1}
}

// Cancelled wakes the command that waits to hear what became of a task. The loop is held.
func (s *Server) Cancelled(e *msg.Cancelled) {
	if ch := s.cancels[e.Request]; ch != nil {
		delete(s.cancels, e.Request)
		ch <- e.Outcome // buffered by its maker
	}
}

// httpAccess tells a command of this machine's user how to reach the port.
func (s *Server) httpAccess(a *inspect.Asker) (*ipc.HTTPAccess, error) {
	switch {
	case !a.Governs:
		return nil, model.Fail(model.CodeRefused,
			"the token of the HTTP port is for the raygo command on the peer's machine")
	case s.Port.Addr == "":
		return nil, model.Fail(model.CodeRefused,
			"this peer has no HTTP port: it was started with --http off, or is inside a program")
	}
	at := &ipc.HTTPAccess{Addr: s.Port.Addr, Token: s.Port.Token, File: s.Port.TokenFile}
	if s.HasPage {
		at.Page = "http://" + s.Port.Addr + "/" + s.Port.Token + "/"
	}
	return at, nil
}

// checkReady returns why this peer does not work in its cluster, or nil.
func (s *Server) checkReady(ctx context.Context) error {
	s.Loop.Lock()
	drains := s.Loop.Draining()
	s.Loop.Unlock()
	if drains {
		return model.Fail(model.CodeRefused, "this peer is not ready: it drains")
	}
	if err := s.Mesh.CheckReady(ctx); err != nil {
		return model.Fail(model.CodeRefused, "this peer is not ready: %v", err)
	}
	return nil
}
