package mesh

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/beat"
)

// seatPause is the time between two dials of an empty seat. It is shorter than a new peer waits to be found before it
// founds a directory of its own.
const seatPause = time.Second

// Seat is an address at which one peer listens at a time, as the head of 'ray start' does. Each comes with an empty
// disk and knows nobody. So the others have to find it, and the one that it replaces is gone for good.
type Seat struct {
	m    *Mesh
	addr string
	// holder is the ID of the last member that was found there.
	holder atomic.Pointer[string]
}

// Seat returns the seat at a multiaddr without an ID.
func (m *Mesh) Seat(addr string) *Seat { return &Seat{m: m, addr: addr} }

// IsLinked reports whether there is a link to the seat's holder.
func (s *Seat) IsLinked() bool {
	holder := s.holder.Load()
	return holder != nil && s.m.IsLinked(*holder)
}

// Run looks for the seat's holder whenever there is no link to it, until ctx ends. Dials overlap, each for up to
// namedWait: one to a lost machine hangs, and meanwhile the name may lead to the next.
func (s *Seat) Run(ctx context.Context) {
	if s.m == nil {
		return
	}
	var dials sync.WaitGroup
	defer dials.Wait()
	for {
		if !s.IsLinked() {
			dials.Go(func() { s.look(ctx) })
		}
		// A large cluster dials as often as the largest full mesh does.
		crowd := 1 + len(s.m.Linked())/DefaultFullMesh
		if !beat.Sleep(ctx, min(seatPause*time.Duration(crowd), searchEvery)) {
			return
		}
	}
}

// look dials the seat once. Only a link proves that who answers there is a member.
func (s *Seat) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, namedWait)
	defer cancel()
	found := s.m.PeersAt(ctx, s.addr)
	if len(found) > 0 && !slices.ContainsFunc(found, s.m.IsLinked) {
		_ = s.m.connectNamed(ctx, s.addr) // the next look tries again
	}
	i := slices.IndexFunc(found, s.m.IsLinked)
	if i < 0 {
		return
	}
	former := s.holder.Swap(&found[i])
	if former == nil || slices.Contains(found, *former) {
		return
	}
	if _, err := s.m.Declare(ctx, []string{*former}, true); err != nil {
		s.m.log.Warn("note that a peer was replaced", "peer", *former, "err", err)
	}
}
