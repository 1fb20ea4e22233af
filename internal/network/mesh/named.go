package mesh

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	madns "github.com/multiformats/go-multiaddr-dns"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/network/member"
)

// A bootstrap address without an ID stands for whoever listens there. A DNS name may stand for many, as
// that of a headless Service does, and they change. So it is looked up again for as long as the peer runs.
const (
	namedFirst = 250 * time.Millisecond // the pause between rounds doubles from this up to searchEvery
	namedMost  = 8                      // addresses of one name that a round dials; gossip names the rest
	namedWait  = 10 * time.Second       // for one round

	// vacantEvery is the longest pause while no connection can be made. A first peer that starts there
	// waits only a little longer for its cluster before it founds a directory of names.
	vacantEvery = 2 * time.Second
)

// seekNamed dials whoever listens at the addresses that this peer was told to join, until ctx ends. That includes an
// address with an ID while that peer is missing: a reinstalled first machine has a new ID, and knows nobody.
func (m *Mesh) seekNamed(ctx context.Context) error {
	var names sync.WaitGroup
	for _, addr := range slices.Concat(m.cfg.Bootstrap, m.membership.Addrs) {
		addr, id, _ := strings.Cut(addr, "/p2p/")
		if member.WithoutID(addr) && id != m.id && (id == "" || !m.cfg.Client) {
			names.Go(func() { m.follow(ctx, addr, id) })
		}
	}
	names.Wait()
	return nil
}

// follow dials one such address in rounds. id is the peer that is expected there, or "". It warns once if the dials
// fail for long.
func (m *Mesh) follow(ctx context.Context, addr, id string) {
	if id != "" && !beat.Sleep(ctx, vacantEvery) { // The dialer goes first.
		return
	}
	warned := false
	for pause := namedFirst; ; pause = backoff.Next(pause, namedFirst, searchEvery) {
		var err error
		if !m.IsLinked(id) && m.roster.hasTurn() { // or all peers would stay connected to those at the address
			err = m.connectNamed(ctx, addr)
		}
		if err != nil && !warned && pause == searchEvery && !m.Joined() && ctx.Err() == nil {
			warned = true
			m.log.Warn("no member answers at a bootstrap address; still trying", "addr", addr, "err", err)
		}
		if err == nil && m.Joined() {
			pause = min(4*pause, searchEvery)
		}
		wait := pause
		if isVacant(err) || m.IsLinked(id) {
			wait = min(pause, vacantEvery)
		}
		if !beat.Sleep(ctx, wait) {
			return
		}
	}
}

// isVacant reports whether a dial has failed because nothing listens, or the machine is off.
func isVacant(err error) bool {
	failed, ok := errors.AsType[*net.OpError](err)
	return (ok && failed.Op == "dial") || errors.Is(err, syscall.ECONNREFUSED)
}

// connectNamed links to the peers at an address without an ID. It fails if no member is there.
func (m *Mesh) connectNamed(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, namedWait)
	defer cancel()
	found, err := resolveSome(ctx, addr)
	if err != nil {
		return err
	}
	errs := make([]error, len(found))
	var dials sync.WaitGroup
	for i := range errs {
		dials.Go(func() { errs[i] = m.connectAt(ctx, found[i]) })
	}
	dials.Wait()
	for _, err := range errs {
		if err == nil {
			return nil
		}
	}
	return errors.Join(errs...)
}

// resolveSome returns up to namedMost of the IP addresses that an address stands for, and at least one.
func resolveSome(ctx context.Context, addr string) ([]ma.Multiaddr, error) {
	name, err := ma.NewMultiaddr(addr)
	if err != nil {
		return nil, err
	}
	found, err := madns.DefaultResolver.Resolve(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, errors.New("the name has no address")
	}
	rand.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
	return found[:min(len(found), namedMost)], nil
}

// PeersAt returns the peers that a bootstrap address stands for, of which this one may be one. It returns none unless
// all its IPv4 addresses answer, or all its IPv6 ones: peers may listen on one kind only.
func (m *Mesh) PeersAt(ctx context.Context, addr string) (peers []string) {
	if info, err := peer.AddrInfoFromString(addr); err == nil {
		return []string{info.ID.String()}
	}
	ctx, cancel := context.WithTimeout(ctx, namedWait)
	defer cancel()
	for _, ofKind := range m.identifyAt(ctx, addr) {
		if !slices.Contains(ofKind, "") {
			peers = append(peers, ofKind...)
		}
	}
	return peers
}

// identifyAt asks who listens at the IP addresses of an address without an ID. It returns the IDs for IPv4 and for
// IPv6, by the protocol's code, with "" where nobody answers.
func (m *Mesh) identifyAt(ctx context.Context, addr string) map[int][]string {
	found, _ := resolveSome(ctx, addr) // follow warns of what fails
	ids := make([]peer.ID, len(found))
	var dials sync.WaitGroup
	for i := range found {
		dials.Go(func() { ids[i], _ = m.membership.Identify(ctx, found[i]) })
	}
	dials.Wait()
	byKind := map[int][]string{}
	for i, at := range found {
		byKind[at[0].Code()] = append(byKind[at[0].Code()], ids[i].String())
	}
	return byKind
}

// connectAt links to the peer at an IP address, unless that is this one.
func (m *Mesh) connectAt(ctx context.Context, at ma.Multiaddr) error {
	id, err := m.membership.Identify(ctx, at)
	if err != nil || id.String() == m.id {
		return err
	}
	return m.Links.Connect(ctx, at.String()+"/p2p/"+id.String())
}
