package objects

import (
	"errors"
	"fmt"

	"github.com/raygo/raygo/internal/model"
)

// Errors of a Store. They are wrapped with details.
var (
	// ErrStoreFull: no room appeared within PutWait, or too many calls wait already.
	ErrStoreFull = errors.New("object store is full")
	// ErrOutOfDisk: room could only come from spilling, and the spill disk is above DiskHigh.
	ErrOutOfDisk = errors.New("spill disk is full")
	// ErrTooLarge: the object, or the set to pin, can never fit under the limit.
	ErrTooLarge = errors.New("larger than the object store")
	// ErrNotFound: the store has no such object; it was never there, was deleted or aborted.
	ErrNotFound = errors.New("no such object in the store")
	// ErrExists: the ID is in use, possibly by a deleted object that still has readers.
	ErrExists = errors.New("object already exists")
	// ErrNotSealed: the object is still being written.
	ErrNotSealed = errors.New("object is not sealed")
	// ErrNoJob: the job was not opened or is closed.
	ErrNoJob = errors.New("job has no arena")
	// ErrCorrupt: bytes differ from their digest or checksum.
	ErrCorrupt = errors.New("bytes differ from their CID")
	// ErrClosed: the store has ended.
	ErrClosed = errors.New("object store is closed")
)

// RestoreError is why an object could not be read back from disk: it is damaged there if
// this wraps ErrCorrupt.
type RestoreError struct {
	Object model.ObjectID
	Err    error
}

func (e *RestoreError) Error() string { return fmt.Sprintf("restore object %s: %v", e.Object, e.Err) }

// Unwrap is the reason.
func (e *RestoreError) Unwrap() error { return e.Err }
