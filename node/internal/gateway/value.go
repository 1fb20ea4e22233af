package gateway

import (
	"io"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// value is an object's value with the refs inside it.
type value struct {
	ipc.Value
	nested []raygo.ObjectID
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
