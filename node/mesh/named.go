package mesh

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	madns "github.com/multiformats/go-multiaddr-dns"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/member"
)

// A bootstrap address without an ID stands for whoever listens there. A DNS name may stand for many, as
// that of a headless Service does, and they change. So it is looked up again for as long as the peer runs.
const (
	namedFirst = 250 * time.Millisecond // the pause between rounds doubles from this up to searchEvery
	namedMost  = 8                      // addresses of one name that a round dials; gossip names the rest
	namedWait  = 10 * time.Second       // for one round
)

// seekNamed dials the bootstrap addresses that have no ID, until ctx ends.
func (m *Mesh) seekNamed(ctx context.Context) error {
	var names sync.WaitGroup
	for _, addr := range m.cfg.Bootstrap {
		if member.WithoutID(addr) {
			names.Go(func() { m.follow(ctx, addr) })
		}
	}
	names.Wait()
	return nil
}

// follow dials one such address in rounds. It warns once if that fails for long.
func (m *Mesh) follow(ctx context.Context, addr string) {
	warned := false
	for pause := namedFirst; ; pause = backoff.Next(pause, namedFirst, searchEvery) {
		var err error
		if m.roster.hasTurn() { // or all peers would stay connected to those at the address
			err = m.connectNamed(ctx, addr)
		}
		if err != nil && !warned && pause == searchEvery && !m.Joined() && ctx.Err() == nil {
			warned = true
			m.log.Warn("no member answers at a bootstrap address; still trying", "addr", addr, "err", err)
		}
		if err == nil && m.Joined() {
			pause = min(4*pause, searchEvery)
		}
		if !beat.Sleep(ctx, pause) {
			return
		}
	}
}

// connectNamed links to the peers at an address without an ID. It fails if no member is there.
func (m *Mesh) connectNamed(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, namedWait)
	defer cancel()
	name, err := ma.NewMultiaddr(addr)
	if err != nil {
		return err
	}
	found, err := madns.DefaultResolver.Resolve(ctx, name)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return errors.New("the name has no address")
	}
	rand.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
	errs := make([]error, min(len(found), namedMost))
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

// connectAt links to the peer at an IP address, unless that is this one.
func (m *Mesh) connectAt(ctx context.Context, at ma.Multiaddr) error {
	id, err := m.membership.Identify(ctx, at)
	if err != nil || id.String() == m.id {
		return err
	}
	return m.Links.Connect(ctx, at.String()+"/p2p/"+id.String())
}
