package msg

import (
	"time"

	"github.com/raygo/raygo/sched/replica"
)

// Directory is the envelope of every message between the directories of two peers. Exactly one of
// its fields is set.
type Directory struct {
	// Request goes from any member to the directory's leader, and Answer comes back.
	Request *DirectoryRequest `cbor:"1,keyasint,omitempty"`
	Answer  *DirectoryAnswer  `cbor:"2,keyasint,omitempty"`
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
	Log *DirectoryLog `cbor:"8,keyasint,omitempty"`
	// Status tells a linked member what the sender knows of the directory.
	Status *DirectoryStatus `cbor:"9,keyasint,omitempty"`

	// Poll asks whether the receiver agrees that the sender founds the directory. It is the number
	// of the sender's try, which the answer in Polled repeats.
	Poll   uint64      `cbor:"10,keyasint,omitempty"`
	Polled *PollAnswer `cbor:"11,keyasint,omitempty"`
	// Wanted asks the receiver to hold a poll, because the sender holds none itself, or because the
	// receiver has the best copy of the log.
	Wanted bool `cbor:"12,keyasint,omitempty"`
	// Waiting answers Wanted. It says, for people, why the sender has founded nothing so far.
	Waiting string `cbor:"13,keyasint,omitempty"`

	// Wakes says nothing. It gives a resting link a connection, on which the receiver sends its status.
	Wakes bool `cbor:"14,keyasint,omitempty"`
}

func (*Directory) message() {}

// DirectoryLog carries a message between two voters.
type DirectoryLog struct {
	// Founding is the ID of the founding whose log this is. A voter of another founding ignores the
	// message.
	Founding uint64 `cbor:"1,keyasint"`

	Message replica.Message `cbor:"2,keyasint"`
}

// DirectoryStatus is what a peer tells the linked members about its part in the directory, on each
// new link and after each change.
type DirectoryStatus struct {
	Charter Charter `cbor:"1,keyasint"`
	// Serves is 0 unless the sender is the leader. It is another number each time that the sender
	// becomes the leader.
	Serves uint64 `cbor:"2,keyasint,omitempty"`
	// Polls says that the sender is holding a poll. If it is false, the receiver is released from
	// any promise that it has made to the sender.
	Polls bool `cbor:"3,keyasint,omitempty"`
}

// Charter says which directory the cluster has, and where. Every peer stores it. It is zero until there is one.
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

// Founding identifies one beginning of the directory's log. If two directories meet, they compare
// Generation, then Peers, then ID, and the greater one stays.
type Founding struct {
	// Generation rises each time that the directory goes on without its voters.
	Generation uint64 `cbor:"1,keyasint,omitempty"`
	// Peers is the number of peers that agreed to the founding.
	Peers uint64 `cbor:"2,keyasint,omitempty"`
	// ID is random, and never 0.
	ID uint64 `cbor:"3,keyasint,omitempty"`

	// Inherits names, for each earlier founding whose state this one continues, the last change
	// that it took over.
	Inherits []Fence `cbor:"4,keyasint,omitempty"`
}

// Fence numbers a change in a directory. Later changes have higher numbers.
type Fence struct {
	// Founding is the ID of the founding under which the change was made.
	Founding uint64 `cbor:"1,keyasint"`

	Number uint64 `cbor:"2,keyasint"`
}

// PollAnswer answers Directory.Poll. Unless it has a Rival or an Objection, it is a promise: the
// sender helps no other peer to found the directory until this poll is over.
type PollAnswer struct {
	Poll    uint64  `cbor:"1,keyasint"`
	Charter Charter `cbor:"2,keyasint"`
	// Rival is the peer that already has the sender's promise.
	Rival string `cbor:"3,keyasint,omitempty"`
	// Objection says why the sender agrees to no founding now. It ends the poll.
	Objection string `cbor:"4,keyasint,omitempty"`
	// Generation is the highest generation that a peer may have founded which had the sender's
	// promise and was then lost. A new founding takes a higher one.
	Generation uint64 `cbor:"5,keyasint,omitempty"`

	// Term and Index are the position of the last entry in the sender's copy of the log, and
	// Members are the peers that this copy lists. All three are zero if it has no copy.
	Term    uint64   `cbor:"6,keyasint,omitempty"`
	Index   uint64   `cbor:"7,keyasint,omitempty"`
	Members []string `cbor:"8,keyasint,omitempty"`

	// Ended lists those of the Members and of the charter's voters whose end the sender can prove.
	Ended []EndedPeer `cbor:"9,keyasint,omitempty"`
}

// EndedPeer is a peer for whose end there is better proof than its silence. For is how long it has
// been without a link.
type EndedPeer struct {
	Peer  string        `cbor:"1,keyasint"`
	Proof Proof         `cbor:"2,keyasint"`
	For   time.Duration `cbor:"3,keyasint,omitempty"`
}
