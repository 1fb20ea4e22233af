package gateway

import (
	"bytes"
	"io"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// copyChunk is how many bytes of a stored value are copied at once.
const copyChunk = 1 << 20

const idSize = len(raygo.ObjectID{})

// value is an object's value with the refs inside it.
type value struct {
	ipc.Value
	nested []raygo.ObjectID
}

// renaming replaces the refs inside a value by those of their copies. An actor's handle stays as it is.
type renaming struct {
	from, to raygo.JobID
	refs     map[raygo.ObjectID]bool
}

func newRenaming(from, to *session, nested []raygo.ObjectID) renaming {
	r := renaming{from: from.welcome.Job, to: to.welcome.Job}
	if len(nested) > 0 {
		r.refs = make(map[raygo.ObjectID]bool, len(nested))
	}
	for _, id := range nested {
		if id.Index() != raygo.HandleIndex && id.Index() != raygo.StreamIndex {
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
		if id := raygo.ObjectID(b[at:]); r.refs[id] {
			id = id.In(r.to)
			copy(b[at:], id[:])
		}
		b = b[at+1:]
	}
}

// copy is io.Copy with apply.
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

// copyIn writes a stored value of another session into room that this one was given. It returns the
// value as it is here, or a failure.
func (s *session) copyIn(room ipc.Value, from *session, v *value) ipc.Value {
	if room.Kind != ipc.ValueStored {
		return room
	}
	source := io.NewSectionReader(from.arena, int64(v.Offset), int64(v.Size))
	target := io.NewOffsetWriter(s.arena, int64(room.Offset))
	if err := newRenaming(from, s, v.nested).copy(target, source, v.Size); err != nil {
		s.sendIDs(ipc.TypeAbandon, room.ID)
		return failed(raygo.Fail(raygo.CodeStoreFull, "copy %d bytes from job %s to job %s: %v",
			v.Size, from.welcome.Job, s.welcome.Job, err))
	}
	room.Format = v.Format
	return room
}
