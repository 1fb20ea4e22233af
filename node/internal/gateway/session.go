package gateway

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Dial returns a connection on which the peer takes a guest of a job. The answer to its Hello may take
// as long as the search for that job.
type Dial func(model.JobID) *ipc.Conn

// readAhead bounds the frames that were read and not handled.
const readAhead = 64

// session is a connection to one job.
type session struct {
	conn    *ipc.Conn
	welcome *ipc.Welcome
	arena   *os.File
	// seq is the sequence number of the next ID that newTask makes.
	seq uint64

	// promises says that promiseClass has been defined on this connection.
	promises bool
	// show takes the lines that come during await, such as a warning after the Welcome. It may be nil.
	show func(*ipc.Log)

	frames chan frame // closed when the connection ends
	// done is closed by close, so that the reader does not block on frames.
	done   chan struct{}
	reader sync.WaitGroup
}

type frame struct {
	kind    ipc.Type
	payload []byte
	// nested lists the refs inside the value of a Ready. They come in the Nested frame before it.
	nested []model.ObjectID
}

// open speaks the handshake. It closes conn if that fails.
func open(ctx context.Context, conn *ipc.Conn, role ipc.Role) (*session, error) {
	welcome, arena, err := conn.Handshake(ctx, &ipc.Hello{Role: role, Waits: true, Overflow: true})
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	s := &session{
		conn: conn, welcome: welcome, arena: arena, seq: uint64(welcome.FirstSeq),
		frames: make(chan frame, readAhead), done: make(chan struct{}),
	}
	s.reader.Go(s.read)
	return s, nil
}

// read passes the connection's frames to the channel frames, until the connection or the session ends.
func (s *session) read() {
	defer close(s.frames)
	var nested []model.ObjectID
	for {
		kind, payload, err := s.conn.Read()
		if err == nil && kind == ipc.TypeNested {
			if nested, err = ipc.ParseIDs(payload); err == nil {
				continue
			}
		}
		if err != nil {
			return
		}
		select {
		case s.frames <- frame{kind, bytes.Clone(payload), nested}:
			nested = nil
		case <-s.done:
			return
		}
	}
}

// await sends what is queued, and returns the value of the next Ready. It drops other frames.
func (s *session) await(ctx context.Context) (ipc.Value, error) {
	s.flush()
	for {
		select {
		case <-ctx.Done():
			return ipc.Value{}, ctx.Err()
		case f, open := <-s.frames:
			switch {
			case !open:
				return ipc.Value{}, ipc.ErrClosed
			case f.kind == ipc.TypeRefused:
				return ipc.Value{}, refusal(f.payload)
			case f.kind == ipc.TypeLog && s.show != nil:
				var lines ipc.Log
				if err := ipc.Unmarshal(f.payload, &lines); err != nil {
					return ipc.Value{}, err
				}
				s.show(&lines)
			case f.kind == ipc.TypeReady:
				r, err := ipc.ParseReady(f.payload)
				return r.Value, err
			}
		}
	}
}

// call makes one call of a class on a session that has no other, and returns its result.
func (s *session) call(ctx context.Context, class *ipc.Class, args []byte) (ipc.Value, error) {
	call := ipc.Submit{Task: s.newTask(), Class: 1, Args: ipc.Args{Raw: args}}
	s.send(func(b []byte) []byte {
		return ipc.AppendSubmit(ipc.AppendNumbered(b, ipc.TypeClass, call.Class, class), &call)
	})
	answer, err := s.await(ctx)
	if err != nil || answer.Kind != ipc.ValueElsewhere {
		return answer, err
	}
	s.want(ipc.WantValue, call.Task.Object(0)) // Only a short result comes unasked.
	return s.await(ctx)
}

func (s *session) close() {
	close(s.done)
	_ = s.conn.Close()
	s.reader.Wait()
	_ = s.arena.Close()
	_ = s.conn.Overflow().Close()
}

// send queues frames until the next flush. The reader sees the end of a broken connection.
func (s *session) send(fn func([]byte) []byte) { _ = s.conn.Append(fn) }

func (s *session) flush() { _ = s.conn.Flush() }

func (s *session) sendIDs(kind ipc.Type, ids ...model.ObjectID) {
	if len(ids) > 0 {
		s.send(func(b []byte) []byte { return ipc.AppendIDs(b, kind, ids) })
	}
}

func (s *session) want(mode ipc.WantMode, ids ...model.ObjectID) {
	if len(ids) > 0 {
		s.send(func(b []byte) []byte { return ipc.AppendWant(b, mode, ids) })
	}
}

// ignore gives back the value of a Ready that nothing waits for.
func (s *session) ignore(v *ipc.Value) {
	if v.Kind == ipc.ValueStored {
		s.sendIDs(ipc.TypeUnpin, v.ID)
	}
}

// newTask returns a fresh task ID in the session's job.
func (s *session) newTask() model.TaskID {
	s.seq++
	return model.NumberedTask(s.welcome.Job, s.welcome.Proc, s.seq-1)
}

func failed(f *model.Failure) ipc.Value {
	return ipc.Value{Kind: ipc.ValueFailed, Code: f.Code, Bytes: ipc.Marshal(f)}
}

// refusal is why a peer ends a connection.
func refusal(payload []byte) error {
	var f model.Failure
	if err := ipc.Unmarshal(payload, &f); err != nil {
		return fmt.Errorf("read why the connection ends: %w", err)
	}
	return &f
}
