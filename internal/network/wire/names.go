package wire

import "github.com/raygo/raygo/internal/model"

// NameStep is what a NameAsk is for.
type NameStep uint8

// The steps. Package node/internal/names has the protocol. Names are given out by the registry, a replicated table,
// and not by these messages.
const (
	NameFind NameStep = 1 // who has the name?
	NameList NameStep = 4 // which names does the user have?
	// NameEnd asks a peer to kill or restart an actor, or to remove a placement group, on behalf of a client.
	NameEnd NameStep = 6
)

// NameAsk is a question about the names of actors, or of placement groups. Field 7 is retired.
type NameAsk struct {
	Step NameStep `cbor:"1,keyasint"`

	// User is the user among whose names to look, as JobInfo.User gives it.
	User string `cbor:"2,keyasint,omitempty"`

	Namespace string `cbor:"3,keyasint,omitempty"`
	Name      string `cbor:"4,keyasint,omitempty"`

	// Actor is the actor or group that is to be ended. In NameList only its job matters:
	// the names in that job's anonymous namespace are listed too.
	Actor model.TaskID `cbor:"5,keyasint,omitempty"`
	// Owner is the peer that owns the job of Actor. A NameList is not complete until that peer has answered.
	Owner string `cbor:"6,keyasint,omitempty"`

	// All is set by a client. It asks the peer to put the question to all other members, and to
	// answer with the outcome.
	All bool `cbor:"8,keyasint,omitempty"`

	// Group says that the question is about placement groups, whose names are separate from those
	// of actors.
	Group bool `cbor:"9,keyasint,omitempty"`
	// ID finds a placement group by its ID instead of its name.
	ID model.TaskID `cbor:"10,keyasint,omitempty"`

	// Op says what NameEnd does: it is OpKillActor, OpRestartActor or OpRemoveGroup.
	Op model.Op `cbor:"11,keyasint,omitempty"`

	// FormerUser is a second user whose names are found too, or "". A machine that shares the cluster's names counted
	// as a user of its own in 0.2.0, and may still have names as that user. See JobInfo.FormerUser.
	FormerUser string `cbor:"12,keyasint,omitempty"`
}

// IsAbout reports whether the question is about the actors or groups of a user.
func (q *NameAsk) IsAbout(user string) bool {
	return user == q.User || user != "" && user == q.FormerUser
}

// NameAnswer is what one peer knows of a name. Fields 2 and 4 are retired.
type NameAnswer struct {
	// Actors are the living actors or the groups that match, in the jobs that the peer owns.
	Actors []NamedActor `cbor:"1,keyasint,omitempty"`
	// Holders are the owners of other jobs in which the peer has seen a match. They must be asked
	// too.
	Holders []string `cbor:"3,keyasint,omitempty"`
	// Unsure says why the peer cannot tell that the name is free.
	Unsure string `cbor:"5,keyasint,omitempty"`
	// Owns says that the peer owns the job of the group with the ID that was asked for. So if
	// Actors is empty, there is no such group.
	Owns bool `cbor:"6,keyasint,omitempty"`
}

// NamedActor is a living actor that has a name, or a placement group that is not removed.
type NamedActor struct {
	Actor     model.TaskID `cbor:"1,keyasint"`
	Namespace string       `cbor:"2,keyasint,omitempty"`
	Name      string       `cbor:"3,keyasint,omitempty"`
	Created   int64        `cbor:"4,keyasint,omitempty"` // Unix nanoseconds
	Unordered bool         `cbor:"5,keyasint,omitempty"`

	// Meta is the creator's own description. It is left out in the answer to NameList.
	Meta []byte `cbor:"6,keyasint,omitempty"`

	// Bundles and At are set for a placement group. At has the peer of each bundle, or "" for one
	// that has none.
	Bundles []model.Bundle `cbor:"7,keyasint,omitempty"`
	At      []string       `cbor:"8,keyasint,omitempty"`
}
