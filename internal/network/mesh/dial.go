package mesh

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/sec"
	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/network/member"
)

// How other peers are sought.
const (
	seekEvery = 250 * time.Millisecond // how often to look for new peers
	saveEvery = 2 * time.Second        // how often to save the known peers, and look at addresses and needs
	goneFor   = time.Minute            // how long to keep dialling a dead peer; search goes on from there
	maxKept   = 2048                   // peers that are dialled
)

// target is a peer that is dialled whenever there is no link to it.
type target struct {
	// configured are the addresses that the user gave. A peer that has any is always dialled again.
	configured []string
	// addrs are the addresses that the peer has announced itself.
	addrs []string
	// until is when dialling stops. It has no effect on a peer that is configured, linked or awaited.
	until time.Time
	// awaited says that the peer is unreachable and its grace period is running, so it is dialled often.
	awaited bool
	// released says that a configured peer is not dialled for now, because its link may go idle.
	released bool
}

// dialer decides which peers to keep links to: the configured ones, those of earlier runs, and
// those that gossip names. One goroutine owns it.
type dialer struct {
	m *Mesh
	// kept has the peers that are dialled, by peer ID.
	kept map[string]*target
	// overflowed says that a peer was ignored because of maxKept. A review takes all peers once there is room.
	overflowed bool
}

// keepLinks runs the dialer until ctx ends. It also saves the known peers and follows this peer's own addresses.
func (m *Mesh) keepLinks(ctx context.Context) error {
	s := &dialer{m: m, kept: map[string]*target{}}
	now := time.Now()
	for _, addr := range slices.Concat(m.cfg.Bootstrap, m.membership.Addrs) {
		if !member.WithoutID(addr) { // seekNamed has those
			s.configured(addr)
		}
	}
	for id := range s.kept {
		m.Links.Alive(id) // dial at once: it has not heard of this peer, so it will not dial first
	}
	known := m.known.ranked(now)
	for _, p := range known[:min(len(known), likeliest)] { // gossip names the others that run
		s.want(p.Peer, p.Addrs, now.Add(goneFor))
	}
	tick := m.roster.reviews
	defer tick.Stop()
	save := beat.New(saveEvery)
	defer save.Stop()
	saveKnown := func() { m.cfg.Disk.Note(knownSubject, m.known.save()) }
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			s.reconcile(time.Now())
			tick.Next()
		case p := <-m.near:
			var addrs []string
			for _, a := range p.Addrs {
				addrs = append(addrs, a.String()+"/p2p/"+p.ID.String())
			}
			s.want(p.ID.String(), addrs, time.Now().Add(goneFor))
		case <-save.C:
			save.Next()
			m.followAddrs()
			m.roster.wantNeeded(time.Now())
			if m.known.saveIsDue(time.Now()) {
				saveKnown()
			}
		case <-m.known.urgent:
			saveKnown()
		}
	}
}

// configured dials an address for as long as this peer runs.
func (s *dialer) configured(addr string) {
	info, err := peer.AddrInfoFromString(addr)
	if err != nil {
		s.m.log.Warn("ignoring a bad bootstrap address", "addr", addr, "err", err)
		return
	}
	id := info.ID.String()
	if id == s.m.id {
		return
	}
	var addrs []string
	if have := s.kept[id]; have != nil {
		addrs = have.configured
	}
	s.kept[id] = &target{configured: append(addrs, addr)}
	if err := s.m.Links.Keep(id, s.kept[id].configured...); err != nil {
		s.m.log.Warn("dial a peer", "peer", id, "err", err)
	}
}

// want keeps dialling a peer until the given time. A new peer is ignored once maxKept are dialled.
func (s *dialer) want(id string, addrs []string, until time.Time) {
	if id == s.m.id || len(addrs) == 0 && !s.m.roster.needsRelayTo(id) {
		return
	}
	addrs = addrs[:min(len(addrs), maxAddrs)]
	have := s.kept[id]
	switch {
	case have == nil && len(s.kept) >= maxKept:
		s.overflowed = true
		return
	case have == nil:
		have = &target{}
		s.kept[id] = have
	case slices.Equal(have.addrs, addrs):
		have.until = until
		return
	}
	have.addrs, have.until = addrs, until
	s.keep(id, have)
}

// keep has package link dial a peer at all its addresses whenever there is no link to it.
func (s *dialer) keep(id string, p *target) {
	p.released = false
	if err := s.m.Links.Keep(id, slices.Concat(p.configured, p.addrs)...); err != nil {
		s.m.log.Warn("dial a peer", "peer", id, "err", err)
	}
	if s.m.cfg.Client {
		s.m.Links.Alive(id) // No peer dials a client, so there is nobody to wait for.
	}
}

// release stops dialling a peer whose link may go idle.
func (s *dialer) release(id string, p *target) {
	if !p.released {
		p.released, p.awaited = true, false
		s.m.Links.Await(id, false)
		s.m.Links.Forget(id)
	}
	if len(p.configured) == 0 {
		delete(s.kept, id)
	}
}

// review chooses the neighbours, starts dialling them, and gives the other peers idle links. It also updates the
// grace period and the DHT. It looks only at the peers that have changed.
func (s *dialer) review(now time.Time) {
	w := s.m.roster
	all := s.overflowed && len(s.kept) < maxKept
	s.overflowed = s.overflowed && !all
	changed, unmet := w.choose(all)
	for _, id := range unmet {
		w.assume(id)
	}
	for _, a := range w.dialTargets(changed, now) {
		if a.until.After(now) {
			s.want(a.peer, a.addrs, a.until)
		}
	}
	s.m.agreeOnGrace()
	for _, id := range changed {
		if p, err := peer.Decode(id); err == nil {
			s.m.DHT.MemberChanged(p)
		}
	}
}

// reconcile brings the set of dialled peers in line with the roster. It stops dialling peers that are long gone or are
// no neighbours, and has unreachable ones dialled often during their grace period.
func (s *dialer) reconcile(now time.Time) {
	w := s.m.roster
	if w.hasChanged() {
		s.review(now)
	}
	w.followUp(now)
	s.m.announceIfStaying(now)
	for id, p := range s.kept {
		if w.mayGoIdle(id) {
			s.release(id, p)
			continue
		}
		if p.released {
			s.keep(id, p)
		}
		linked := s.m.IsLinked(id)
		if linked {
			p.until = now.Add(goneFor)
		}
		if !linked || s.m.cfg.Client { // A client also waits for its first job.
			w.reviews.Stir()
		}
		awaited := !linked && w.redialsOften(id) && s.m.isAwaited(id)
		if awaited != p.awaited {
			p.awaited = awaited
			s.m.Links.Await(id, awaited)
		}
		if len(p.configured) == 0 && now.After(p.until) && !linked && !awaited {
			delete(s.kept, id)
			s.m.Links.Forget(id)
		}
	}
}

// How long a client looks for its cluster before it serves.
const (
	meetWait  = 10 * time.Second // for the first peer
	meetOther = time.Second      // for the other peers that it names
	meetLook  = 5 * time.Millisecond
	meetAgain = 2 * time.Second // for a last dial, to report why it fails
)

// Meet waits until a client has links to its cluster, and fails if no peer answers in ten seconds.
// For other peers it returns at once.
func (m *Mesh) Meet() error {
	if m == nil || !m.cfg.Client {
		return nil
	}
	begin := time.Now()
	first := time.Time{}
	for {
		linked, all := m.roster.met()
		switch refused := m.refused(); {
		case linked > 0 && !all && m.host.IsDetouring() && time.Since(begin) < meetWait:
			first = time.Now()
		case linked == 0 && refused != nil && (member.Final(refused) || time.Since(begin) > meetWait):
			return refused
		case linked == 0 && m.hasWrongSecret():
			return fmt.Errorf("the peer at %s is in another cluster than the one that this machine's secret belongs to",
				m.cfg.Bootstrap[0])
		case linked > 0 && first.IsZero():
			first = time.Now()
		case linked > 0 && (all || time.Since(first) > meetOther):
			return nil
		case linked == 0 && time.Since(begin) > meetWait:
			return fmt.Errorf("no peer of this cluster answers at %s within %s: %s",
				strings.Join(m.cfg.Bootstrap, ", "), meetWait, m.whyNot())
		}
		select {
		case <-m.ctx.Done():
			return nil
		case <-time.After(meetLook):
		}
	}
}

// hasWrongSecret reports whether this peer's key comes from a secret, and its only address has led to another cluster.
func (m *Mesh) hasWrongSecret() bool {
	isStranger := func(r member.Refusal) bool { return errors.Is(r.Err, member.ErrCluster) }
	return m.membership.Authority.IsDerived() && len(m.cfg.Bootstrap) == 1 &&
		slices.ContainsFunc(m.membership.Refusals(), isStranger)
}

// refused returns why a member refuses this peer, or nil.
func (m *Mesh) refused() error {
	if err := m.shutOut(); err != nil {
		return err
	}
	for _, r := range m.membership.Refusals() {
		if r.There {
			return fmt.Errorf("peer %s refuses this one: %w", r.Peer, r.Err)
		}
	}
	for _, l := range m.Links.Peers() {
		if l.OtherVersion {
			return errors.New(l.Err)
		}
	}
	return nil
}

// whyNot dials the bootstrap addresses once more and explains the failures.
func (m *Mesh) whyNot() string {
	ctx, cancel := context.WithTimeout(m.ctx, meetAgain)
	defer cancel()
	var why []string
	for _, addr := range m.cfg.Bootstrap {
		if member.WithoutID(addr) {
			why = append(why, dialFailure(m.connectNamed(ctx, addr)))
		} else {
			why = append(why, dialFailure(m.Links.Connect(ctx, addr)))
		}
	}
	return strings.Join(slices.Compact(why), "; ")
}

// dialFailure is the error of a dial in a user's words.
func dialFailure(err error) string {
	var other sec.ErrPeerIDMismatch
	switch {
	case err == nil:
		return "it answered only after that: try again"
	case errors.As(err, &other):
		return fmt.Sprintf("the peer there has another ID, %s", other.Actual)
	case errors.Is(err, unix.ECONNREFUSED):
		return "the connection was refused: nothing listens there"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return "the connection timed out"
	}
	text := err.Error() // one line for each address that was tried
	return text[strings.LastIndexByte(text, '\n')+1:]
}
