package msg

import (
	"cmp"
	"time"
)

// DefaultGrace is the grace period of a cluster that has set none. A peer may be frozen or cut off for that
// long, and nothing that it has is given up.
const DefaultGrace = time.Minute

// GiveUpAfter is how long after the end of its link a silent peer is given up. The sixth beyond the grace
// period is for a returning peer to be dialled, and for a cut-off one to stop what must not run twice.
func GiveUpAfter(grace time.Duration) time.Duration {
	grace = cmp.Or(grace, DefaultGrace)
	return grace + grace/6
}

// PeerState is what this peer holds to be true of another.
type PeerState uint8

// The states of a peer. Ask [Presence.Alive] and [Presence.Gone] unless the link itself matters.
const (
	Silent  PeerState = iota // There is no link, and the peer is waited for.
	Linked                   // There is a link.
	Left                     // Its process has certainly ended.
	GivenUp                  // It is not waited for, though it may be running.
)

func (s PeerState) String() string { return [...]string{"silent", "linked", "left", "given up"}[s] }

// Proof is why a peer counts as gone. A later one in this list replaces an earlier one.
type Proof uint8

// The proofs.
const (
	NoProof       Proof = iota
	ProofGrace          // It has been silent for longer than the grace period.
	ProofRefusal        // Its machine refuses connections, or it was expelled. A firewall can refuse too.
	ProofRestart        // Another process has appeared under its ID.
	ProofGoodbye        // It has said that it stops.
	ProofPerson         // Somebody has said that it will not come back.
	ProofProvider       // Whoever provides its machine says that the machine has ended.
)

func (p Proof) String() string {
	return [...]string{"", "grace period", "refusal", "restart", "goodbye", "person", "provider"}[min(p, ProofProvider)]
}

// Presence is one row of the table that says who is there and who is gone.
type Presence struct {
	Peer  string
	State PeerState
	// Proof is why the peer counts as gone, or NoProof if it does not.
	Proof Proof
	// Reason describes the evidence, for people.
	Reason string
	// Since is when the peer's link began or ended. It is zero for a peer that the table does not have.
	Since time.Time

	// Suspect says that a silent peer has missed the failure detector's deadline too. Work that may be done
	// twice then starts elsewhere.
	Suspect bool

	// Incarnation is its latest run that is known here, or 0.
	Incarnation uint64
	// TookLeave says that this run has said goodbye. That is a Proof only if this process had a link to the
	// run: two peers that restart may each remember the other's goodbye, and both be running.
	TookLeave bool
}

// Alive reports whether the peer is known to be running.
func (p Presence) Alive() bool { return p.State == Linked }

// Gone reports whether the peer is no longer waited for.
func (p Presence) Gone() bool { return p.State == Left || p.State == GivenUp }

// GoneForGood reports whether the peer and its disk will not come back.
func (p Presence) GoneForGood() bool { return p.Proof >= ProofPerson }

// Missed reports whether the peer is away without an explanation, so that an answer without it is not whole.
func (p Presence) Missed() bool { return !p.Alive() && !p.TookLeave && !p.GoneForGood() }

// GraceSet changes the grace period, for the silences that begin from now on.
type GraceSet struct{ Grace time.Duration }

func (*GraceSet) event() {}
