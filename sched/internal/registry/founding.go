package registry

import (
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// The peers do not vote on a founding: how they were started decides (msg.Standing). The cluster's first peer founds
// the registry as soon as it has company or a request, and from then on it is a voter like any other. Should two
// peers found at once, a registry that has stored nothing gives way (rivals.go).

// founder is what decides whether this peer founds the registry. None of it matters once there is a charter.
type founder struct {
	// bootstrap is where the addresses lead that this peer was told to join.
	bootstrap msg.RegistryBootstrap

	// remembered are the peers that earlier runs have met. Any of them may have a registry.
	remembered []string

	// meetsOne says that this peer is a first one as soon as it has a link.
	meetsOne bool

	// standing is what this peer's status says of it.
	standing msg.Standing
}

// prepareFounding takes from the registry's start how this peer came to its cluster.
func (d *Registry) prepareFounding(e *msg.RegistryStart) {
	d.remembered, d.meetsOne = e.Remembered, e.MeetsOne
	becomeFirst := func() {
		d.bootstrap.Standing = msg.First
		d.dirty = true
	}
	switch {
	case e.MeetWait == 0:
		becomeFirst()
	case e.MeetWait > 0:
		d.step.After(e.MeetWait, becomeFirst)
	}
}

// found begins the registry if there is none, and it falls to this peer.
func (d *Registry) found() {
	if d.isFounded() || d.isClient || d.voter != nil {
		return
	}
	standing := d.bootstrap.Standing
	if d.meetsOne && len(d.links) > 0 {
		standing = msg.First
	}
	if len(d.awaitedAcquaintances()) > 0 {
		standing = msg.Joining
	}
	if standing != d.standing {
		d.standing = standing
		d.announce()
	}
	isWanted := len(d.links)+len(d.requests)+len(d.unreported) > 0
	if isWanted && d.foundingObstacle() == "" {
		d.step.Emit(&msg.RegistryFounded{})
		d.begin(msg.Founding{}, newState())
	}
}

// awaitedAcquaintances lists the remembered peers that have to be heard before a founding. Every peer stores the
// charter, so one in reach speaks for those that are declared dead.
func (d *Registry) awaitedAcquaintances() (peers []string) {
	isAlone := !slices.ContainsFunc(d.remembered, d.reaches)
	for _, peer := range d.remembered {
		if p := d.presence.Watch(peer); p.WaitedFor() || (isAlone && p.MayReturn()) {
			peers = append(peers, peer)
		}
	}
	return peers
}

// foundingObstacle says why this peer does not found the registry now, or is empty.
func (d *Registry) foundingObstacle() string {
	const advice = "if the cluster has no name registry, run 'raygo recover names' at that peer"
	if peers := d.awaitedAcquaintances(); len(peers) > 0 {
		return fmt.Sprintf("peer %s reaches too few peers of its cluster, and is missing %s; %s",
			d.self, some(peers), recoverAdvice)
	}
	switch {
	case d.standing != msg.Joining:
	case d.bootstrap.Unanswered != "":
		return fmt.Sprintf("peer %s has not met its cluster at %s yet; %s", d.self, d.bootstrap.Unanswered, advice)
	default:
		return fmt.Sprintf("peer %s has not met its cluster yet; %s", d.self, advice)
	}
	for _, peer := range d.linkedPeers() {
		switch l := d.links[peer]; {
		case l.isIdle: // The connected peers would have passed its charter on.
		case l.status == nil:
			return fmt.Sprintf("peer %s has not said whether it knows of a name registry", peer)
		case l.status.Standing == msg.Joining && d.standing == msg.Joined:
			return fmt.Sprintf("peer %s has not met its cluster yet; %s", peer, advice)
		case l.status.Standing > d.standing, l.status.Standing == d.standing && peer < d.self:
			return fmt.Sprintf("peer %s has yet to create the name registry", peer)
		}
	}
	return ""
}
