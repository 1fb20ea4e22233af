package gateway

import (
	"bytes"
	"io"

	"github.com/raygo/raygo/internal/model"
)

// A value crosses to another job byte for byte, and the program that reads a ref in it works out the ID of the
// copy: see ipc.Hello.MapsRefs. A program that was built before that needs the IDs changed for it. Only for such
// a job are the bytes searched, which also changes an ID that the value has as data beside the ref.

// copyChunk is how many bytes of a stored value are copied at once.
const copyChunk = 1 << 20

const idSize = len(model.ObjectID{})

// renaming replaces the refs inside a value by those of their copies. An actor's handle stays as it is.
type renaming struct {
	from, to model.JobID
	// refs has the IDs to replace. It is empty if the target job maps refs by itself.
	refs map[model.ObjectID]bool
}

func newRenaming(from, to *session, nested []model.ObjectID) renaming {
	r := renaming{from: from.welcome.Job, to: to.welcome.Job}
	if to.welcome.MapsRefs || len(nested) == 0 {
		return r
	}
	r.refs = make(map[model.ObjectID]bool, len(nested))
	for _, id := range nested {
		if id.Index() != model.HandleIndex && id.Index() != model.StreamIndex {
			r.refs[id] = true
		}
	}
	return r
}

// apply changes b in place. It need not know the format, since each has an ID word for word.
func (r renaming) apply(b []byte) {
	for len(r.refs) > 0 {
		at := bytes.Index(b, r.from[:])
		if at < 0 || len(b)-at < idSize {
			return
		}
		if id := model.ObjectID(b[at:]); r.refs[id] {
			id = id.In(r.to)
			copy(b[at:], id[:])
		}
		b = b[at+1:]
	}
}

// copy copies size bytes in chunks, and replaces the refs in them, also those that span two chunks.
func (r renaming) copy(to io.Writer, from io.Reader, size uint64) error {
	buffer, kept := make([]byte, min(size, copyChunk)), 0
	for size > 0 {
		chunk := buffer[:min(uint64(len(buffer)), uint64(kept)+size)]
		n, err := io.ReadFull(from, chunk[kept:])
		if err != nil {
			return err
		}
		r.apply(chunk)
		size -= uint64(n)
		done := len(chunk)
		if size > 0 { // an ID may go on in the next chunk
			done -= idSize - 1
		}
		if _, err := to.Write(chunk[:done]); err != nil {
			return err
		}
		kept = copy(buffer, chunk[done:])
	}
	return nil
}
