// Package router dispatches each message from another peer to the part of this peer that handles it. It restricts
// clients to their own jobs.
package router

import (
	"context"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/detached"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/jobfiles"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/logwriter"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/memoizer"
	"github.com/raygo/raygo/node/internal/names"
	"github.com/raygo/raygo/node/internal/queryserver"
	"github.com/raygo/raygo/node/internal/remotes"
)

// Handler implements mesh.Handler. The mesh cannot be made without it, and its parts need the mesh. So it is made
// empty, and its fields are set before the mesh runs.
type Handler struct {
	Self     string // this peer's ID
	Version  string
	Loop     *loop.Loop
	Mesh     *mesh.Mesh
	Remotes  *remotes.Table
	Jobs     *jobs.Table
	Files    *jobfiles.Store
	JobLogs  *logwriter.Store
	Memos    *memoizer.Cache
	Detached *detached.Keeper
	Names    *names.Service
	Queries  *queryserver.Server
	Book     *history.Book
}

// LinkUp makes a link known to the core.
func (h *Handler) LinkUp(peer string, role member.Role, up *msg.PeerUp) {
	h.Loop.Turn(func() {
		if h.Remotes.Get(peer) != nil || h.Loop.Stopped() {
			return
		}
		h.Remotes.Up(peer, role != member.RolePeer, up)
		// A member that may only read has no tasks to assign.
		h.Remotes.Get(peer).Reader.Joiner.Long = role.Allows(member.RoleClient)
		h.Book.PeerUp(peer, up.Incarnation) // after the step, which may end attempts of its last incarnation
	})
}

// PeerChanged tells the core what a linked peer offers now.
func (h *Handler) PeerChanged(up *msg.PeerUp) {
	h.Loop.Turn(func() { h.Remotes.Changed(up) })
}

// LinkDown tells the core that a link has ended.
func (h *Handler) LinkDown(peer, reason string) {
	h.Loop.Turn(func() {
		if h.Remotes.Get(peer) != nil {
			h.Jobs.LinkDown(peer)
			h.Names.LinkDown(peer)
			h.Remotes.Down(peer, reason)
		}
	})
}

// PeerDead makes a peer's death known to the core, once its link is down.
func (h *Handler) PeerDead(death *msg.PeerDead) {
	h.Loop.Turn(func() {
		h.Remotes.Dead(death)
	})
}

// LinkMeasured tells the core how far away a peer is, in time for that peer's first bid.
func (h *Handler) LinkMeasured(peer string, rtt time.Duration) {
	h.Loop.Do(&msg.PeerStats{Peer: peer, RTT: rtt})
}

// Frames decodes another core's messages and steps them all in one turn.
func (h *Handler) Frames(peer string, frames [][]byte) error {
	h.Loop.Lock()
	r := h.Remotes.Get(peer)
	h.Loop.Unlock()
	if r == nil {
		return nil
	}
	evs := make([]msg.Event, 0, len(frames))
	for _, frame := range frames {
		k, m, body, err := r.Reader.Read(frame)
		switch {
		case err != nil:
			h.Loop.Do(evs...)
			return err
		case m != nil && r.Client && ofExecutor(m):
			h.Loop.Do(evs...)
			return fmt.Errorf("%T from a member whose role is not to run tasks", m)
		case h.JobLogs.Ignores(m):
		case m != nil && r.Client:
			m = h.filterClient(peer, m)
			if m != nil {
				evs = append(evs, &msg.Received{From: peer, Msg: m})
			}
		case m != nil:
			if rejoin, ok := m.(*msg.Rejoin); ok {
				h.Memos.Rejoined(peer, rejoin)
			}
			evs = append(evs, &msg.Received{From: peer, Msg: m})
		case k == wire.KindLog:
			h.Jobs.ReceiveLog(peer, body)
		case k == wire.KindReadsLogs:
			h.Jobs.ReceiveReadsLogs(peer, body)
		case k == wire.KindPauseLogs:
			h.Jobs.ReceivePauseLogs(peer, body)
		case k == wire.KindMemo:
			r.Do(evs) // they may open its job here, or name its owner
			evs = evs[:0]
			h.Memos.Receive(peer, body)
		}
	}
	r.Do(evs)
	return nil
}

// Reply answers another peer's question.
func (h *Handler) Reply(ctx context.Context, q *mesh.Question) ([]byte, error) {
	peer := q.From
	switch q.Op {
	case wire.OpQuery, wire.OpLook, wire.OpQueryAll:
		return h.Queries.AnswerPeer(ctx, q)
	case wire.OpProgram:
		var ask wire.ProgramAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		if h.Mesh.RoleOf(peer) != member.RolePeer && ask.Archive == "" { // MayFetch guards an archive's bytes
			if err := h.Book.MayUse(h.Mesh.CallerAt(peer), ask.Job); err != nil {
				return nil, err
			}
		}
		a, err := h.Jobs.AnswerProgram(ctx, &ask)
		if err == nil && ask.Archive == "" {
			a.Secrets, err = h.Jobs.SecretsFor(h.Mesh.CallerAt(peer), ask.Job)
		}
		return wire.Encoded(a), err
	case wire.OpShow:
		var ask wire.ShowAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		a, err := h.Detached.Show(peer, &ask)
		return wire.Encoded(a), err
	case wire.OpSafe:
		var ask wire.SafeAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		a, err := h.Detached.AnswerSafe(ctx, peer, &ask)
		return wire.Encoded(a), err
	case wire.OpFolders:
		var ask ipc.FolderAsk
		if err := ipc.Unmarshal(q.Body, &ask); err != nil {
			return nil, err
		}
		a, err := h.Files.AnswerPeer(ctx, peer, &ask)
		return ipc.Marshal(a), err
	case wire.OpCache:
		return h.Memos.AnswerPeer(ctx, peer, q.Body)
	case wire.OpJobNews:
		var news wire.JobNews
		if err := wire.Decoded(q.Body, &news); err != nil {
			return nil, err
		}
		return wire.Encoded(struct{}{}), h.Jobs.Hear(peer, &news)
	case wire.OpName:
		var ask wire.NameAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		a, err := h.Names.Answer(ctx, peer, &ask)
		return wire.Encoded(a), err
	case wire.OpLost:
		var ask wire.LostAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		a, err := h.Mesh.AnswerLost(peer, &ask)
		return wire.Encoded(a), err
	case wire.OpLeave:
		var ask wire.LeaveAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		h.Mesh.Left(peer, ask.Incarnation)
		return wire.Encoded(struct{}{}), nil
	case wire.OpClock:
		return wire.Encoded(&wire.ClockAnswer{Now: time.Now().UnixNano()}), nil
	case wire.OpSole:
		h.Loop.Lock()
		defer h.Loop.Unlock()
		return wire.Encoded(&wire.SoleAnswer{Objects: h.Loop.Core().SoleAt(peer)}), nil
	}
	return nil, model.Fail(model.CodeRefused, "peer %s (raygo %s) does not know question %d", h.Self, h.Version, q.Op)
}
