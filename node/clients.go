package node

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/objects/swarm"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// A client may speak only about its own jobs: see member.Caller. This file enforces that.

// self is this machine's user.
func (n *Node) self() member.Caller {
	if n.mesh == nil {
		return member.Caller{Identity: n.id, HasKey: true}
	}
	return n.membership.Certificate().Caller()
}

// caller returns the identity that a local process asks as. A task has none, so it can read no
// job's data.
func (p *proc) caller() member.Caller {
	if p.hello.Role == ipc.RoleWorker {
		return member.Caller{}
	}
	return p.n.self()
}

// MayFetch lets peers fetch anything, because they run any job's tasks. A client may fetch only
// from its own jobs.
func (h meshHandler) MayFetch(id string, k swarm.Key) bool {
	if h.n.mesh.RoleOf(id) == member.RolePeer {
		return true
	}
	w, n := h.n.mesh.CallerAt(id), h.n
	if !k.Object.IsZero() {
		return w.MayUse(n.book.IdentityOf(k.Object.Job()))
	}
	if w.HasKey {
		return true
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, j := range n.jobs {
		if name := j.cid.Load(); name != nil && *name == k.CID.String() && w.MayUse(j.BelongsTo) {
			return true
		}
	}
	return false
}

// heed filters a client's message. About another identity's job, a client may only say that it has
// no part in it, which a new owner waits to hear.
func (r *remote) heed(m msg.Message) msg.Message {
	if h, ok := m.(*msg.Holds); ok {
		for _, id := range h.Objects {
			if !r.heeds(id.Job()) {
				return nil
			}
		}
		return m
	}
	if id := aboutJob(m); id.IsZero() || r.heeds(id) {
		return m
	}
	if m, ok := m.(*msg.Rejoin); ok {
		return &msg.Rejoin{Job: m.Job, Term: m.Term}
	}
	return nil
}

func (r *remote) heeds(id raygo.JobID) bool {
	j := r.n.job(id)
	return j == nil || r.n.mesh.CallerAt(r.id).MayUse(j.BelongsTo)
}

// aboutJob returns the job that a message would give its sender a part in. It returns zero for
// other messages, which have no effect without such a part.
func aboutJob(m msg.Message) raygo.JobID {
	switch m := m.(type) {
	case *msg.ProcJoined:
		return m.Job
	case *msg.ClassOf:
		return m.Job
	case *msg.Rejoin:
		return m.Job
	case *msg.Replica:
		return m.Job
	case *msg.Owns:
		return m.Job
	case *msg.NamedAs:
		return m.Object.Job()
	}
	return raygo.JobID{}
}

// ofExecutor reports whether only an executor sends this message.
func ofExecutor(m msg.Message) bool {
	switch m.(type) {
	case *msg.Bid, *msg.Done, *msg.Yielded, *msg.Room, *msg.Reserved:
		return true
	}
	return false
}
