package msg

import "github.com/raygo/raygo/internal/model"

// What a detached job cannot compute again is saved: written to the disks of the peers that keep its
// log. A medium value goes first to the disks of the two peers that have it.

// Save is an owner's request that a peer write objects of a job to its disk, or delete them. It
// travels as a message, and the receiving core passes it to its caller as an effect. A Saved
// reports on every object in it.
type Save struct {
	Job model.JobID `cbor:"1,keyasint"`
	// Objects are to be fetched and written.
	Objects []Source         `cbor:"2,keyasint,omitempty"`
	Delete  []model.ObjectID `cbor:"3,keyasint,omitempty"`
	// List asks for a Saved that lists all objects of the job on the disk.
	List bool `cbor:"4,keyasint,omitempty"`
	// Clear has all files of the job deleted, since it is over. It gets no answer.
	Clear bool `cbor:"5,keyasint,omitempty"`
}

// Saved says what has changed on a peer's disk. It is an event there, and a message to the owner.
type Saved struct {
	Job model.JobID `cbor:"1,keyasint"`
	// Objects are on the disk now.
	Objects []model.ObjectID `cbor:"2,keyasint,omitempty"`
	// All says that Objects is the complete list.
	All bool `cbor:"3,keyasint,omitempty"`
	// Gone lists the objects that were deleted, are damaged, or could not be written.
	Gone []model.ObjectID `cbor:"4,keyasint,omitempty"`
	// Problem says why the Save, or a part of it, failed. It is "" if nothing did.
	Problem string `cbor:"5,keyasint,omitempty"`
	// NoDisk says that the peer keeps detached jobs in memory only.
	NoDisk bool `cbor:"6,keyasint,omitempty"`
}

func (*Save) message()  {}
func (*Save) effect()   {}
func (*Saved) message() {}
func (*Saved) event()   {}
