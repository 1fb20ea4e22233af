package mesh

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
)

// Membership describes this peer's place in its cluster.
func (m *Mesh) Membership() *ipc.Membership {
	if m == nil || m.membership.Loopback {
		return &ipc.Membership{Warnings: m.Warnings()}
	}
	return &ipc.Membership{Cluster: m.membership.ClusterID(), Warnings: m.Warnings()}
}

// Warnings says what is wrong with this peer's membership and links, or soon will be.
func (m *Mesh) Warnings() (all []ipc.Warning) {
	if m == nil {
		return nil
	}
	warn := func(peer, text string) { all = append(all, ipc.Warning{Text: text, Peers: []string{peer}}) }
	for _, text := range m.membership.Certificate().Warnings(time.Now()) {
		warn(m.id, text)
	}
	if err := m.shutOut(); err != nil {
		warn(m.id, err.Error())
	} else if why := m.alone(); why != "" {
		warn(m.id, why)
	}
	for _, r := range m.membership.Refusals() {
		switch peer := r.Peer.String(); {
		case m.IsLinked(peer) || r.There && (member.Final(r.Err) || m.membership.Denied(r.Peer)):
		case r.There:
			warn(peer, "it refuses the certificate of another member: "+r.Err.Error())
		default:
			warn(peer, "refused: "+r.Err.Error())
		}
	}
	for _, l := range m.Links.Peers() {
		if l.OtherVersion {
			warn(l.Peer, "refused for its version: "+l.Err)
		}
	}
	if text := m.graceOverruled(); text != "" {
		warn(m.id, text)
	}
	if m.known.newer != nil {
		warn(m.id, "it remembers no peers: "+m.known.newer.Error())
	}
	if m.onlyLoopback() {
		warn(m.id, "it listens on loopback only, so other machines cannot dial it: start it with --listen")
	}
	return all
}

// shutOut returns why a member has refused this peer, if the reason is one for which every member will.
func (m *Mesh) shutOut() error {
	for _, r := range m.membership.Refusals() {
		if r.There && member.Final(r.Err) {
			return fmt.Errorf("%w; it can join again with a new token; if its own ID was revoked, it also needs a "+
				"new data directory", r.Err)
		}
	}
	return nil
}

// hasCompany reports whether there is a link to a member of the role peer.
func (m *Mesh) hasCompany() bool {
	isPeer := func(p string) bool { return m.RoleOf(p) == member.RolePeer }
	// A connected peer is nearly always found, which spares listing all idle links.
	return slices.ContainsFunc(m.Connected(), isPeer) || slices.ContainsFunc(m.Linked(), isPeer)
}

// alone says why this peer has no link to the peers that it expects, or returns "".
func (m *Mesh) alone() string {
	if m.hasCompany() {
		return ""
	}
	expected := m.known.expected()
	var failed error
	if err := m.seekErr.Load(); err != nil {
		failed = *err
	}
	for _, l := range m.Links.Peers() {
		if !l.Kept || l.Err == "" {
			continue
		}
		if !m.known.Has(l.Peer) {
			expected++
		}
		failed = cmp.Or(failed, errors.New(l.Err))
	}
	if expected == 0 || failed == nil {
		return ""
	}
	return fmt.Sprintf("it is alone: no peer that it knows answers (%s); it keeps dialling them at %s; if their "+
		"addresses have changed, start it with --bootstrap or --mdns; a peer behind a router needs --announce",
		strings.TrimLeft(dialFailure(failed), " *"),
		listAddrs(slices.Concat(m.cfg.Bootstrap, m.membership.Addrs, m.known.Addrs())))
}

// onlyLoopback reports whether this peer works with other machines that cannot dial it.
func (m *Mesh) onlyLoopback() bool {
	if !m.cfg.KeepPort || m.membership.Loopback || len(m.cfg.Host.Announce) > 0 {
		return false
	}
	for _, l := range m.Links.Peers() {
		if l.Up && fromElsewhere(l.Addr) {
			return true
		}
	}
	return false
}
