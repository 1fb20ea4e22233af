package failover

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
)

// Traits say what part a linked peer can take in the log of a job.
type Traits struct {
	// HasCPUs says that the peer offers CPUs.
	HasCPUs bool
	// Leaving says that it drains.
	Leaving bool
	// Transient says that its machine may go at any time.
	Transient bool
	// Client says that it offers no resources. It is transient too, and may know its own user's jobs
	// only.
	Client bool
	// IdleLink says that its connection is closed while idle, so a message to it costs a dial.
	IdleLink bool
}

// stays reports whether the peer can be expected to remain in the cluster and do work, so that it could own
// a job for long.
func (t Traits) stays() bool { return t.HasCPUs && !t.Leaving && !t.Transient && !t.Client }

// HealthOf translates what is known of a peer's presence into the health by which a replicated log judges
// its voters.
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

// Health tells the log how a peer is. A peer that drains counts as leaving, and so does a client whose vote
// is not needed.
func (h host) Health(peer string) replica.Health {
	if l := h.f.links[peer]; l != nil && (l.Leaving || l.Client && !h.needsClient(peer)) {
		return replica.Leaving
	}
	return HealthOf(h.f.peers.Watch(peer))
}

// Candidates lists the peers that could follow. A transient one comes first: the machines that it has
// started tend to end together, and then its copy is the only one left.
func (h host) Candidates() []string {
	peers := nearFirst(h.stayers(), h.f.step.Sites)
	for _, peer := range slices.Sorted(maps.Keys(h.f.links)) {
		l := h.f.links[peer]
		if !l.Leaving && (l.Client && h.needsClient(peer) || !l.Client && l.Transient) {
			return slices.Insert(peers, 0, peer)
		}
	}
	return peers
}

// preferFollower has the peer of the job's script keep one of the copies, or else a transient peer, for the reason in
// Candidates. Such a peer loses its copy whenever it sleeps, and no vacancy may ever give it back. Without
// either, it sees to a follower at this site.
func (c *Replica) preferFollower() {
	isTransient := func(peer string) bool {
		l := c.f.links[peer]
		return l != nil && l.Transient && !l.Client && !l.Leaving
	}
	preferred := ""
	for _, peer := range slices.Sorted(maps.Keys(c.f.transients)) {
		if isTransient(peer) && !c.f.transient {
			preferred = peer
			break
		}
	}
	for _, m := range c.log.Members() {
		if isTransient(m.Peer) {
			preferred = m.Peer
		}
	}
	if c.belongsAt(c.roster.scriptPeer) {
		preferred = c.roster.scriptPeer
	}
	if preferred == "" || preferred == c.f.self {
		preferred = cmp.Or(NearFollower(c.log, c.f.step.Sites, c.stayers), preferred)
	}
	if c.log.Prefer(preferred) {
		c.scheduleRun()
	}
}

// driverPeer names the peer at which the job's driver runs. It is "" if the driver has gone, or the job is
// detached and does not depend on it.
func (c *Replica) driverPeer() string {
	if s := c.state; s != nil && !c.Mode().IsDetached() && s.Proc(s.Driver) != nil {
		return s.Proc(s.Driver).Peer
	}
	return ""
}

// needsClient reports whether a client that runs the job's driver should vote in the job's log. It should if
// no peer that stays can vote, or as the third voter beside two that can. Beside only one it should not: a
// majority of two is both, so every commit would have to travel to the client.
func (c *Replica) needsClient(peer string) bool {
	if peer != c.driverPeer() {
		return false
	}
	n := c.f.countLinks(3, c.mayOwn)
	if !c.f.transient && !c.f.step.Drains.Has(c.f.self) {
		n++
	}
	return n == 0 || n == 2
}

// stayers lists the peers for which mayOwn holds, the best first. They are ranked by rendezvous hashing, which spreads
// jobs evenly.
func (c *Replica) stayers() []string {
	peers := slices.DeleteFunc(slices.Sorted(maps.Keys(c.f.links)), func(p string) bool { return !c.mayOwn(p) })
	c.rank(peers)
	return peers
}

// rank sorts peers by their rendezvous score for the job, the best first.
func (c *Replica) rank(peers []string) {
	slices.SortStableFunc(peers, func(a, b string) int { return cmp.Compare(weight(c.id, b), weight(c.id, a)) })
}

// mayOwn reports whether a peer is in reach, and could own the job for long.
func (c *Replica) mayOwn(peer string) bool {
	l := c.f.links[peer]
	return l != nil && l.stays()
}

// countLinks counts the peers in reach for which a condition holds, up to most. So it seldom reads all of a large
// cluster.
func (f *Jobs) countLinks(most int, holds func(peer string) bool) (n int) {
	for peer := range f.links {
		if holds(peer) {
			n++
		}
		if n == most {
			break
		}
	}
	return n
}

// CanHandOver reports whether some peer that stays could own a job whose program runs here.
func (f *Jobs) CanHandOver() bool {
	return f.countLinks(1, func(peer string) bool { return f.links[peer].stays() }) > 0
}

// weight is a peer's rendezvous score for a job. It is FNV-1a, mixed as in MurmurHash3 since FNV leaves
// the high bits of short inputs alike.
func weight(id model.JobID, peer string) uint64 {
	h := uint64(0xcbf29ce484222325)
	for _, b := range append(id[:], peer...) {
		h = (h ^ uint64(b)) * 0x100000001b3
	}
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
