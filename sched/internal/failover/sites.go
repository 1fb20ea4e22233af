package failover

import (
	"slices"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
)

// A leader and one follower are a majority of three. If that follower is at the leader's site, no entry waits for
// another site, and the loss of another site stops nothing. The third copy may be anywhere.

// NearFollower returns the best of the candidates at the leader's site, if all followers of its log are at other sites.
// Otherwise it returns "".
func NearFollower(log *replica.Log, sites msg.Sites, candidates func() []string) string {
	if !followsFromAfar(log, sites) {
		return ""
	}
	peers := candidates()
	if i := slices.IndexFunc(peers, sites.IsNear); i >= 0 {
		return peers[i]
	}
	return ""
}

// followsFromAfar reports whether a log has other members than this peer, and all of them are at other sites.
func followsFromAfar(log *replica.Log, sites msg.Sites) bool {
	far := 0
	for _, m := range log.Members() {
		if sites.IsFar(m.Peer) {
			far++
		}
	}
	return far > 0 && far == len(log.Members())-1
}

// nearFirst moves the best peer of this site to the front, if a far one is there.
func nearFirst(peers []string, sites msg.Sites) []string {
	i := slices.IndexFunc(peers, sites.IsNear)
	if i <= 0 || !sites.IsFar(peers[0]) {
		return peers
	}
	return slices.Concat(peers[i:i+1], peers[:i], peers[i+1:])
}

// SitesChanged says that Step.Sites has changed.
func (f *Jobs) SitesChanged() {
	for _, c := range f.Copies() {
		if c.roster != nil && followsFromAfar(c.log, f.step.Sites) {
			c.preferFollower()
		}
	}
}
