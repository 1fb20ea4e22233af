package msg

import raygo "github.com/raygo/raygo"

// What a detached job cannot compute again is saved: written to the disks of the peers that keep its
// log.

// Save is what the owner of a job asks of a peer's disk. It travels as a message, and reaches the
// peer's caller as an effect. Every object in it is answered for by a Saved.
type Save struct {
	Job     raygo.JobID      `cbor:"1,keyasint"`
	Objects []Source         `cbor:"2,keyasint,omitempty"` // to be fetched and written
	Delete  []raygo.ObjectID `cbor:"3,keyasint,omitempty"`
	List    bool             `cbor:"4,keyasint,omitempty"` // asks for a Saved with All
}

// Saved says what has changed on a peer's disk. It is an event there, and a message to the owner.
type Saved struct {
	Job     raygo.JobID      `cbor:"1,keyasint"`
	Objects []raygo.ObjectID `cbor:"2,keyasint,omitempty"` // are on it
	All     bool             `cbor:"3,keyasint,omitempty"` // and no others are
	Gone    []raygo.ObjectID `cbor:"4,keyasint,omitempty"` // were deleted, are damaged, or could not be written
	Problem string           `cbor:"5,keyasint,omitempty"` // why the Save, or a part of it, failed
	NoDisk  bool             `cbor:"6,keyasint,omitempty"` // the peer keeps detached jobs in memory only
}

func (*Save) message()  {}
func (*Save) effect()   {}
func (*Saved) message() {}
func (*Saved) event()   {}
