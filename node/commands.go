package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/inspect"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// commands carries out the queries that do more than look. Package inspect answers all others.
type commands struct{ n *Node }

func (c commands) run(ctx context.Context, a *inspect.Asker, q *ipc.Query) (any, error) {
	switch q.Op {
	case ipc.QueryCancel:
		return c.cancel(ctx, a, q)
	case ipc.QueryRecover:
		return c.recoverJob(a, q)
	case ipc.QueryReplay:
		return c.replay(ctx, a, q)
	case ipc.QueryInvite, ipc.QueryToken, ipc.QueryRenew, ipc.QueryRevoke, ipc.QueryMembers, ipc.QueryMembership:
		return c.govern(ctx, a, q)
	case ipc.QueryHTTP:
		return c.httpAccess(a)
	}
	return nil, fmt.Errorf("this peer (raygo %s) does not know the question %q", Version, q.Op)
}

// cancel cancels a task, or every task of a job and the job with it.
func (c commands) cancel(ctx context.Context, a *inspect.Asker, q *ipc.Query) (*ipc.CancelReport, error) {
	n := c.n
	report := &ipc.CancelReport{}
	job, running, err := n.inspector.FindJob(q.ID)
	if err != nil {
		id, err := n.inspector.FindTask(q.ID)
		if err != nil || !c.owns(id.Job()) {
			return nil, raygo.Fail(raygo.CodeRefused, "there is no task or job %s here", q.ID)
		}
		if err := n.book.MayUse(a.Caller, id.Job()); err != nil {
			return nil, err
		}
		return c.cancelTask(ctx, id, q.Force), nil
	}
	if r := n.book.Job(job); !running && r != nil && r.State == ipc.JobUnknown {
		return nil, notKnownYet(job, r.Reason)
	}
	if !c.owns(job) {
		return nil, raygo.Fail(raygo.CodeRefused, "job %s is another peer's", q.ID)
	}
	if err := n.book.MayUse(a.Caller, job); err != nil {
		return nil, err
	}
	if !running {
		return report, nil
	}
	n.mu.Lock()
	n.core.Tasks(func(v *sched.TaskView) bool {
		if v.Job == job {
			if v.State >= raygo.Running || v.Peer != "" { // another peer may have begun it
				report.Stopped++
			} else {
				report.NeverStarted++
			}
		}
		return true
	})
	j := n.jobs[job]
	if j != nil {
		j.endsAs(ipc.JobStopped, "it was cancelled")
	}
	n.mu.Unlock()
	n.do(&msg.JobEnded{Job: job, Reason: "it was cancelled", Force: q.Force})
	if j != nil && j.Detached {
		if err := n.detached.awaitEnd(ctx, j); err != nil {
			return nil, err
		}
	}
	n.turn(func() {
		if j := n.jobs[job]; j != nil { // its tasks clean up; its drivers need not wait for that
			j.dismiss(raygo.Fail(raygo.CodeJobEnded, "the job was cancelled"))
		}
	})
	return report, nil
}

// recoverJob lists the detached jobs that wait here for a majority. It lets the job in q.ID go on
// without one.
func (c commands) recoverJob(a *inspect.Asker, q *ipc.Query) ([]ipc.WaitingJob, error) {
	if !a.Governs {
		return nil, raygo.Fail(raygo.CodeRefused, "only the raygo command on a peer's own machine can recover its jobs")
	}
	waiting := []ipc.WaitingJob{}
	c.n.turn(func() {
		for _, l := range c.n.core.Logs() {
			if len(l.WaitsFor) > 0 && (q.ID == "" || q.ID == l.Job.String()) {
				if waiting = append(waiting, ipc.WaitingJob{JobID: l.Job.String(), Peers: l.WaitsFor}); q.ID != "" {
					c.n.step(&msg.Recover{Job: l.Job})
				}
			}
		}
	})
	if q.ID != "" && len(waiting) == 0 {
		return nil, raygo.Fail(raygo.CodeRefused,
			"job %s does not wait at this peer; 'raygo recover' lists those that do", q.ID)
	}
	return waiting, nil
}

// owns reports whether this peer owns a job, or owned it when it ended.
func (c commands) owns(id raygo.JobID) bool {
	if j := c.n.job(id); j != nil {
		return j.owner() == ""
	}
	return c.n.book.Job(id) != nil
}

func (c commands) cancelTask(ctx context.Context, id raygo.TaskID, force bool) *ipc.CancelReport {
	n := c.n
	ctx, cancel := context.WithTimeout(ctx, inspect.CancelWait)
	defer cancel()
	answer := make(chan raygo.CancelOutcome, 1)
	var ask uint32
	n.turn(func() {
		n.nextAsk++
		ask = n.nextAsk
		n.commands[ask] = answer
		n.step(&msg.Cancel{Request: ask, Task: id, Force: force, Recursive: true})
	})
	select {
	case <-ctx.Done():
		n.turn(func() { delete(n.commands, ask) })
	case outcome := <-answer:
		switch outcome {
		case raygo.CancelNeverStarted:
			return &ipc.CancelReport{NeverStarted: 1}
		case raygo.CancelStopped:
			return &ipc.CancelReport{Stopped: 1}
		case raygo.CancelAlreadyDone:
			return &ipc.CancelReport{AlreadyDone: 1}
		}
	}
	return &ipc.CancelReport{Unreachable: 1}
}

// replay gathers what it takes to run an attempt again.
func (c commands) replay(ctx context.Context, a *inspect.Asker, q *ipc.Query) (*ipc.ReplaySpec, error) {
	id, err := c.n.inspector.FindTask(q.ID)
	if err != nil {
		return nil, err
	}
	if err := c.n.book.MayUse(a.Caller, id.Job()); err != nil {
		return nil, err
	}
	e, cl, err := c.n.book.Replay(id)
	if err != nil {
		return nil, err
	}
	program, cid := c.programOf(ctx, id.Job())
	if program == "" {
		return nil, raygo.Fail(raygo.CodeRefused, "the program of job %s is not kept any more", id.Job())
	}
	spec := &ipc.ReplaySpec{
		Program: program, CID: cid, Class: cl.Def, Task: id.String(), Attempt: e.Attempt,
		Args: e.Args, Values: map[string][]byte{}, Env: cl.Def.Options.Env, Command: cl.Command, Python: cl.Python,
	}
	for i := range e.Values {
		b, err := c.replayValue(ctx, &e.Values[i])
		if err != nil {
			return nil, err
		}
		spec.Values[e.Values[i].ID.String()] = b
	}
	return spec, nil
}

func (c commands) replayValue(ctx context.Context, r *msg.Resolved) ([]byte, error) {
	switch r.Value.Kind {
	case msg.Inline:
		return append([]byte{byte(r.Value.Format)}, r.Value.Bytes...), nil
	case msg.Stored:
		if r.Value.Size > ipc.MaxFrame/2 {
			return nil, raygo.Fail(raygo.CodeRefused, "argument %s has %d bytes, too many to replay",
				r.ID, r.Value.Size)
		}
		b := make([]byte, r.Value.Size+1)
		b[0] = byte(r.Value.Format)
		if _, err := c.n.store.Read(ctx, r.Value.Store, 0, b[1:]); err != nil {
			return nil, raygo.Fail(raygo.CodeObjectFreed, "argument %s is not there any more: %v", r.ID, err)
		}
		return b, nil
	}
	return nil, raygo.Fail(raygo.CodeRefused, "argument %s was put together of parts; such a task cannot be replayed",
		r.ID)
}

// govern handles queries about membership. Only local commands may invite or expel. Otherwise any
// member or task could admit whom it likes.
func (c commands) govern(ctx context.Context, a *inspect.Asker, q *ipc.Query) (any, error) {
	switch {
	case q.Op == ipc.QueryMembers:
		return c.n.mesh.Members()
	case q.Op == ipc.QueryMembership:
		return c.n.mesh.Membership(), nil
	case !a.Governs:
		return nil, raygo.Fail(raygo.CodeRefused,
			"who is a member is decided by the raygo command on the machine of a peer with the cluster's key")
	case q.Op == ipc.QueryInvite:
		return c.n.mesh.Invite(q)
	case q.Op == ipc.QueryToken:
		return c.n.mesh.Token(q)
	case q.Op == ipc.QueryRenew:
		return c.n.mesh.Renew(ctx)
	}
	return c.revoke(ctx, q)
}

// revoke expels a peer, named by its ID or the unique beginning of a known one, or revokes a token.
func (c commands) revoke(ctx context.Context, q *ipc.Query) (*ipc.Revoked, error) {
	n := c.n
	if n.mesh == nil || n.membership.Loopback {
		return nil, raygo.Fail(raygo.CodeRefused, "this peer is in no cluster from which others could be expelled: "+
			"the peers of one user on one machine share a key")
	}
	if member.IsTokenID(q.ID) {
		return n.mesh.Revoke(ctx, q.ID, slices.Contains(q.Filters, "members"))
	}
	p, err := peer.Decode(q.ID)
	if err != nil {
		rows, err := n.mesh.Members()
		if err != nil {
			return nil, err
		}
		var ids []string
		for _, r := range rows.Rows {
			if r.PeerID != "" {
				ids = append(ids, r.PeerID)
			}
		}
		id, err := inspect.Resolve("node", q.ID, ids)
		if err != nil {
			return nil, err
		}
		if p, err = peer.Decode(id); err != nil {
			return nil, err
		}
	}
	return n.mesh.Expel(ctx, p)
}
