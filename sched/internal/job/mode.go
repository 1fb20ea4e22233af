package job

// Mode says what ends a job, and what waits for its log. It is stored in the job's [State], and only a
// [Transition] changes it. The log has no field for it: a follower gets there by the entries that it replays.
type Mode uint8

// The modes. A job begins Unlogged.
const (
	// Unlogged: the job ends with its program or its owner, and nothing waits.
	Unlogged Mode = iota
	// Tied: the program runs at the owner and would end with it. The next owner would keep only the
	// detached actors and groups, so only those wait for the log.
	Tied
	// Unprotected: as Tied, but so many followers have ended that the log cannot commit. No other
	// owner can be elected, so nothing waits.
	Unprotected
	// Movable: the job ends with its program, but that can go on under another owner, or already does.
	Movable
	// Detached: the job outlives its drivers and its owners.
	Detached
	// UnloggedHost: as Host, until the log that the owner has asked for begins.
	UnloggedHost
	// Host: the program has ended, and the job stays for its detached actors and groups.
	Host
	// DetachedHost: a detached job whose program has ended, and that stays as a Host does.
	DetachedHost
)

// Transition is an event that may change a job's mode.
type Transition uint8

// The transitions. Entries cause the unexported ones, and package failover the others.
const (
	// LogBegins: the owner has started the job's log.
	LogBegins Transition = iota
	// OwnerMayChange: the owner is transient, begins a handover, or has lost an election.
	OwnerMayChange
	// QuorumEnds: the processes of so many followers have ended that the log cannot commit.
	QuorumEnds
	// QuorumReturns: enough followers may be running again.
	QuorumReturns

	detaches
	replayed
	programEnds
)

type transitions map[Transition]Mode

// modes has what holds in each mode, and the transitions from it.
var modes = [...]struct {
	name                                          string
	hasLog, endsWithOwner, detached, programEnded bool
	next                                          transitions
}{
	Unlogged: {name: "unlogged", endsWithOwner: true,
		next: transitions{LogBegins: Tied, replayed: Movable, detaches: Detached, programEnds: UnloggedHost}},
	Tied: {name: "tied", hasLog: true, endsWithOwner: true,
		next: transitions{QuorumEnds: Unprotected, OwnerMayChange: Movable, programEnds: Host}},
	Unprotected: {name: "unprotected", hasLog: true, endsWithOwner: true,
		next: transitions{QuorumReturns: Tied, OwnerMayChange: Movable, programEnds: Host}},
	Movable: {name: "movable", hasLog: true,
		next: transitions{detaches: Detached, programEnds: Host}},
	Detached: {name: "detached", hasLog: true, detached: true,
		next: transitions{programEnds: DetachedHost}},
	UnloggedHost: {name: "an unlogged host", endsWithOwner: true, programEnded: true,
		next: transitions{LogBegins: Host}},
	Host:         {name: "a host", hasLog: true, programEnded: true},
	DetachedHost: {name: "a detached host", hasLog: true, detached: true, programEnded: true},
}

func (m Mode) String() string { return modes[m].name }

// HasLog reports whether followers are to keep the job's log.
func (m Mode) HasLog() bool { return modes[m].hasLog }

// EndsWithOwner reports whether no other owner would continue the job's program. Answers to the
// program then need not wait for a log.
func (m Mode) EndsWithOwner() bool { return modes[m].endsWithOwner }

// AllLasts reports whether every object of the job may be needed after its program has ended.
func (m Mode) AllLasts() bool { return m.IsDetached() || m.ProgramHasEnded() }

// IsDetached reports whether the job outlives its drivers.
func (m Mode) IsDetached() bool { return modes[m].detached }

// ProgramHasEnded reports whether the job stays only for its detached actors and groups.
func (m Mode) ProgramHasEnded() bool { return modes[m].programEnded }

// Mode is the job's present mode.
func (s *State) Mode() Mode { return s.mode }

// ChangeMode makes a transition, if the present mode has it.
func (s *State) ChangeMode(t Transition) {
	if next, ok := modes[s.mode].next[t]; ok {
		s.mode = next
	}
}
