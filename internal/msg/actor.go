package msg

import (
	"time"

	"github.com/raygo/raygo/internal/model"
)

// The states of an actor. The names are those of Ray's state API.
const (
	ActorAwaitsArgs = "DEPENDENCIES_UNREADY"
	ActorPending    = "PENDING_CREATION"
	ActorAlive      = "ALIVE"
	ActorRestarting = "RESTARTING"
	ActorDead       = "DEAD"
)

// Actor describes an actor, as the owner of its job knows it.
type Actor struct {
	ID                     model.TaskID
	Class, Name, Namespace string
	KeepAlive              bool
	// Options are those of its constructor. They are shared, and must not be changed.
	Options *model.Options
	Created time.Time

	State string

	// Reason says why the actor takes no calls now, if it is not dead.
	Reason string

	// Death is the cause of its death. It is nil unless State is ActorDead.
	Death *model.Failure

	// Peer, PID and Repr describe its latest incarnation. Repr is what the actor calls itself in
	// lists.
	Peer string
	PID  int
	Repr string

	Restarts int
	// Calls is the number of its unfinished calls.
	Calls int

	// Saved and SavedBytes are the time and the size of its checkpoint. They are zero if it has
	// none.
	Saved      time.Time
	SavedBytes uint64
}

// ActorEnded is the record of an actor that has died.
type ActorEnded struct {
	Actor Actor
	Ended time.Time
}

func (*ActorEnded) effect() {}
