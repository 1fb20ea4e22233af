package raygo

// Reason tells failures of one Code apart, so that no program has to read a message. Reasons are only ever
// appended: they are on the wire.
type Reason uint8

// The reasons. Each death of an actor has one. Other failures have one where it is noted.
const (
	ReasonNone         Reason = iota
	ReasonKilled              // on request; also a task, for its timeout or with its placement group
	ReasonCrashed             // its process died
	ReasonPeerGone            // the peer that ran it is gone
	ReasonNoPlace             // no peer can run it, or none did in time
	ReasonAffinity            // the one peer that it may run at cannot; also of a task
	ReasonSetup               // no worker could be started for it
	ReasonConstructor         // its constructor failed, or an argument of that
	ReasonExited              // it ended itself
	ReasonUnwanted            // no handle to it was left
	ReasonCreatorEnded        // the actor, program or job that made it has ended
	ReasonGroupRemoved        // its placement group was removed
	ReasonDrained             // the peer that ran it was draining
	ReasonLogWaits            // of a job that is not known yet: a peer in reach has its log, and cannot go on from it
)

// For sets the failure's reason, and returns the failure.
func (f *Failure) For(reason Reason) *Failure {
	f.Reason = reason
	return f
}
