package router

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/swarm"
)

// A client may speak only about its own jobs: see member.Caller. This file enforces that.

// MayFetch lets peers fetch anything, because they run any job's tasks. A client may fetch only
// from its own jobs.
func (h *Handler) MayFetch(id string, k swarm.Key) bool {
	if h.Mesh.RoleOf(id) == member.RolePeer {
		return true
	}
	w := h.Mesh.CallerAt(id)
	if !k.Object.IsZero() {
		return w.MayUse(h.Book.IdentityOf(k.Object.Job()))
	}
	if w.HasKey {
		return true
	}
	h.Loop.Lock()
	defer h.Loop.Unlock()
	for j := range h.Jobs.All() {
		if (j.CID() == k.CID.String() || j.HasArchive(k.CID.String())) && w.MayUse(j.BelongsTo) {
			return true
		}
	}
	return false
}

// filterClient returns the part of a client's message that the core may get, or nil. About another identity's job, a
// client may only say that it has no part in it, which a new owner waits to hear.
func (h *Handler) filterClient(client string, m msg.Message) msg.Message {
	if d, ok := m.(*msg.Registry); ok {
		return ownPart(h.Mesh.CallerAt(client).User(), d, h.isUnknown)
	}
	if holds, ok := m.(*msg.Holds); ok {
		for _, id := range holds.Objects {
			if !h.clientMayUse(client, id.Job()) {
				return nil
			}
		}
		return m
	}
	if id := aboutJob(m); id.IsZero() || h.clientMayUse(client, id) {
		return m
	}
	if m, ok := m.(*msg.Rejoin); ok {
		return &msg.Rejoin{Job: m.Job, Term: m.Term}
	}
	return nil
}

// ownPart returns the part of a message to the registry of names that a client may send. It may ask and report about
// its own user, and has no part in replicating or founding the registry. Unknown peers are removed, so that it cannot
// make this peer wait for one that does not exist.
func ownPart(user string, m *msg.Registry, isUnknown func(peer string) bool) *msg.Registry {
	own := &msg.Registry{Cancel: m.Cancel, Request: m.Request, Checked: m.Checked, Report: m.Report}
	if m.Request != nil {
		m.Request.Key.User, m.Request.Peers = user, slices.DeleteFunc(m.Request.Peers, isUnknown)
	}
	if m.Checked != nil {
		m.Checked.Check.Key.User, m.Checked.Peers = user, slices.DeleteFunc(m.Checked.Peers, isUnknown)
	}
	if m.Report != nil {
		m.Report.Names = slices.DeleteFunc(m.Report.Names, func(n msg.ReportedName) bool { return n.Key.User != user })
		m.Report.Logs = nil // They could be of any user.
	}
	return own
}

// isUnknown reports whether the core has never heard of a peer.
func (h *Handler) isUnknown(peer string) bool {
	h.Loop.Lock()
	defer h.Loop.Unlock()
	return peer != h.Self && h.Loop.Core().Presence(peer).Since.IsZero()
}

// clientMayUse reports whether a client may speak about a job. It may about any job that does not run here.
func (h *Handler) clientMayUse(client string, id model.JobID) bool {
	j := h.Jobs.Find(id)
	return j == nil || h.Mesh.CallerAt(client).MayUse(j.BelongsTo)
}

// aboutJob returns the job that a message would give its sender a part in. It returns zero for
// other messages, which have no effect without such a part.
func aboutJob(m msg.Message) model.JobID {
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
	return model.JobID{}
}

// ofExecutor reports whether only a peer that runs tasks sends this kind of message.
func ofExecutor(m msg.Message) bool {
	switch m.(type) {
	case *msg.Bid, *msg.Done, *msg.Yielded, *msg.Fetched, *msg.Capacity, *msg.Reserved:
		return true
	}
	return false
}
