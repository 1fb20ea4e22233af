package names

import (
	"context"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// dialTime is how long a peer that has just started needs to find the others, if they run.
	dialTime = 3 * time.Second
	// firstLook is the first pause between two looks at the addresses. It doubles up to dialTime.
	firstLook = 200 * time.Millisecond
)

// Bootstrap is how a peer was told to find its cluster. That decides whether it may found the registry.
type Bootstrap struct {
	// Addrs are those of --bootstrap. All peers may be given the same ones.
	Addrs []string
	// Admitted says that the peer came by an invite or a token, and Inviters are the addresses in that.
	Admitted bool
	Inviters []string
	MDNS     bool
	// MayReplace says that the peer may take the place of one whose cluster still runs, and will dial it.
	MayReplace bool
	// MayBeReinstalled says that the peer was given its cluster's key and a port, so others may know its address.
	MayBeReinstalled bool
}

// meetWait returns the MeetWait of the registry's start.
func (s *Service) meetWait() time.Duration {
	switch b := &s.Bootstrap; {
	case s.Mesh == nil:
		return 0
	case len(b.Addrs)+len(b.Inviters) > 0, b.Admitted && b.MDNS:
		return -1
	case b.MDNS || b.MayReplace || len(s.Mesh.Absent()) > 0:
		return dialTime
	}
	return 0
}

// followBootstrap tells the core where this peer's addresses lead, until it knows of a registry or may found one.
func (s *Service) followBootstrap(ctx context.Context) {
	began := time.Now()
	joining := began // when it last was
	for pause := firstLook; beat.Sleep(ctx, pause); pause = backoff.Next(pause, firstLook, dialTime) {
		if len(s.view().Voters) > 0 {
			return
		}
		e := s.lookAtBootstrap(ctx, time.Since(began))
		switch {
		case e.Standing == msg.Joining:
			joining = time.Now()
		case e.Standing == msg.Joined && time.Since(joining) < dialTime: // A first peer may be about to link.
			e.Standing = msg.Joining
		}
		s.Loop.Do(e)
		if e.Standing == msg.First {
			return
		}
	}
}

// lookAtBootstrap finds this peer's standing, after it has run for some time. It is a first peer if one address is its
// own and all have answered. The peer at the head of the list waits for the rest only as for any unreachable peer, so
// that a cluster can begin before all its machines are there.
func (s *Service) lookAtBootstrap(ctx context.Context, ranFor time.Duration) *msg.RegistryBootstrap {
	b := &s.Bootstrap
	s.Loop.Lock()
	isPatienceOver := ranFor > msg.DeadAfter(s.Loop.Core().Grace())
	s.Loop.Unlock()
	standing := msg.Joining
	if len(s.Mesh.Linked()) > 0 {
		standing = msg.Joined
	}
	for i, addr := range slices.Concat(b.Addrs, b.Inviters) {
		peers := s.Mesh.PeersAt(ctx, addr)
		if len(peers) == 0 || slices.ContainsFunc(peers, s.isUnheard) {
			return &msg.RegistryBootstrap{Standing: msg.Joining, Unanswered: addr}
		}
		if !slices.Contains(peers, s.Self) {
			continue
		}
		standing = msg.First
		if i == 0 && isPatienceOver && len(b.Inviters) == 0 {
			break
		}
	}
	return &msg.RegistryBootstrap{Standing: standing}
}

// isUnheard reports whether another peer may have a registry of which it cannot tell this one.
func (s *Service) isUnheard(peer string) bool {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	p := s.Loop.Core().Presence(peer)
	return peer != s.Self && !p.Alive() && p.MayReturn()
}
