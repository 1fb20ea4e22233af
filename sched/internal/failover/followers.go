package failover

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
)

// This file chooses the peers that replicate a job's log. Package replica adds and removes the members, and takes
// three inputs from here:
//
//   - Health tells it which members to replace.
//   - Candidates lists the peers that may fill a vacancy, the best first.
//   - preferFollower names one peer that gets a replica even if another follower must be removed for it.
//
// Followers are normally stable peers (see Traits.isStable), because any follower may become the job's owner. The
// exceptions are a transient peer, and the client that runs the job's driver (see needsClient).

// Traits are the properties of a linked peer that determine its role in a job's log.
type Traits struct {
	// HasCPUs is true if the peer offers CPUs to tasks.
	HasCPUs bool
	// Leaving is true if the peer is draining.
	Leaving bool
	// Transient is true if the peer's machine may disappear at any time, as a laptop does.
	Transient bool
	// Client is true if the peer offers no resources. A client is transient too, and may see only its own user's jobs.
	Client bool
	// IdleLink is true if the peer's connection is closed while unused, so that a message to it costs a dial.
	IdleLink bool
}

// isStable reports whether the peer can be expected to remain in the cluster and run tasks, so that it could own a
// job for a long time.
func (t Traits) isStable() bool { return t.HasCPUs && !t.Leaving && !t.Transient && !t.Client }

// HealthOf converts a peer's presence to the health by which a replicated log judges its voters.
func HealthOf(p msg.Presence) replica.Health {
	switch {
	case p.Alive():
		return replica.Up
	case !p.MayReturn():
		return replica.Lost
	case !p.MayRun():
		return replica.Exited
	case !p.WaitedFor():
		return replica.Dead
	case p.Suspect:
		return replica.Suspect
	}
	return replica.Down
}

// Health returns a peer's health. A draining peer counts as leaving, and so does a client whose vote is not needed.
func (h host) Health(peer string) replica.Health {
	if l := h.f.links[peer]; l != nil && (l.Leaving || l.Client && !h.needsClient(peer)) {
		return replica.Leaving
	}
	return HealthOf(h.f.peers.Watch(peer))
}

// Candidates lists the peers that could become followers, in this order:
//
//  1. At most one transient peer, or a client whose vote is needed. The machines that a transient peer has started
//     tend to be shut down together, and then its replica is the only one left.
//  2. The stable peers by rank. If the best is at another site, the best at this site is moved before it.
func (h host) Candidates() []string {
	peers := nearFirst(h.stablePeers(), h.f.step.Sites)
	for _, peer := range slices.Sorted(maps.Keys(h.f.links)) {
		l := h.f.links[peer]
		isNeededClient := l.Client && !l.Leaving && h.needsClient(peer)
		if isNeededClient || h.f.isTransientPeer(peer) {
			return slices.Insert(peers, 0, peer)
		}
	}
	return peers
}

// isTransientPeer reports whether a peer is linked and transient, and neither a client nor draining.
func (f *Jobs) isTransientPeer(peer string) bool {
	l := f.links[peer]
	return l != nil && l.Transient && !l.Client && !l.Leaving
}

// preferFollower tells the log which peer must have a replica. That is the required follower, if there is one other
// than this peer. Otherwise it is a peer at the leader's site, if all followers are at other sites.
func (c *Replica) preferFollower() {
	preferred := c.requiredFollower()
	if preferred == "" || preferred == c.f.self {
		preferred = cmp.Or(NearFollower(c.log, c.f.step.Sites, c.stablePeers), preferred)
	}
	if c.log.Prefer(preferred) {
		c.scheduleRun()
	}
}

// requiredFollower returns the first of these that exists, or "":
//
//  1. The peer that runs the job's submitted program, since the job is to be handed over to it.
//  2. A transient peer that is already a member of the log.
//  3. Any other transient peer, unless this peer is transient itself.
//
// Candidates explains why a transient peer needs a replica. Being a candidate is not enough: such a peer loses its
// replica whenever it sleeps, and there may never be another vacancy.
func (c *Replica) requiredFollower() string {
	if c.belongsAt(c.roster.scriptPeer) {
		return c.roster.scriptPeer
	}
	for _, m := range slices.Backward(c.log.Members()) {
		if c.f.isTransientPeer(m.Peer) {
			return m.Peer
		}
	}
	if c.f.transient {
		return ""
	}
	for _, peer := range slices.Sorted(maps.Keys(c.f.transients)) {
		if c.f.isTransientPeer(peer) {
			return peer
		}
	}
	return ""
}

// driverPeer returns the peer at which the job's driver runs. It is "" if the driver has gone, or the job is
// detached and does not depend on it.
func (c *Replica) driverPeer() string {
	if s := c.state; s != nil && !c.Mode().IsDetached() && s.Proc(s.Driver) != nil {
		return s.Proc(s.Driver).Peer
	}
	return ""
}

// needsClient reports whether a client should vote in the job's log. Only the client that runs the job's driver may,
// depending on the number of stable peers, including this one:
//
//	0          yes: no other peer can keep a replica
//	1          no: a majority of two is both, so every commit would wait for the client
//	2          yes: it is the third voter, and the other two form a majority without it
//	3 or more  no: the stable peers fill all places
func (c *Replica) needsClient(peer string) bool {
	if peer != c.driverPeer() {
		return false
	}
	const voters = 3
	stable := c.f.countLinks(voters, c.mayOwn)
	if !c.f.transient && !c.f.step.Drains.Has(c.f.self) {
		stable++
	}
	return stable == 0 || stable == voters-1
}

// stablePeers lists the linked stable peers, the best first. They are ranked by rendezvous hashing, which spreads jobs
// evenly.
func (c *Replica) stablePeers() []string {
	peers := slices.DeleteFunc(slices.Sorted(maps.Keys(c.f.links)), func(p string) bool { return !c.mayOwn(p) })
	c.rank(peers)
	return peers
}

// rank sorts peers by their rendezvous score for the job, the best first.
func (c *Replica) rank(peers []string) {
	slices.SortStableFunc(peers, func(a, b string) int {
		return cmp.Compare(rendezvousScore(c.id, b), rendezvousScore(c.id, a))
	})
}

// mayOwn reports whether a peer is linked and stable.
func (c *Replica) mayOwn(peer string) bool {
	l := c.f.links[peer]
	return l != nil && l.isStable()
}

// countLinks counts the linked peers that satisfy match. It stops at limit, so it seldom scans a whole large cluster.
func (f *Jobs) countLinks(limit int, match func(peer string) bool) (n int) {
	for peer := range f.links {
		if match(peer) {
			n++
		}
		if n == limit {
			break
		}
	}
	return n
}

// CanHandOver reports whether any stable peer could take over a job whose program runs here.
func (f *Jobs) CanHandOver() bool {
	return f.countLinks(1, func(peer string) bool { return f.links[peer].isStable() }) > 0
}

// rendezvousScore is a peer's score for a job. It is FNV-1a followed by MurmurHash3's finalizer, because FNV leaves
// the high bits of short inputs alike.
func rendezvousScore(id model.JobID, peer string) uint64 {
	h := uint64(0xcbf29ce484222325)
	for _, b := range append(id[:], peer...) {
		h = (h ^ uint64(b)) * 0x100000001b3
	}
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
