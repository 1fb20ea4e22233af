package gateway

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"sync"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// Dial returns a connection on which the peer takes a guest of a job. The answer to its Hello may take
// as long as the search for that job.
type Dial func(raygo.JobID) *ipc.Conn

const (
	readAhead = 64      // frames that were read and not handled
	copyChunk = 1 << 20 // bytes of a stored value that are copied at once
)

// session is a connection to one job.
type session struct {
	conn    *ipc.Conn
	welcome *ipc.Welcome
	arena   *os.File
	seq     uint32

	frames chan frame // closed when the connection ends
	done   chan struct{}
	reader sync.WaitGroup
}

type frame struct {
	kind    ipc.Type
	payload []byte
}

// open speaks the handshake. It closes conn if that fails.
func open(ctx context.Context, conn *ipc.Conn, role ipc.Role) (*session, error) {
	welcome, arena, err := conn.Handshake(ctx, &ipc.Hello{Role: role, Waits: true})
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	s := &session{
		conn: conn, welcome: welcome, arena: arena, seq: welcome.FirstSeq,
		frames: make(chan frame, readAhead), done: make(chan struct{}),
	}
	s.reader.Go(s.read)
	return s, nil
}

func (s *session) read() {
	defer close(s.frames)
	for {
		kind, payload, err := s.conn.Read()
		if err != nil {
			return
		}
		select {
		case s.frames <- frame{kind, bytes.Clone(payload)}:
		case <-s.done:
			return
		}
	}
}

func (s *session) close() {
	close(s.done)
	_ = s.conn.Close()
	s.reader.Wait()
	_ = s.arena.Close()
}

// send queues frames until the next flush. The reader sees the end of a broken connection.
func (s *session) send(fn func([]byte) []byte) { _ = s.conn.Append(fn) }

func (s *session) flush() { _ = s.conn.Flush() }

func (s *session) sendIDs(kind ipc.Type, ids ...raygo.ObjectID) {
	s.send(func(b []byte) []byte { return ipc.AppendIDs(b, kind, ids) })
}

func (s *session) newTask() raygo.TaskID {
	s.seq++
	return raygo.NewTaskID(s.welcome.Job, s.welcome.Proc, s.seq-1)
}

// copyIn writes a stored value of another session into room that this one was given. It returns the
// value as it is here, or a failure.
func (s *session) copyIn(room ipc.Value, from *session, v *ipc.Value) ipc.Value {
	if room.Kind != ipc.ValueStored {
		return room
	}
	source := io.NewSectionReader(from.arena, int64(v.Offset), int64(v.Size))
	target := io.NewOffsetWriter(s.arena, int64(room.Offset))
	if _, err := io.CopyBuffer(target, source, make([]byte, min(v.Size+1, copyChunk))); err != nil {
		s.sendIDs(ipc.TypeAbandon, room.ID)
		return failed(raygo.Fail(raygo.CodeStoreFull, "copy %d bytes from job %s to job %s: %v",
			v.Size, from.welcome.Job, s.welcome.Job, err))
	}
	room.Format = v.Format
	return room
}

func failed(f *raygo.Failure) ipc.Value {
	return ipc.Value{Kind: ipc.ValueFailed, Code: f.Code, Bytes: ipc.Marshal(f)}
}

// refusal is why a peer ends a connection.
func refusal(payload []byte) error {
	var f raygo.Failure
	if err := ipc.Unmarshal(payload, &f); err != nil {
		return fmt.Errorf("read why the connection ends: %w", err)
	}
	return &f
}
