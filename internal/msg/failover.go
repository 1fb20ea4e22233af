package msg

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/replica"
)

// What is said so that a job outlives a link, and with a log its owner.
// Package failover has the protocol.

// Replica carries a raft message between two peers that keep a job's log.
type Replica struct {
	Job model.JobID     `cbor:"1,keyasint"`
	Log replica.Message `cbor:"2,keyasint"`

	// VouchAge is how long ago the lease of the job's script may last have been renewed, as far as the sender
	// knows. It is 0 if that no longer matters.
	VouchAge time.Duration `cbor:"3,keyasint,omitempty"`
}

// Owns tells an executor that the sender owns a job. The owner sends it after JobOpen, on each new
// link, and whenever the term, the followers or Stalled change. An executor that accepts a new
// owner or a new link answers Rejoin.
type Owns struct {
	Job model.JobID `cbor:"1,keyasint"`
	// Term rises with each new owner. An executor never accepts an earlier term than its last.
	Term uint32 `cbor:"2,keyasint"`
	// Followers are the other peers that keep the job's log. The receiver will believe one of them
	// that later says Owns with a higher term.
	Followers []string `cbor:"3,keyasint,omitempty"`
	// Stalled says that the owner cannot commit to the log, so the receiver should expect a new
	// owner.
	Stalled bool `cbor:"4,keyasint,omitempty"`
	// Session is the receiver's session as the owner knows it, or 0 if it knows none.
	Session uint64 `cbor:"5,keyasint,omitempty"`
	// Heard is the number of the last message of that session that the owner has applied. The
	// receiver repeats all later ones.
	Heard uint64 `cbor:"6,keyasint,omitempty"`

	// NoLog says that the job ends with its owner. Without a Session, this invites the receiver to begin
	// one.
	NoLog bool `cbor:"7,keyasint,omitempty"`

	// GoesOn says that a stalled owner still serves its program, so the receiver should keep the job
	// open.
	GoesOn bool `cbor:"8,keyasint,omitempty"`
}

// Rejoin answers Owns: the executor accepts the sender of that as the job's owner in this Term.
// Session identifies the executor's session, and is 0 if it does not have the job open.
type Rejoin struct {
	Job     model.JobID `cbor:"1,keyasint"`
	Term    uint32      `cbor:"2,keyasint"`
	Session uint64      `cbor:"3,keyasint,omitempty"`

	// NoLog says that the sender waits for no other owner, so it needs a JobOver if the receiver
	// does not know the session. With a Term of 0 the message only asks whether the session still
	// counts, and accepts no owner.
	NoLog bool `cbor:"4,keyasint,omitempty"`
}

// Referral answers a [Rejoin] that seeks an owner: the sender has accepted Owner, in a later Term.
type Referral struct {
	Job   model.JobID `cbor:"1,keyasint"`
	Term  uint32      `cbor:"2,keyasint"`
	Owner string      `cbor:"3,keyasint"`
}

func (*Referral) message() {}

// ScriptRuns says that a job's submitted program runs at a peer that does not own the job. It is an event there,
// repeated for as long as that is so, and a message that asks the owner for a handover.
type ScriptRuns struct {
	Job model.JobID `cbor:"1,keyasint"`
}

// Awaits follows Rejoin. It names the objects that a process has submitted or borrowed, and whose
// values it has not been told yet. The owner must send them, since an earlier Notify may have been
// lost.
type Awaits struct {
	Job     model.JobID      `cbor:"1,keyasint"`
	Proc    model.ProcID     `cbor:"2,keyasint"`
	Objects []model.ObjectID `cbor:"3,keyasint,omitempty"`
}

// Inventory is the last step of rejoining: the executor lists what it has of a job, and the owner
// compares that with its own state. A long list comes in several messages.
type Inventory struct {
	Job model.JobID `cbor:"1,keyasint"`
	// Objects are stored objects whose bytes the executor has.
	Objects []model.ObjectID `cbor:"2,keyasint,omitempty"`
	// Tasks are the attempts that the executor has. Only the last message has them, and the
	// Bundles.
	Tasks   []Mark    `cbor:"3,keyasint,omitempty"`
	Last    bool      `cbor:"4,keyasint,omitempty"`
	Bundles []Holding `cbor:"5,keyasint,omitempty"`
}

// Numbered gives a number to the message that follows it on the link. A session's messages are
// numbered from 1. The owner applies one only if its number is the next, so a repeated message has
// no effect.
type Numbered struct {
	Job model.JobID `cbor:"1,keyasint"`
	N   uint64      `cbor:"2,keyasint"`
	// Urgent says that the sender keeps many bytes of unconfirmed messages, and needs a Committed
	// soon.
	Urgent bool `cbor:"3,keyasint,omitempty"`
}

// Committed tells an executor that no owner will ask again for its session's messages up to number
// N. The executor may then forget them.
type Committed struct {
	Job     model.JobID `cbor:"1,keyasint"`
	Session uint64      `cbor:"2,keyasint"`
	N       uint64      `cbor:"3,keyasint"`
}

// Goodbye says that the sender stops, and takes part in no log until it is started again.
type Goodbye struct{}

// WriteLog asks for a record of a job's log to be stored. The answer is LogWritten. A nil record
// asks for the log to be deleted, and has no answer. Writes must happen in order.
type WriteLog struct {
	Job    model.JobID
	Write  uint64
	Record *replica.Record
	// Damaged, without a Record, has the log set aside and not deleted. The objects beside it stay.
	Damaged bool
}

// LogWritten answers WriteLog.
type LogWritten struct {
	Job   model.JobID
	Write uint64
	// Fails says that the record is not stored after many tries. Another answer follows.
	Fails bool
}

// LogFound brings a log that an earlier run of this peer stored. It must come before any PeerUp.
// It has no Records if the log was damaged.
type LogFound struct {
	Job     model.JobID
	Records []replica.Record
	// Short says that the file may lack its last records, because the machine went down.
	Short bool
}

// HandOver asks for a job to be given to one of its followers. JobMoved follows, and what
// runs at this peer goes on.
type HandOver struct {
	Job model.JobID
	To  string
}

// Recover goes on with a job from this peer's copy of its log, since the other voters are gone for good.
type Recover struct {
	Job model.JobID
	// Outdated says that the job has gone on or ended elsewhere, so the copy is dropped instead.
	Outdated bool
}

// Stopping says that this peer is about to stop. Its logs stay as they are, whatever happens next.
type Stopping struct{}

// JobTook says that this peer owns a job from now on. From was its last owner.
type JobTook struct {
	Job  model.JobID
	From string
	// Handed says that From is in reach, and that the change of owner is routine: one of the two is
	// transient, or the job moves to its script.
	Handed bool
	Term   uint32
	// Short says that the log may have lost its last entries, with the power of its peers.
	Short bool
}

// JobFollowed names the followers of a job that this peer owns, whenever they change.
type JobFollowed struct {
	Job       model.JobID
	Term      uint32
	Followers []string
}

// JobLeft says that a detached job closes at this peer, and is not known to be over. JobDone follows.
// What fails here because of that has not failed for the job.
type JobLeft struct {
	Job    model.JobID
	Reason string
}

// JobMoved says that another peer's job has a new owner.
type JobMoved struct {
	Job   model.JobID
	Owner string
}

func (*Replica) message()    {}
func (*Owns) message()       {}
func (*Rejoin) message()     {}
func (*Awaits) message()     {}
func (*Inventory) message()  {}
func (*Numbered) message()   {}
func (*Committed) message()  {}
func (*ScriptRuns) message() {}
func (*ScriptRuns) event()   {}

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
