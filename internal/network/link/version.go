package link

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
)

// sameRelease is what to do about peers of different wire versions.
const sameRelease = "all peers and clients of a cluster need the same release, so stop the older peers, " +
	"install the newer release, start them with their data directories, and rebuild Go programs"

// otherVersion is the refusal of a peer that has another wire version. Both sides show its text.
func (m *Mesh) otherVersion(id peer.ID, theirs uint16) error {
	text := fmt.Sprintf("peer %s runs %s (wire version %d), peer %s runs %s (wire version %d): %s",
		id, m.releaseOf(id), theirs, m.name, m.release(), m.cfg.Hello.Versions[1], sameRelease)
	return &refusal{refusedVersion, text}
}

// explainRefusal completes the text with which another peer has refused this one's version. That of a release up to
// 0.7.0 has only the wire versions.
func (m *Mesh) explainRefusal(id peer.ID, err error) error {
	if strings.Contains(err.Error(), sameRelease) {
		return err
	}
	return &refusal{refusedVersion, fmt.Sprintf("peer %s runs %s, peer %s runs %s: %s",
		id, m.releaseOf(id), m.name, m.release(), sameRelease)}
}

func (m *Mesh) release() string { return "raygo " + cmp.Or(m.cfg.Release, "of an unknown release") }

// releaseOf names the release of a connected peer, by the user agent that it has told libp2p.
func (m *Mesh) releaseOf(id peer.ID) string {
	agent, _ := m.cfg.Host.Peerstore().Get(id, "AgentVersion") // nil before it has told
	if version, ok := strings.CutPrefix(fmt.Sprint(agent), "raygo/"); ok {
		return fmt.Sprintf("raygo %.20s", version)
	}
	return "another release of raygo"
}
