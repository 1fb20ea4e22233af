package swarm

import (
	"context"
	"io"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/objects"
)

// Stream is one stream to a peer. Close ends it in order, Reset at once.
type Stream interface {
	io.ReadWriteCloser
	SetDeadline(time.Time) error
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
	Reset() error
}

// Dialer opens a stream to a peer's server. Other peers can suggest names, so it must dial only
// peers that it knows.
type Dialer func(ctx context.Context, peer string) (Stream, error)

// Priority says what a fetch is for: lower goes first.
type Priority uint8

// What fetches are for, the most urgent first.
const (
	ForGet Priority = iota
	ForWait
	ForArguments
	ForPrefetch
	ForCopy
)

// Want describes an object or a program to fetch.
type Want struct {
	// Object is the object to fetch. If it is zero, CID names a program.
	Object model.ObjectID
	// CID is the name by content, undefined if an object's is not known yet.
	CID cid.Cid
	// Size is the exact size in bytes. For a program it may be 0: unknown.
	Size uint64
	// Maker is the peer whose manifest is believed when the CID is not known. If
	// it is empty, anybody's is. The Maker of a program uploads it.
	Maker string
	// Direct takes an object's blocks from Maker without hashing them, and ignores CID. Other holders
	// are used only if that pays, and their blocks are checked against the maker's digests. The fetch
	// soon gives up if the maker fails.
	Direct bool
	// Patience, unless it is 0, ends a direct fetch with ErrUnreachable if the maker is silent for so long
	// before the first block. It is for a caller that has other holders to turn to.
	Patience time.Duration
	// Holders lists the peers that have some or all of it. It is called repeatedly during the fetch
	// and must not block for long.
	Holders func() []string
	// Find is an optional slow search for holders, for example in the DHT. It is called when the
	// peers from Holders do not have the object.
	Find func(ctx context.Context) []string
	// Progress, if set, is called at least every few seconds while bytes of a program arrive. It must not block.
	Progress func()
	// Priority decides who is served first.
	Priority Priority
	// Pin asks for the object to be pinned once for the caller when Fetch returns
	// without error, before anything can evict it.
	Pin bool
	// Into takes the bytes. Nil: an object goes to the Store, a program to Programs.
	Into Sink
}

func (w *Want) key() Key {
	if w.Object.IsZero() {
		return FileKey(w.CID)
	}
	return ObjectKey(w.Object)
}

// Result is what a fetch found.
type Result struct {
	CID     cid.Cid // undefined after a direct fetch
	Size    uint64
	From    []string // who sent blocks of it
	Present bool     // it was here already: CID and Size are those wanted
}

// Sink takes the bytes of one fetch. Its methods may be called from many
// goroutines, but no two for the same block, and none after Commit or Abort has
// begun except ReadAt, which may fail then.
type Sink interface {
	// Open reserves space. size may be 0 for a program of one block whose size is not known. Open
	// returns ErrPresent if the content is already there.
	Open(ctx context.Context, size uint64) error
	// WriteAt takes bytes that are verified, or have come from their maker.
	WriteAt(p []byte, off int64) (int, error)
	// ReadAt gives back what WriteAt took.
	ReadAt(p []byte, off int64) (int, error)
	// Commit makes the complete content visible, with the given number of pins. It returns
	// ErrPresent if the content arrived another way meanwhile. After a direct fetch m has no digests.
	Commit(m objects.Manifest, pins int) error
	// Abort forgets what was written.
	Abort()
}

// pinner is a Sink whose object can be pinned later.
type pinner interface {
	pin(ctx context.Context) error
	unpin()
}
