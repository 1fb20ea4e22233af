package msg

import "github.com/raygo/raygo/internal/model"

// ValueKind says what is known of an object's value.
type ValueKind uint8

// The kinds of value.
const (
	None      ValueKind = iota // not there yet
	Inline                     // Bytes hold it
	Stored                     // the object store holds Size bytes under Store
	Failed                     // Failure, or Bytes as they came from the process that failed
	Composite                  // objects 1..Parts of the same task
)

// Value is what is known of an object. Kind says which of the other fields are set. Peers never
// decode Bytes: only the processes that write and read the value do.
type Value struct {
	// Kind is None in the zero Value.
	Kind   ValueKind    `cbor:"1,keyasint,omitempty"`
	Format model.Format `cbor:"2,keyasint,omitempty"`
	// Code is the code of the failure, if Kind is Failed.
	Code    model.Code     `cbor:"3,keyasint,omitempty"`
	Bytes   []byte         `cbor:"4,keyasint,omitempty"`
	Failure *model.Failure `cbor:"5,keyasint,omitempty"`
	Size    uint64         `cbor:"6,keyasint,omitempty"`
	// Parts is the number of parts of a Composite.
	Parts uint32 `cbor:"7,keyasint,omitempty"`
	// Store is the ID under which a Stored value lies in object stores. It is the object's own, except
	// for a memoized result.
	Store model.ObjectID `cbor:"8,keyasint,omitempty"`
}

// Fail is the value of an object that failed.
func Fail(f *model.Failure) Value { return Value{Kind: Failed, Code: f.Code, Failure: f} }

// Sound checks a value that a process has sent for object id. It returns v, or a failure if no
// process may send such a value.
func Sound(id model.ObjectID, v Value) Value {
	if v.Kind == Stored && v.Store != id {
		return Fail(model.Fail(model.CodeRefused, "a process sent the bytes of object %s as those of %s", v.Store, id))
	}
	if v.Kind == Inline || v.Kind == Stored || v.Kind == Failed && (v.Failure != nil || v.Bytes != nil) {
		return v
	}
	return Fail(model.Fail(model.CodeRefused, "a process sent a value of kind %d where one is given", v.Kind))
}

// Outcome is one result of an attempt. Index is its index among the task's objects, and Nested are the
// refs inside its value.
type Outcome struct {
	Index  uint32           `cbor:"1,keyasint,omitempty"`
	Value  Value            `cbor:"2,keyasint,omitempty"`
	Nested []model.ObjectID `cbor:"3,keyasint,omitempty"`
}

// Resolved is an object with its value.
type Resolved struct {
	ID    model.ObjectID `cbor:"1,keyasint,omitempty"`
	Value Value          `cbor:"2,keyasint,omitempty"`
}

// IsCheckpoint reports whether the outcome is the state of an actor.
func (o *Outcome) IsCheckpoint() bool {
	return o.Index == model.CheckpointIndex || o.Index == model.LastCheckpointIndex
}

// CutCheckpoint splits the outcomes of a call into its results and its actor's state, which may be nil.
func CutCheckpoint(all []Outcome) (results []Outcome, state *Outcome) {
	if last := len(all) - 1; last >= 0 && all[last].IsCheckpoint() {
		return all[:last], &all[last]
	}
	return all, nil
}

// SmallLimit is the size up to which a value always travels in the messages of its job's owner.
const SmallLimit = 8 << 10

// IsMedium reports whether a value of so many bytes fits a process's frame, but is worth its own way
// between peers. The peer that gets such a frame may move the value into its store.
func IsMedium(size uint64) bool { return size > SmallLimit && size <= model.InlineLimit }

// IsStoredMedium reports whether the outcome is a medium value in its executor's store.
func (o Outcome) IsStoredMedium() bool { return o.Value.Kind == Stored && IsMedium(o.Value.Size) }

// WantSafe is the mode of a Want that a peer sends for one of its processes, to learn when the medium values
// which that has made would outlast the peer. The answers have no value. Its number is far above those of
// the modes that a process may use.
const WantSafe model.WantMode = 128
