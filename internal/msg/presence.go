package msg

import (
	"cmp"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// DefaultGrace is the grace period of a cluster that has set none. A peer may be frozen or cut off for that
// long, and nothing that it has is given up.
const DefaultGrace = time.Minute

// A peer that was cut off waits a little longer for those that it has declared dead meanwhile: see
// [Presence.ReturnWait].
const (
	// ReturnWait is above the longest pause between two dials of a lost peer.
	ReturnWait = 6 * time.Second
	// RelayedReturnWait allows for two such pauses: until a peer reaches its relay, and until it is found there.
	RelayedReturnWait = 15 * time.Second
)

// SlowestNotice is how much later one end of a link may notice its loss than the other. One end may be reset at once,
// while the other waits for link.Config.Silence. The lease of a submitted program allows for that.
const SlowestNotice = 16 * time.Second

// DeadAfter is how long after the end of its link an unreachable peer is declared dead. The sixth beyond the grace
// period is for a returning peer to be dialled, and for a cut-off one to stop its direct calls.
func DeadAfter(grace time.Duration) time.Duration {
	grace = cmp.Or(grace, DefaultGrace)
	return grace + grace/6
}

// PeerState is what lists and metrics call the presence of a peer.
type PeerState uint8

// The states of a peer.
const (
	Unreachable  PeerState = iota // There is no link, and the peer is waited for.
	Linked                        // There is a link.
	Left                          // Its process has certainly ended.
	DeclaredDead                  // It is not waited for, though it may be running.
)

func (s PeerState) String() string { return [...]string{"silent", "linked", "left", "given up"}[s] }

// Proof is evidence that a peer is gone. Only [Presence] weighs it. A later one in this list replaces an earlier one.
type Proof uint8

// The proofs.
const (
	NoProof       Proof = iota
	ProofGrace          // It has been unreachable for longer than the grace period.
	ProofRefusal        // Its machine refuses connections, or it was revoked. A firewall can refuse too.
	ProofRestart        // Another process has appeared under its ID.
	ProofGoodbye        // It has said that it stops.
	ProofPerson         // Somebody has said that it will not come back.
	ProofProvider       // Whoever provides its machine says that the machine has ended.
)

func (p Proof) String() string {
	return [...]string{"", "grace period", "refusal", "restart", "goodbye", "person", "provider"}[min(p, ProofProvider)]
}

// Presence is one row of the table that says who is there and who is gone. Whoever misses a peer asks one of three
// questions, and does not see the evidence:
//
//	                                   WaitedFor  MayRun  MayReturn
//	unreachable                             yes        yes     yes
//	grace period over, or a refusal    no         yes     yes
//	a goodbye, or a restart            no         no      yes
//	a person's or a provider's word    no         no      no
type Presence struct {
	Peer string

	state PeerState
	proof Proof

	// Reason describes the evidence, for people.
	Reason string
	// Since is when the peer's link began or ended. It is zero for a peer that the table does not have.
	Since time.Time

	// Suspect says that an unreachable peer has missed the failure detector's deadline too. Work that may be done
	// twice then starts elsewhere.
	Suspect bool

	// HadLink says that this run of the peer has had a link to this process.
	HadLink bool
	// Drains says that it has announced a drain on its last link.
	Drains bool

	// Incarnation is its latest run that is known here, or 0.
	Incarnation uint64
	// TookLeave says that this run has said goodbye. That is a Proof only if this process had a link to the
	// run: two peers that restart may each remember the other's goodbye, and both be running.
	TookLeave bool
}

// Alive reports whether the peer has a link, and so is known to be running.
func (p Presence) Alive() bool { return p.state == Linked }

// WaitedFor reports whether the peer has no link, and all that it has is kept for its return.
func (p Presence) WaitedFor() bool { return p.state == Unreachable }

// Gone reports whether the peer is neither alive nor waited for. What can be fenced may then start elsewhere.
func (p Presence) Gone() bool { return !p.Alive() && !p.WaitedFor() }

// MayRun reports whether the peer's process may still be running. Ask it before doing what must not happen twice.
func (p Presence) MayRun() bool { return p.proof <= ProofRefusal }

// ReturnWait says how long the peer is waited for by one whose own outage has just ended. A peer whose machine refuses
// connections is not waiting for a relay.
func (p Presence) ReturnWait() time.Duration {
	switch {
	case !p.MayRun():
		return 0
	case p.proof == ProofRefusal:
		return ReturnWait
	}
	return RelayedReturnWait
}

// MayReturn reports whether the peer's disk may come back. Ask it before going on without what only that disk has.
func (p Presence) MayReturn() bool { return p.proof < ProofPerson }

// Missed reports whether the peer is away without an explanation, so that an answer without it is not whole.
func (p Presence) Missed() bool { return !p.Alive() && !p.TookLeave && p.MayReturn() }

// Describe names the peer's state and its proof, for lists and metrics.
func (p Presence) Describe() (state, proof string) { return p.state.String(), p.proof.String() }

// Link notes that the peer has a link, which outweighs every proof. Only the table calls it.
func (p *Presence) Link() {
	p.state = Linked
	p.proof = NoProof
	p.HadLink = true
}

// Unlink notes that the peer's link has ended. Only the table calls it.
func (p *Presence) Unlink() { p.state = Unreachable }

// Prove marks the peer as gone, and reports false if it had a proof that is at least as strong. Only the table
// calls it.
func (p *Presence) Prove(proof Proof) bool {
	p.TookLeave = p.TookLeave || proof == ProofGoodbye
	if proof <= p.proof {
		return false
	}
	p.proof = proof
	switch {
	case p.state == Left, proof == ProofRestart, proof == ProofGoodbye, proof == ProofProvider:
		p.state = Left
	default:
		p.state = DeclaredDead
	}
	return true
}

// GraceSet changes the grace period, for the silences that begin from now on.
type GraceSet struct{ Grace time.Duration }

func (*GraceSet) event() {}

// PeerLoads is what gossip has brought since the last time. It may be seconds old, so it only says
// whom to ask: bids decide.
type PeerLoads struct{ List []PeerLoad }

// PeerLoad is what was free at a peer, in the units of [PeerUp.Totals]. What is not named was not free.
type PeerLoad struct {
	Peer string
	Free map[string]model.Quantity
}

func (*PeerLoads) event() {}
