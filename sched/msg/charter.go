package msg

import (
	"time"

	"github.com/raygo/raygo/sched/replica"
)

// Directory is what the parts of the directory at two peers say to each other. It has one of its fields, and
// needs FeatureGrace.
type Directory struct {
	Request *DirectoryRequest `cbor:"1,keyasint,omitempty"`
	Answer  *DirectoryAnswer  `cbor:"2,keyasint,omitempty"`
	Cancel  uint64            `cbor:"3,keyasint,omitempty"` // a request's ID
	Check   *NameCheck        `cbor:"4,keyasint,omitempty"`
	Checked *NameChecked      `cbor:"5,keyasint,omitempty"`
	Report  *NameReport       `cbor:"6,keyasint,omitempty"`
	Lost    *NameLost         `cbor:"7,keyasint,omitempty"`

	Log    *DirectoryLog    `cbor:"8,keyasint,omitempty"`
	Status *DirectoryStatus `cbor:"9,keyasint,omitempty"`

	Poll    uint64      `cbor:"10,keyasint,omitempty"` // The sender would found the directory. This numbers its try.
	Polled  *PollAnswer `cbor:"11,keyasint,omitempty"`
	Wanted  bool        `cbor:"12,keyasint,omitempty"` // The receiver is asked to try that.
	Waiting string      `cbor:"13,keyasint,omitempty"` // why its last try has failed
}

func (*Directory) message() {}

// DirectoryLog carries a message between two voters.
type DirectoryLog struct {
	Founding uint64          `cbor:"1,keyasint"` // its ID
	Message  replica.Message `cbor:"2,keyasint"`
}

// DirectoryStatus is what a peer says of itself, on each new link and after each change.
type DirectoryStatus struct {
	Charter Charter `cbor:"1,keyasint"`
	Serves  uint64  `cbor:"2,keyasint,omitempty"` // numbers its present spell as the leader; 0 if it is none
	Polls   bool    `cbor:"3,keyasint,omitempty"` // Otherwise the receiver's promise to it has ended.
}

// Charter says which directory the cluster has, and where. Every peer stores it. It is zero until there is one.
type Charter struct {
	Founding Founding `cbor:"1,keyasint"`
	Term     uint64   `cbor:"2,keyasint,omitempty"` // of the leader that has named the voters
	Change   uint64   `cbor:"3,keyasint,omitempty"` // rises whenever it names others
	Voters   []string `cbor:"4,keyasint,omitempty"`
}

// Founding is the beginning of a directory's log. If two meet, the greater by its first three fields stays.
type Founding struct {
	Generation uint64 `cbor:"1,keyasint,omitempty"` // rises when the directory goes on without its voters
	Peers      uint64 `cbor:"2,keyasint,omitempty"` // how many have agreed to it
	ID         uint64 `cbor:"3,keyasint,omitempty"`

	// Inherits has the last change that it took over of each earlier founding.
	Inherits []Fence `cbor:"4,keyasint,omitempty"`
}

// Fence numbers a change in a directory. Later changes have higher numbers.
type Fence struct {
	Founding uint64 `cbor:"1,keyasint"` // its ID
	Number   uint64 `cbor:"2,keyasint"`
}

// PollAnswer answers a poll. Unless it names a Rival or an Objection, it promises to help no other founding.
type PollAnswer struct {
	Poll       uint64  `cbor:"1,keyasint"`
	Charter    Charter `cbor:"2,keyasint"`
	Rival      string  `cbor:"3,keyasint,omitempty"` // the peer that has its promise
	Objection  string  `cbor:"4,keyasint,omitempty"`
	Generation uint64  `cbor:"5,keyasint,omitempty"` // the highest that a lost peer may have founded

	// Where its copy of the log ends, and the members in that. All is zero without a copy.
	Term    uint64   `cbor:"6,keyasint,omitempty"`
	Index   uint64   `cbor:"7,keyasint,omitempty"`
	Members []string `cbor:"8,keyasint,omitempty"`

	Ended []EndedPeer `cbor:"9,keyasint,omitempty"` // among those members and the charter's voters
}

// EndedPeer is a peer that is gone by more than its silence.
type EndedPeer struct {
	Peer  string        `cbor:"1,keyasint"`
	Proof Proof         `cbor:"2,keyasint"`
	For   time.Duration `cbor:"3,keyasint,omitempty"`
}
