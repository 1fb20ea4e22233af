package msg

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/replica"
)

// What is said so that a job outlives a link, and with a log its owner.
// Package failover has the protocol.

// Replica carries a message between two peers that keep a job's log.
type Replica struct {
	Job raygo.JobID     `cbor:"1,keyasint"`
	Log replica.Message `cbor:"2,keyasint"`
}

// Owns says that the sender owns a job, and how far it has heard the receiver.
type Owns struct {
	Job       raygo.JobID `cbor:"1,keyasint"`
	Term      uint32      `cbor:"2,keyasint"`
	Followers []string    `cbor:"3,keyasint,omitempty"` // one of them will be the next owner
	Stalled   bool        `cbor:"4,keyasint,omitempty"` // it cannot commit: expect a new owner
	Session   uint64      `cbor:"5,keyasint,omitempty"`
	Heard     uint64      `cbor:"6,keyasint,omitempty"`

	// NoLog says that the job ends with its owner. Without a Session, this invites the receiver to begin
	// one.
	NoLog bool `cbor:"7,keyasint,omitempty"`

	// GoesOn says that a stalled owner still serves its program, so the receiver should keep the job open.
	GoesOn bool `cbor:"8,keyasint,omitempty"`
}

// Rejoin accepts an owner. Session is 0 if the sender does not have the job open.
type Rejoin struct {
	Job     raygo.JobID `cbor:"1,keyasint"`
	Term    uint32      `cbor:"2,keyasint"`
	Session uint64      `cbor:"3,keyasint,omitempty"`

	// NoLog says that the sender waits for no other owner, and so needs a JobOver if the receiver does not
	// know the session. With a Term of 0 it asks just that, and accepts nothing.
	NoLog bool `cbor:"4,keyasint,omitempty"`
}

// Awaits names objects whose values a process expects without asking: it made or borrowed them.
type Awaits struct {
	Job     raygo.JobID      `cbor:"1,keyasint"`
	Proc    raygo.ProcID     `cbor:"2,keyasint"`
	Objects []raygo.ObjectID `cbor:"3,keyasint,omitempty"`
}

// Inventory is what an executor has of a job. It comes in parts, and the last one has all tasks
// and bundles.
type Inventory struct {
	Job     raygo.JobID      `cbor:"1,keyasint"`
	Objects []raygo.ObjectID `cbor:"2,keyasint,omitempty"` // whose bytes it has
	Tasks   []Mark           `cbor:"3,keyasint,omitempty"`
	Last    bool             `cbor:"4,keyasint,omitempty"`
	Bundles []Holding        `cbor:"5,keyasint,omitempty"`
}

// Numbered gives the number of the sender's next message.
type Numbered struct {
	Job    raygo.JobID `cbor:"1,keyasint"`
	N      uint64      `cbor:"2,keyasint"`
	Urgent bool        `cbor:"3,keyasint,omitempty"` // the sender keeps much, and needs Committed soon
}

// Committed says that a session's messages up to number N need never be said again.
type Committed struct {
	Job     raygo.JobID `cbor:"1,keyasint"`
	Session uint64      `cbor:"2,keyasint"`
	N       uint64      `cbor:"3,keyasint"`
}

// Goodbye says that the sender stops, and takes part in no log until it is started again.
type Goodbye struct{}

// WriteLog asks for a record of a job's log to be stored. The answer is LogWritten. A nil record
// asks for the log to be deleted, and has no answer. Writes must happen in order.
type WriteLog struct {
	Job    raygo.JobID
	Write  uint64
	Record *replica.Record
}

// LogWritten answers WriteLog.
type LogWritten struct {
	Job   raygo.JobID
	Write uint64
}

// LogFound brings a log that an earlier run of this peer stored. It must come before any PeerUp.
type LogFound struct {
	Job     raygo.JobID
	Records []replica.Record
	Short   bool // it may have lost its last records with the machine
}

// HandOver asks for a job to be given to one of its followers. JobMoved follows at a
// transient peer, and JobDone at any other.
type HandOver struct {
	Job raygo.JobID
	To  string
}

// Recover goes on with a job from this peer's copy of its log, since the other voters are gone for good.
type Recover struct {
	Job      raygo.JobID
	Outdated bool // The job has gone on or ended elsewhere, so the copy is dropped instead.
}

// Stopping says that this peer is about to stop. Its logs stay as they are, whatever happens next.
type Stopping struct{}

// JobTook says that this peer owns a job from now on. From was its last owner.
type JobTook struct {
	Job    raygo.JobID
	From   string
	Handed bool // From is transient and in reach, so this is the usual course and no failure.
	Term   uint32
}

// JobFollowed names the followers of a job that this peer owns, whenever they change.
type JobFollowed struct {
	Job       raygo.JobID
	Term      uint32
	Followers []string
}

// JobLeft says that a detached job closes at this peer, and is not known to be over. JobDone follows.
// What fails here because of that has not failed for the job.
type JobLeft struct {
	Job    raygo.JobID
	Reason string
}

// JobMoved says that another peer's job has a new owner.
type JobMoved struct {
	Job   raygo.JobID
	Owner string
}

func (*Replica) message()   {}
func (*Owns) message()      {}
func (*Rejoin) message()    {}
func (*Awaits) message()    {}
func (*Inventory) message() {}
func (*Numbered) message()  {}
func (*Committed) message() {}

func (*LogWritten) event() {}
func (*LogFound) event()   {}
func (*HandOver) event()   {}
func (*Recover) event()    {}
func (*Stopping) event()   {}

func (*WriteLog) effect()    {}
func (*JobTook) effect()     {}
func (*JobFollowed) effect() {}
func (*JobMoved) effect()    {}
func (*JobLeft) effect()     {}
func (*Goodbye) message()    {}
