package node

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/node/host"
	"github.com/raygo/raygo/node/inspect"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/mesh"
	"github.com/raygo/raygo/node/python"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// meshHandler is the peer as the mesh sees it: a mesh.Handler.
type meshHandler struct{ n *Node }

// openMesh prepares the links to other peers. Nothing is sent before Run.
func (n *Node) openMesh(key crypto.PrivKey, known *mesh.Known) (err error) {
	if n.membership == nil {
		return nil
	}
	c := &n.cfg
	cfg := mesh.Config{
		Dir: n.dir.path, Membership: n.membership, Known: known, Bootstrap: c.Bootstrap,
		Client: c.Client, KeepPort: len(c.Listen) == 0 && !c.Private && !c.Client,
		RequireIsolation: c.RequireIsolation, Store: n.store, Programs: n.programs.Path,
		Handler: meshHandler{n}, Registerer: n.metrics.registry, Logger: n.log,
		Host: host.Config{
			Key: key, Listen: c.Listen, Announce: c.Announce, QUIC: c.QUIC, Relay: c.Relay,
			HolePunch: c.HolePunch, PortMap: c.PortMap, Reach: c.Reach, MDNS: c.MDNS,
		},
		Advert: gossip.Advert{
			Peer: n.id, Labels: c.Labels, Platform: platform, Tier: n.tier(), Version: Version, HTTP: n.http,
			Pythons: python.Versions(n.pythons),
		},
	}
	if n.jobLogs.objects != nil {
		cfg.Saved = n.jobLogs.objects
	}
	if !c.Client {
		cfg.Advert.Totals = map[string]raygo.Quantity{
			raygo.CPU:    n.res.CPU,
			raygo.Memory: raygo.Quantity(n.res.Memory),
			raygo.GPU:    raygo.Quantity(len(n.res.GPUIDs)) * raygo.Unit,
		}
		maps.Copy(cfg.Advert.Totals, n.res.Custom)
	}
	if s := c.Simulation; s != nil {
		cfg.Host.Transport = libp2p.ChainOptions(s.Transport, n.membership.Security())
	}
	n.mesh, err = mesh.New(n.ctx, cfg)
	return orChoose(err, "--listen")
}

// LinkUp makes a link known to the core.
func (h meshHandler) LinkUp(peer string, role member.Role, up *msg.PeerUp) {
	n := h.n
	n.turn(func() {
		if n.remotes[peer] != nil || n.stopped {
			return
		}
		n.remotes[peer] = &remote{n: n, id: peer, client: role != member.RolePeer}
		delete(n.dead, peer)
		n.step(up)
		n.book.PeerUp(peer, up.Incarnation) // after the step, which may end attempts of its last incarnation
	})
}

// PeerChanged tells the core what a linked peer offers now.
func (h meshHandler) PeerChanged(up *msg.PeerUp) {
	h.n.turn(func() {
		if h.n.remotes[up.Peer] != nil {
			h.n.step(up)
		}
	})
}

// LinkDown tells the core that a link has ended.
func (h meshHandler) LinkDown(peer, reason string) {
	n := h.n
	n.turn(func() {
		if n.remotes[peer] == nil {
			return
		}
		delete(n.remotes, peer)
		for _, j := range n.jobs {
			delete(j.readers, peer)
			if j.reads == peer {
				j.reads = ""
			}
		}
		n.step(&msg.PeerDown{Peer: peer, Reason: reason})
		if death, dead := n.dead[peer]; dead {
			delete(n.dead, peer)
			n.step(death)
		}
	})
}

// PeerDead makes a peer's death known to the core, once its link is down.
func (h meshHandler) PeerDead(peer, reason string, exited bool) {
	death := &msg.PeerDead{Peer: peer, Reason: reason, Exited: exited}
	n := h.n
	n.turn(func() {
		if n.remotes[peer] != nil {
			n.dead[peer] = death
		} else {
			n.step(death)
		}
	})
}

// Frames decodes another core's messages and steps them all in one turn.
func (h meshHandler) Frames(peer string, frames [][]byte) error {
	n := h.n
	n.mu.Lock()
	r := n.remotes[peer]
	n.mu.Unlock()
	if r == nil {
		return nil
	}
	evs := make([]msg.Event, 0, len(frames))
	for _, frame := range frames {
		k, m, body, err := r.reader.Read(frame)
		switch {
		case err != nil:
			n.do(evs...)
			return err
		case m != nil && r.client && ofExecutor(m):
			n.do(evs...)
			return fmt.Errorf("%T from a member whose role is not to run tasks", m)
		case n.jobLogs.ignores(m):
		case m != nil && r.client:
			if m = r.heed(m); m != nil {
				evs = append(evs, &msg.Received{From: peer, Msg: m})
			}
		case m != nil:
			if rejoin, ok := m.(*msg.Rejoin); ok {
				r.rejoined(rejoin)
			}
			evs = append(evs, &msg.Received{From: peer, Msg: m})
		case k == wire.KindLog:
			r.foreignLog(body)
		case k == wire.KindReadsLogs:
			r.readsLogs(body)
		case k == wire.KindPauseLogs:
			r.pauseLogs(body)
		case k == wire.KindMemo:
			r.do(evs) // they may open its job here, or name its owner
			evs = evs[:0]
			r.sharedMemo(body)
		}
	}
	r.do(evs)
	return nil
}

// Reply answers another peer's question.
func (h meshHandler) Reply(ctx context.Context, q *mesh.Question) ([]byte, error) {
	n, peer := h.n, q.From
	switch q.Op {
	case wire.OpQuery, wire.OpLook, wire.OpQueryAll:
		return h.replyQuery(ctx, q)
	case wire.OpProgram:
		var ask wire.ProgramAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		if n.mesh.RoleOf(peer) != member.RolePeer {
			if err := n.book.MayUse(n.mesh.CallerAt(peer), ask.Job); err != nil {
				return nil, err
			}
		}
		a, err := h.programAnswer(ctx, &ask)
		return wire.Encoded(a), err
	case wire.OpShow:
		var ask wire.ShowAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		a, err := n.detached.show(peer, ask.Job)
		return wire.Encoded(a), err
	case wire.OpSafe:
		var ask wire.SafeAsk
		if err := wire.Decoded(q.Body, &ask); err != nil {
			return nil, err
		}
		a, err := n.detached.answerSafe(ctx, peer, &ask)
		return wire.Encoded(a), err
	case wire.OpClock:
		return wire.Encoded(&wire.ClockAnswer{Now: time.Now().UnixNano()}), nil
	case wire.OpSole:
		n.mu.Lock()
		defer n.mu.Unlock()
		return wire.Encoded(&wire.SoleAnswer{Objects: n.core.SoleAt(peer)}), nil
	}
	return nil, raygo.Fail(raygo.CodeRefused, "peer %s (raygo %s) does not know question %d", n.id, Version, q.Op)
}

// replyQuery answers what a command asked of another peer.
func (h meshHandler) replyQuery(ctx context.Context, ask *mesh.Question) (last []byte, err error) {
	var q ipc.Query
	if err := ipc.Unmarshal(ask.Body, &q); err != nil {
		return nil, err
	}
	if err := h.n.mesh.MayQuery(ask.From, q.Op); err != nil {
		return nil, err
	}
	a := &inspect.Asker{
		Wide: ask.Op == wire.OpQueryAll, Lists: ask.Lists, Part: ask.Part,
		Gone: func() bool { return ctx.Err() != nil },
	}
	if ask.Op == wire.OpQuery {
		a.Caller = h.n.mesh.CallerAt(ask.From)
	}
	err = h.n.inspector.Answer(ctx, a, &q, func(b []byte) error { last = b; return nil })
	return last, err
}
