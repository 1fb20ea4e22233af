package mesh

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/network/member"
)

// readyWait is how long CheckReady waits for an address that is silent.
const readyWait = 3 * time.Second

// CheckReady returns why this peer cannot take another's place in its cluster yet, or nil.
//
// A link alone proves too little, since peers that were given the same wrong token link to each other. So most of
// those who answer at the addresses that it was told to join must be linked with it, or be itself.
func (m *Mesh) CheckReady(ctx context.Context) error {
	if m == nil {
		return nil
	}
	if role := m.membership.Certificate().Role; role != member.RolePeer {
		return fmt.Errorf("it has joined with the role %s, so it runs no tasks", role)
	}
	addrs := slices.Concat(m.cfg.Bootstrap, m.membership.Addrs)
	found, hasSilent := m.whoIsAt(ctx, addrs)
	strangers := slices.DeleteFunc(slices.Clone(found), func(p string) bool { return p == m.id || m.IsLinked(p) })
	switch {
	case len(strangers) > 0 && 2*len(strangers) >= len(found):
		return fmt.Errorf("it has no link with %d of the %d peers at %s; if this persists, check that their tokens "+
			"are for the same cluster, and see 'raygo status'", len(strangers), len(found), strings.Join(addrs, ", "))
	case m.hasCompany():
		return nil
	case hasSilent:
		return fmt.Errorf("it has not met its cluster at %s; see 'raygo status'", strings.Join(addrs, ", "))
	}
	// Addresses that lead only to this peer say that it is the whole cluster, whomever it remembers.
	if why := m.alone(); why != "" && len(addrs) == 0 {
		return errors.New(why)
	}
	return nil
}

// whoIsAt lists the peers that answer at bootstrap addresses, each once, and reports whether any address is silent.
func (m *Mesh) whoIsAt(ctx context.Context, addrs []string) (found []string, hasSilent bool) {
	ctx, cancel := context.WithTimeout(ctx, readyWait)
	defer cancel()
	answers := make([][]string, len(addrs))
	var dials sync.WaitGroup
	for i, addr := range addrs {
		dials.Go(func() { answers[i] = m.answersAt(ctx, addr) })
	}
	dials.Wait()
	found = slices.Compact(slices.Sorted(slices.Values(slices.Concat(answers...))))
	hasSilent = slices.Contains(found, "")
	return slices.DeleteFunc(found, func(p string) bool { return p == "" }), hasSilent
}

// answersAt lists the peers that answer at one address, with "" for those that do not.
func (m *Mesh) answersAt(ctx context.Context, addr string) (peers []string) {
	if info, err := peer.AddrInfoFromString(addr); err == nil {
		if id := info.ID.String(); id == m.id || m.IsLinked(id) {
			return []string{id}
		}
		return []string{""}
	}
	for _, ofKind := range m.identifyAt(ctx, addr) {
		if slices.Max(ofKind) != "" { // Peers may listen on one kind only.
			peers = append(peers, ofKind...)
		}
	}
	if len(peers) == 0 {
		return []string{""}
	}
	return peers
}
