package failover

// An owner's peer runs processes of the job like any other. To go on under the next owner, they need a session. That
// costs time for each call, so the owner keeps a session with itself only while it may be replaced.

// selfState is the state of that session.
type selfState uint8

const (
	// selfNone: there is no session. The processes end if this peer stops being the owner.
	selfNone selfState = iota
	// selfTracking: the session knows which answers the processes wait for. That is enough for a handover
	// (handover.go), in which the owner logs all that it has applied before it leaves.
	selfTracking
	// selfReplaceable: the session also keeps this peer's messages until they are committed. So the followers may elect
	// another owner at any time (early.go).
	selfReplaceable
	// selfReverting: the owner should stop being replaceable. It has to remain so until the reason is committed.
	selfReverting

	// A session that begins in the middle of a job does not know of the answers that already wait for the log. Until
	// they are delivered it is catching up, and no other owner can resume it. Each state above has such a form.
	selfTrackingCatchUp
	selfReplaceableCatchUp
	selfRevertingCatchUp

	// selfDeposed: this peer is the owner no more.
	selfDeposed
)

// selfEvent is what changes a selfState.
type selfEvent uint8

const (
	// begunWithJob: a transient peer has become the owner. begunLate: the owner begins its session mid-job.
	begunWithJob selfEvent = iota
	begunLate
	// caughtUp: the answers from before begunLate are delivered.
	caughtUp
	// becameReplaceable: the job could go on without this peer.
	becameReplaceable
	// revertBegun: it could not any more. Once that is committed, revertCancelled follows if it could again, and
	// otherwise revertDone.
	revertBegun
	revertCancelled
	revertDone
	// discarded: no handover is in sight.
	discarded
)

// selfTransitions has the state that an event leads to from each state. In the others it changes nothing. Any state
// can also end in selfDeposed.
var selfTransitions = [...]map[selfState]selfState{
	begunWithJob: {selfNone: selfTracking},
	begunLate:    {selfNone: selfTrackingCatchUp},
	caughtUp: {
		selfTrackingCatchUp:    selfTracking,
		selfReplaceableCatchUp: selfReplaceable,
		selfRevertingCatchUp:   selfReverting,
	},
	becameReplaceable: {
		selfNone:            selfReplaceable, // An elected owner brings the session that it had as an executor.
		selfTracking:        selfReplaceable,
		selfTrackingCatchUp: selfReplaceableCatchUp,
	},
	revertBegun: {
		selfReplaceable:        selfReverting,
		selfReplaceableCatchUp: selfRevertingCatchUp,
	},
	// Commits keep their order, so the session has caught up by the time of these two.
	revertCancelled: {selfReverting: selfReplaceable},
	revertDone:      {selfReverting: selfTracking},
	discarded:       {selfTracking: selfNone},
}

// selfSession is an owner's session with itself.
type selfSession struct {
	state selfState
	// session is nil in selfNone.
	session *Session
}

// allows reports whether an event would change the state.
func (s *selfSession) allows(e selfEvent) bool {
	_, ok := selfTransitions[e][s.state]
	return ok
}

func (s *selfSession) apply(e selfEvent) {
	if s.allows(e) {
		s.state = selfTransitions[e][s.state]
	}
}

// isResumable reports whether an owner that was elected now could resume the session.
func (s *selfSession) isResumable() bool {
	return s.state == selfReplaceable || s.state == selfReverting
}

// keepsMessages reports whether this peer's messages are numbered, and kept until they are committed.
func (s *selfSession) keepsMessages() bool {
	return s.isResumable() || s.state == selfReplaceableCatchUp || s.state == selfRevertingCatchUp
}

func (s *selfSession) isCatchingUp() bool { return s.allows(caughtUp) }

// Self returns the owner's session with itself, or nil if it has none.
func (r *Roster) Self() *Session { return r.self.session }
