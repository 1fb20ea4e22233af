package wire

import raygo "github.com/raygo/raygo"

// NameStep is what a NameAsk is for.
type NameStep uint8

// The steps. Package node/internal/names has the protocol.
const (
	NameFind    NameStep = iota + 1 // who has the name?
	NameClaim                       // the same, and if nobody has, reserve it for Actor
	NameRelease                     // end that reservation
	NameList                        // which names does the user have?
	NameHolds                       // the sender's jobs have the names in Keys; only older peers send and read it
	NameEnd                         // of a client: do Op to Actor; needs msg.FeatureGrace
)

// NameAsk is a question about the names of actors, or of placement groups.
type NameAsk struct {
	Step      NameStep `cbor:"1,keyasint"`
	User      string   `cbor:"2,keyasint,omitempty"` // see JobInfo.User
	Namespace string   `cbor:"3,keyasint,omitempty"`
	Name      string   `cbor:"4,keyasint,omitempty"`

	// Actor is the one that would have the name. In a list, its job's anonymous namespace counts too.
	Actor raygo.TaskID `cbor:"5,keyasint,omitempty"`
	Owner string       `cbor:"6,keyasint,omitempty"` // of that job

	Keys []uint64 `cbor:"7,keyasint,omitempty"`
	All  bool     `cbor:"8,keyasint,omitempty"` // of a client: the peer asks all others, and gives the outcome

	// Group says that it is about placement groups, whose names are apart from those of actors. ID finds one
	// in place of a name.
	Group bool         `cbor:"9,keyasint,omitempty"`
	ID    raygo.TaskID `cbor:"10,keyasint,omitempty"`

	Op         raygo.Op `cbor:"11,keyasint,omitempty"`
	FormerUser string   `cbor:"12,keyasint,omitempty"` // see JobInfo
}

// IsAbout reports whether the question is about the actors or groups of a user.
func (q *NameAsk) IsAbout(user string) bool {
	return user == q.User || user != "" && user == q.FormerUser
}

// NameAnswer is what one peer knows of a name.
type NameAnswer struct {
	Actors   []NamedActor `cbor:"1,keyasint,omitempty"` // living ones, of the jobs that it owns
	Reserved bool         `cbor:"2,keyasint,omitempty"` // for another actor
	Holders  []string     `cbor:"3,keyasint,omitempty"` // other peers that may have it
	Members  int          `cbor:"4,keyasint,omitempty"` // peers that an older one counts, itself too
	Unsure   string       `cbor:"5,keyasint,omitempty"` // why it cannot say that the name is free
	Owns     bool         `cbor:"6,keyasint,omitempty"` // the job of the group with that ID
}

// NamedActor is a living actor that has a name, or a placement group that is not removed.
type NamedActor struct {
	Actor     raygo.TaskID `cbor:"1,keyasint"`
	Namespace string       `cbor:"2,keyasint,omitempty"`
	Name      string       `cbor:"3,keyasint,omitempty"`
	Created   int64        `cbor:"4,keyasint,omitempty"` // Unix nanoseconds
	Unordered bool         `cbor:"5,keyasint,omitempty"`
	Meta      []byte       `cbor:"6,keyasint,omitempty"` // a list has none

	// Of a placement group.
	Bundles []raygo.Bundle `cbor:"7,keyasint,omitempty"`
	At      []string       `cbor:"8,keyasint,omitempty"` // the peer of each bundle; "" for none
}
