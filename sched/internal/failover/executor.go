package failover

import "time"

// executor is the owner's record of another peer that has the job open, or may have. The record is replaced when the
// peer joins or loses its link, which cancels the timers that refer to it.
type executor struct {
	state   joinState
	absence absence

	// confirmed is when the owner asked for the last commit that it got while it waited for the job's script there.
	confirmed time.Time
}

// joinState says how far an executor has accepted this owner, on its present link.
//
//	greeted ── JobOpen is sent ──▶ opening
//	   └───────────────┬──────────────┘
//	                Rejoin ──▶ admitting ── its session is committed ──▶ admitted
//
// A broken link leads back to greeted. A job that ends with its owner skips admitting.
type joinState uint8

const (
	// greeted: it has not answered Owns.
	greeted joinState = iota
	// opening: it has not answered JobOpen either.
	opening
	// admitting: its numbered messages are applied, but its bids wait: see strays.go.
	admitting
	// admitted: it may be given tasks.
	admitted
)

func (x *executor) hasJoined() bool { return x.state == admitting || x.state == admitted }

// absence says what the owner has done about an executor without a link. It returns to notSuspect when that joins.
type absence uint8

const (
	notSuspect absence = iota
	// suspect: the tasks that can run elsewhere have been taken from it.
	suspect
	// awaitedForScript: the job's programs were also told that its script may still run there.
	awaitedForScript
)
