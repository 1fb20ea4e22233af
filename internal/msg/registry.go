package msg

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/replica"
)

// What a peer and its part of the registry say to each other. Package sched/internal/registry has the design.

// RegistryVersion is the version of what the registry stores, and of the meaning of its log's entries.
const RegistryVersion = 1

// MaxRegistryValue bounds the bytes of one value in the registry.
const MaxRegistryValue = 4 << 20

// RegistryJob stands for the registry where its log is recovered as a job's is. No job has this ID.
var RegistryJob = model.JobID{}

// KeyKind keeps the names of actors, the names of placement groups and the keys of values apart.
type KeyKind uint8

// The kinds of key. Their numbers are stored.
const (
	ActorKey KeyKind = iota
	GroupKey
	ValueKey
)

// Key is a name in the registry, or the key of a value.
type Key struct {
	Kind      KeyKind `cbor:"1,keyasint,omitempty"`
	User      string  `cbor:"2,keyasint,omitempty"`
	Namespace string  `cbor:"3,keyasint,omitempty"`
	Name      string  `cbor:"4,keyasint,omitempty"`
}

// RegistryOp is what a RegistryRequest asks for.
type RegistryOp uint8

// The operations. Their numbers are on the wire.
const (
	FindName     RegistryOp = iota + 1 // The answer has the Holder, if there is one.
	ClaimName                          // The same. Without a Holder, the name is the job's now.
	ListOwners                         // The List has the peers that own the jobs with the user's names.
	GetValue                           // Count is 1 if the key has a Value.
	HasValue                           // The same, without the Value.
	PutValue                           // Count is 1 if the key had a value.
	AddValue                           // The same, but that value stays.
	AdoptValue                         // AddValue, from a registry of 0.3.0 that has given way.
	DeleteValue                        // Count is the number of keys that were deleted.
	DeletePrefix                       // The same, for all keys that begin with the Name.
	ListKeys                           // The List has the keys that begin with the Name.
)

// RegistryRequest asks the registry. It is repeated until there is a RegistryAnswer or a RegistryCancel,
// and takes effect once.
type RegistryRequest struct {
	// ID is unique among all requests of this peer, including those of its earlier runs.
	ID  uint64     `cbor:"1,keyasint"`
	Op  RegistryOp `cbor:"2,keyasint"`
	Key Key        `cbor:"3,keyasint"`
	// Job is the job that claims the name. Only ClaimName sets it.
	Job model.JobID `cbor:"4,keyasint,omitempty"`
	// Peers are the owner of that job and the peers that keep its log.
	Peers []string `cbor:"5,keyasint,omitempty"`
	Value []byte   `cbor:"6,keyasint,omitempty"`
}

// RegistryAnswer answers a RegistryRequest.
type RegistryAnswer struct {
	ID     uint64      `cbor:"1,keyasint"`
	Holder *NameHolder `cbor:"2,keyasint,omitempty"`
	// Fence is the fencing number of a claim that was granted. Later claims have higher numbers.
	Fence   uint64         `cbor:"3,keyasint,omitempty"`
	Count   int            `cbor:"4,keyasint,omitempty"`
	Value   []byte         `cbor:"5,keyasint,omitempty"`
	List    []string       `cbor:"6,keyasint,omitempty"`
	Failure *model.Failure `cbor:"7,keyasint,omitempty"`

	// Waits is set in place of an answer, between peers only. It says what the request waits for.
	Waits string `cbor:"8,keyasint,omitempty"`
}

// NameHolder is the living actor or the placement group that has a name.
type NameHolder struct {
	ID        model.TaskID `cbor:"1,keyasint"`
	Unordered bool         `cbor:"2,keyasint,omitempty"`
	Meta      []byte       `cbor:"3,keyasint,omitempty"`
}

// RegistryCancel gives a request up. It may still take effect.
type RegistryCancel struct{ ID uint64 }

// NameCheck is the leader's question to a peer whether a job still uses a name. Only the job's
// owner knows that. The answer is a NameChecked.
type NameCheck struct {
	Round uint64      `cbor:"1,keyasint"`
	Key   Key         `cbor:"2,keyasint"`
	Job   model.JobID `cbor:"3,keyasint"`
}

// NameChecked answers a NameCheck with what one peer knows of the job and the name.
type NameChecked struct {
	Check NameCheck `cbor:"1,keyasint"`
	// Claims says that a process at the sender has claimed the name for the job, and that the job's
	// owner has not answered it yet.
	Claims bool `cbor:"2,keyasint,omitempty"`
	// Owns says that the sender owns the job. Only then does a nil Holder prove that nothing in the
	// job has the name.
	Owns   bool        `cbor:"3,keyasint,omitempty"`
	Holder *NameHolder `cbor:"4,keyasint,omitempty"`
	// HasLog says that the sender has a copy of the job's log, from which the job may go on.
	HasLog bool `cbor:"5,keyasint,omitempty"`
	// Peers are the job's owner and the peers that keep its log, as far as the sender knows them.
	Peers []string `cbor:"6,keyasint,omitempty"`
}

// NameReport tells the registry of names in use. It has no answer but NameLost.
type NameReport struct {
	Names []ReportedName `cbor:"1,keyasint,omitempty"`

	// Whole says that this is the last part of the report, so the peer has now reported all its names.
	Whole bool `cbor:"2,keyasint,omitempty"`

	// Logs are jobs whose logs the sender keeps. Such a job may have names that the sender does not know of yet,
	// because it applies an entry only when it hears that it is committed.
	Logs []model.JobID `cbor:"3,keyasint,omitempty"`
}

// ReportedName says that an actor or a placement group has a name, or had it until now.
type ReportedName struct {
	Key    Key          `cbor:"1,keyasint"`
	Holder model.TaskID `cbor:"2,keyasint"`
	Ended  bool         `cbor:"3,keyasint,omitempty"`
}

// ReportNames asks the core's caller for a NameReport of all names that this peer's jobs use.
type ReportNames struct{}

// NameLost says that a reported name has been given to another job. Its former holder has to end.
type NameLost struct {
	Name ReportedName `cbor:"1,keyasint"`

	// To is the actor or group that has the name now, and Fence is the fencing number of its claim.
	To    model.TaskID `cbor:"2,keyasint"`
	Fence uint64       `cbor:"3,keyasint"`
}

// RegistryStart makes this peer take part in the registry. It must come before any PeerUp.
type RegistryStart struct {
	// Incarnation identifies this run of the peer's process, as in PeerUp.
	Incarnation uint64

	// Client says that this peer only asks the registry, and never keeps it.
	Client bool

	// Temporary says that this peer's files go with its process.
	Temporary bool

	// Remembered are the peers that earlier runs have met, and that are not known to have ended.
	Remembered []string

	// MeetWait is how long this peer looks for others before it counts as the First. Below zero it was told to join
	// some, and a RegistryBootstrap gives its Standing.
	MeetWait time.Duration
	// MeetsOne says that this wait ends with the first link.
	MeetsOne bool

	// Charter and Records are what earlier runs have stored: the last charter, and this peer's copy
	// of the log if it was a voter.
	Charter *Charter
	Records []replica.Record

	// Unreadable says why stored files cannot be used, or is "". The peer then only asks the registry, like a client.
	Unreadable string
}

// RegistryBootstrap says where the addresses lead that this peer was told to join.
type RegistryBootstrap struct {
	Standing Standing
	// Unanswered is one of them at which no member has answered, or "".
	Unanswered string
}

// RegistryWrite asks for one change on disk, synced and in order. The answer is RegistryWritten. With neither
// a charter nor a record, it deletes the log.
type RegistryWrite struct {
	Number  uint64
	Charter *Charter
	Record  *replica.Record
	// A log is renamed instead of deleted if it is Damaged, or if Retired has the ID of its founding.
	Damaged bool
	Retired uint64
}

// RegistryWritten answers RegistryWrite.
type RegistryWritten struct {
	Number uint64
	// Fails says instead that the write has failed for some time, and is still being tried.
	Fails bool
}

// RegistryRecover passes on an operator's statement that the peers out of reach are gone for good.
type RegistryRecover struct{}

// RegistryChoice passes on an operator's choice among a RegistryView's Choices.
type RegistryChoice struct{ Keep uint64 }

// RegistryFounded says that this peer has begun a registry.
type RegistryFounded struct {
	// Continued says that it succeeds one that has lost its majority. Without are the voters that it goes on without.
	Continued bool
	Without   []string

	// Emptied says that no copy of that one was left, so the values are lost.
	Emptied bool
}

// RegistryReplaced says that this peer has left a registry that was in use: for the one that a person has Chosen, or
// else for its successor, which may be Emptied.
type RegistryReplaced struct{ Chosen, Emptied bool }

// RegistryView describes one peer's part in the registry.
type RegistryView struct {
	// Leader is empty if none is in reach. Voters are the last ones that this peer has heard of.
	Leader string
	Voters []string

	// Needed says that this peer has a vote which another peer could take over. A peer that drains
	// waits until it is false.
	Needed bool

	// Warning says why names wait, if an operator should know.
	Warning string
	// Choices are the IDs of the registries among which a person has to choose.
	Choices []uint64

	// Orphaned says that no missing voter will return. A Recover is due unless another peer Leads, or has a copy that
	// ends later than at LastTerm and LastIndex. Those are 0 at a peer that could not go on.
	Orphaned, Leads     bool
	LastTerm, LastIndex uint64

	// Requests counts this peer's requests that have no answer yet.
	Requests int

	// Names, Keys and Bytes measure this peer's copy of the registry. They are 0 if it has none.
	Names, Keys, Bytes int
}

// RegistryEvent is an event for the registry alone.
type RegistryEvent interface {
	Event
	registry()
}

func (*RegistryStart) event()     {}
func (*RegistryRequest) event()   {}
func (*RegistryCancel) event()    {}
func (*RegistryWritten) event()   {}
func (*RegistryRecover) event()   {}
func (*RegistryBootstrap) event() {}
func (*RegistryChoice) event()    {}
func (*NameChecked) event()       {}
func (*NameReport) event()        {}

func (*RegistryStart) registry()     {}
func (*RegistryRequest) registry()   {}
func (*RegistryCancel) registry()    {}
func (*RegistryWritten) registry()   {}
func (*RegistryRecover) registry()   {}
func (*RegistryBootstrap) registry() {}
func (*RegistryChoice) registry()    {}
func (*NameChecked) registry()       {}
func (*NameReport) registry()        {}

func (*RegistryAnswer) effect()   {}
func (*RegistryWrite) effect()    {}
func (*RegistryFounded) effect()  {}
func (*RegistryReplaced) effect() {}
func (*NameCheck) effect()        {}
func (*NameLost) effect()         {}
func (*ReportNames) effect()      {}
