package msg

import (
	"fmt"

	"github.com/raygo/raygo/internal/replica"
)

// Registry is the envelope of every message between the registries of two peers. Exactly one of
// its fields is set.
type Registry struct {
	// Request goes from any member to the registry's leader, and Answer comes back.
	Request *RegistryRequest `cbor:"1,keyasint,omitempty"`
	Answer  *RegistryAnswer  `cbor:"2,keyasint,omitempty"`
	// Cancel tells the leader that the sender no longer waits for the request with this ID.
	Cancel uint64 `cbor:"3,keyasint,omitempty"`
	// Check is the leader's question whether a job still uses a name, and Checked is the answer.
	Check   *NameCheck   `cbor:"4,keyasint,omitempty"`
	Checked *NameChecked `cbor:"5,keyasint,omitempty"`
	// Report tells the leader which names the sender's jobs use. Lost comes back for each name that
	// has been given to another job meanwhile.
	Report *NameReport `cbor:"6,keyasint,omitempty"`
	Lost   *NameLost   `cbor:"7,keyasint,omitempty"`

	// Log carries raft's messages between voters.
	Log *RegistryLog `cbor:"8,keyasint,omitempty"`
	// Status tells a linked member what the sender knows of the registry.
	Status *RegistryStatus `cbor:"9,keyasint,omitempty"`

	// Releases up to 0.4.0 use fields 10 to 13.

	// Wakes says nothing. It gives an idle link a connection, on which the receiver sends its status.
	Wakes bool `cbor:"14,keyasint,omitempty"`
}

func (*Registry) message() {}

// RegistryLog carries a message between two voters.
type RegistryLog struct {
	// Founding is the ID of the founding whose log this is.
	Founding uint64 `cbor:"1,keyasint"`

	Message replica.Message `cbor:"2,keyasint"`
}

// RegistryStatus is what a peer tells the linked members about its part in the registry, on each
// new link and after each change.
type RegistryStatus struct {
	Charter Charter `cbor:"1,keyasint"`
	// Serves is 0 unless the sender is the leader. It is another number each time that the sender
	// becomes the leader.
	Serves uint64 `cbor:"2,keyasint,omitempty"`
	// 0.3.0 uses field 3.

	// Standing matters while the Charter is zero.
	Standing Standing `cbor:"4,keyasint,omitempty"`
	// Temporary says that the sender's files go with its process.
	Temporary bool `cbor:"5,keyasint,omitempty"`

	// Fence is the number of the last change in the sender's copy, and Names and Keys count what that has. All are 0
	// without a copy. A peer sends them afresh when it meets another registry.
	Fence uint64 `cbor:"6,keyasint,omitempty"`
	Names int    `cbor:"7,keyasint,omitempty"`
	Keys  int    `cbor:"8,keyasint,omitempty"`
}

// Standing is a peer's claim to found the registry. The highest counts, and among equals the lowest peer ID.
type Standing uint8

// The standings. Their numbers are on the wire.
const (
	// Joining is a peer that was told to join others, and has not reached them. It never founds.
	Joining Standing = iota
	// Joined is one that has. If all are Joined, they were only told of each other, and one has to be the first.
	Joined
	// First is a peer that was told to join nobody, or was given its own address.
	First
)

// Charter says which registry the cluster has, and where. Every peer stores it. It is zero until there is one.
type Charter struct {
	Founding Founding `cbor:"1,keyasint"`
	// Term is the raft term of the leader that named the voters. Of two charters with the same
	// founding, the one with the higher Term is newer, and within a term the one with the higher
	// Change.
	Term uint64 `cbor:"2,keyasint,omitempty"`
	// Change rises whenever the leader names other voters.
	Change uint64   `cbor:"3,keyasint,omitempty"`
	Voters []string `cbor:"4,keyasint,omitempty"`
}

// Founding identifies one beginning of the registry's log.
type Founding struct {
	// Generation is 0 until the registry stores something. It rises above that of each registry that this one
	// continues or replaces. A charter may have a later Generation and more Inherits than the log began with.
	Generation uint64 `cbor:"1,keyasint,omitempty"`
	// Peers is set by 0.3.0 only.
	Peers uint64 `cbor:"2,keyasint,omitempty"`
	// ID is random, and never 0.
	ID uint64 `cbor:"3,keyasint,omitempty"`

	// Inherits names, for each earlier founding whose state this one continues, the last change
	// that it took over.
	Inherits []Fence `cbor:"4,keyasint,omitempty"`
}

// IsUsed reports whether the registry is known to have stored a name or a value.
func (f Founding) IsUsed() bool { return f.Generation > 0 }

// RegistryName is the ID of a founding as people see it.
func RegistryName(id uint64) string { return fmt.Sprintf("%016x", id) }

// Fence numbers a change in a registry. Later changes have higher numbers.
type Fence struct {
	// Founding is the ID of the founding under which the change was made.
	Founding uint64 `cbor:"1,keyasint"`

	Number uint64 `cbor:"2,keyasint"`
}
