package msg

// DrainPhase says how far a peer is on its way out of the cluster.
type DrainPhase uint8

// The phases.
const (
	// Serving is the phase of a peer that does not drain.
	Serving DrainPhase = iota
	// Cordoned says that the peer gets only the work that its running tasks wait for. Whatever has
	// another place moves there. The peer can return to Serving.
	Cordoned
	// Evacuating says that the peer's tasks have ended, or their time is up. Its submitted programs
	// are stopped, and then its actors save their last checkpoints. There is no way back.
	Evacuating
)

func (p DrainPhase) String() string { return [...]string{"serving", "cordoned", "evacuating"}[p] }

// Drains has the phase of this peer and of the linked peers, unless that is Serving. Only the core
// writes it. Another peer is never listed as Evacuating: it simply stops bidding then.
type Drains map[string]DrainPhase

// Has reports whether a peer drains.
func (d Drains) Has(peer string) bool { return len(d) > 0 && d[peer] != Serving }

// Drain cordons this peer, unless one of its fields is set.
type Drain struct {
	// Undo returns a cordoned peer to service.
	Undo bool
	// Evacuate begins the second phase. It is sent again when the submitted programs have ended.
	Evacuate bool
}
