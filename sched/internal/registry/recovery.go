package registry

import (
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// Without a majority the registry waits, as a job's log does, for as long as the disk of a missing voter may return.
// Then it is orphaned, and what finds the newest copy of a job's log (node/internal/detached) does so for this one,
// and answers with a msg.Recover.
//
// The newest copy goes on under a new founding. So if the word about the others was wrong, they do not take its
// leader for theirs, and keep what they have (rivals.go).

// maxInherits bounds the earlier foundings that a charter names. A copy of a still older one counts as a rival.
const maxInherits = 16

// missingVoters lists the voters out of reach: those of the charter, and those that this peer's copy waits for.
func (d *Registry) missingVoters() []string {
	var awaited []string
	if d.hasCopy() {
		awaited = d.voter.log.WaitsFor()
	}
	return slices.DeleteFunc(union(d.charter.Voters, awaited), d.reaches)
}

// watchVoters has the table of presence follow the voters that this peer depends on and may never have met.
func (d *Registry) watchVoters() {
	depends := d.voter != nil || len(d.requests) > 0 || len(d.votersInReach()) == 0
	if depends && !d.isClient && d.leaderInReach().peer == "" {
		for _, peer := range d.missingVoters() {
			d.presence.Watch(peer)
		}
	}
}

func (d *Registry) mayReturn(peer string) bool { return d.presence.Get(peer).MayReturn() }

// hasNobodyToWaitFor reports whether there is no leader, and no missing voter will come back.
func (d *Registry) hasNobodyToWaitFor() bool {
	return d.leaderInReach().peer == "" && len(d.rivals()) == 0 && !d.isBeginning() &&
		!slices.ContainsFunc(d.missingVoters(), d.mayReturn)
}

// isOrphaned reports whether the registry should go on at this peer, unless another has a newer copy.
func (d *Registry) isOrphaned() bool {
	if !d.hasNobodyToWaitFor() {
		return false
	}
	if d.votes() {
		return len(d.voter.log.WaitsFor()) > 0
	}
	_, index := d.position()
	return index > 0
}

// position says where the copy ends from which this peer could go on, or is zero. In case no copy is left, one peer
// stands in with an empty one, which any other outranks.
func (d *Registry) position() (term, index uint64) {
	if d.isClient || !d.isFounded() {
		return 0, 0
	}
	peers := d.votersInReach()
	if !d.isNamedVoter() && !d.votes() && len(peers) > 0 {
		return 0, 0
	}
	if d.hasCopy() {
		return d.voter.log.Position()
	}
	if !d.isNamedVoter() {
		peers = d.linkedPeers()
	}
	if slices.MinFunc(append(peers, d.self), d.byAge) == d.self {
		return 0, 1
	}
	return 0, 0
}

// goOn continues an orphaned registry from this peer's copy.
func (d *Registry) goOn() {
	if !d.isOrphaned() {
		return
	}
	s := newState()
	if d.hasCopy() {
		// Any of these entries may have been committed and answered without this peer hearing of it.
		s = d.voter.state
		d.voter.log.Unapplied(s.apply)
	}
	former := d.charter.Founding
	if former.IsUsed() {
		d.step.Emit(&msg.RegistryFounded{Without: d.missingVoters(), Continued: true, Emptied: !d.hasCopy()})
	}
	d.begin(msg.Founding{
		Generation: max(former.Generation, 1) + 1, // The missing voters may have used it.
		Inherits:   inherit(former.Inherits, msg.Fence{Founding: former.ID, Number: s.fence}),
	}, s)
}

// inherit returns a founding's Inherits with more in front.
func inherit(earlier []msg.Fence, more ...msg.Fence) []msg.Fence {
	all := slices.Concat(more, earlier)
	return all[:min(len(all), maxInherits)]
}

// giveUpMissing takes a person's word that the peers which the registry waits for are gone for good.
func (d *Registry) giveUpMissing() {
	missing := d.missingVoters()
	if !d.isFounded() {
		d.bootstrap = msg.RegistryBootstrap{Standing: msg.First}
		missing = d.remembered
	}
	for _, peer := range missing {
		d.presence.Dead(&msg.PeerDead{Peer: peer, Reason: "it was declared permanently lost", Notice: msg.ProofPerson})
	}
	if len(d.linkedPeers()) == 0 { // There is nobody to ask for a newer copy.
		d.goOn()
	}
}
