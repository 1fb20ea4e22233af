package gateway

import (
	"io"
	"os"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// value is an object's value with the refs inside it.
type value struct {
	ipc.Value
	nested []model.ObjectID
}

// place returns the file that has a stored value, and its offset there.
func (s *session) place(offset uint64) (*os.File, int64) {
	if offset >= s.welcome.ArenaSize {
		return s.conn.Overflow(), int64(offset - s.welcome.ArenaSize)
	}
	return s.arena, int64(offset)
}

// copyIn writes a stored value of another session into room that this one was given. It returns the
// value as it is here, or a failure.
func (s *session) copyIn(room ipc.Value, from *session, v *value) ipc.Value {
	if room.Kind != ipc.ValueStored {
		return room
	}
	file, offset := from.place(v.Offset)
	source := io.NewSectionReader(file, offset, int64(v.Size))
	target := io.NewOffsetWriter(s.place(room.Offset))
	if err := newRenaming(from, s, v.nested).copy(target, source, v.Size); err != nil {
		s.sendIDs(ipc.TypeAbandon, room.ID)
		return failed(model.Fail(model.CodeStoreFull, "copy %d bytes from job %s to job %s: %v",
			v.Size, from.welcome.Job, s.welcome.Job, err))
	}
	room.Format = v.Format
	return room
}
