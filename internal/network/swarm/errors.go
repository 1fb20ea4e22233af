package swarm

import "errors"

// Errors of fetching and serving. They are wrapped with details.
var (
	// ErrLost: all holders that are known answered that they do not have it.
	ErrLost = errors.New("no peer has it any more")
	// ErrUnreachable: the holders that may have it cannot be reached, send
	// nothing, or lack blocks that nobody else has.
	ErrUnreachable = errors.New("no holder can be reached")
	// ErrCorrupt: every holder that is left sent bytes that differ from their CID.
	ErrCorrupt = errors.New("the holders sent bytes that differ from their CID")
	// ErrPresent: a Sink has all bytes already.
	ErrPresent = errors.New("already here")
	// ErrBusy: this peer serves or fetches as much as it may.
	ErrBusy = errors.New("too many transfers at once")
	// ErrProtocol: the other side broke the protocol.
	ErrProtocol = errors.New("broken protocol")
	// ErrBanned: the peer has sent too much that was wrong, and is not asked now.
	ErrBanned = errors.New("peer is banned")
	// ErrClosed: the swarm has ended.
	ErrClosed = errors.New("swarm is closed")
)

// GoneError is why a fetch gave up: ErrLost, ErrUnreachable or ErrCorrupt, and what was
// tried on whom.
type GoneError struct {
	Denied []string // holders that do not have it, or have something else
	err    error
}

func (e *GoneError) Error() string { return e.err.Error() }

func (e *GoneError) Unwrap() error { return e.err }
