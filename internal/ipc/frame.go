package ipc

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/raygo/raygo/internal/model"
)

// Limits of the protocol.
const (
	MaxFrame = 16 << 20 // bytes of one frame after its length
	// PushLimit is the size up to which a result is sent to its submitter without a Want.
	PushLimit = 8 << 10
	// MaxIDs is the most IDs that one list may have.
	MaxIDs = model.MaxArgs
	// MaxUnread is how many bytes of frames a process may have queued for its peer. See "Limits" in
	// the package comment.
	MaxUnread = 4 << 20
	headerLen = 5
)

// Type says what a frame is. Types are only ever appended.
type Type uint8

// The frame types. Each comment says who sends the frame, and then names the type of its payload.
// IDs is a counted list of object IDs. The package comment says what the frames mean.
const (
	TypeHello       Type = 1  // process: fixed part, CBOR Hello
	TypeWelcome     Type = 2  // peer: CBOR Welcome
	TypeRefused     Type = 3  // peer: CBOR model.Failure, then the connection ends
	TypeClass       Type = 4  // both: class ID uint32, CBOR Class
	TypeSubmit      Type = 5  // process: Submit
	TypeExecute     Type = 6  // peer: Execute
	TypeResult      Type = 7  // process: Result
	TypeYield       Type = 8  // process: Yield
	TypeReady       Type = 9  // peer: Ready
	TypePut         Type = 10 // process: Put
	TypeAlloc       Type = 11 // process: Alloc
	TypeAlloced     Type = 12 // peer: Alloced
	TypeWant        Type = 13 // process: Want
	TypeRelease     Type = 14 // process: IDs
	TypeBorrow      Type = 15 // process: IDs
	TypeUnpin       Type = 16 // process: IDs
	TypeBlocked     Type = 17 // process: Blocking
	TypeUnblocked   Type = 18 // process: Blocking
	TypeResume      Type = 19 // peer: Mark; the CPU is the task's again
	TypeRecall      Type = 20 // peer: empty; give back what has not begun
	TypeReturned    Type = 21 // process: list of Marks
	TypeStop        Type = 22 // peer: Mark; cancel this attempt's context
	TypeCancel      Type = 23 // process: CancelRequest
	TypeCancelled   Type = 24 // peer: CancelReply
	TypeStreamOpen  Type = 25 // process: StreamMark; it wants to hear of this stream's items
	TypeStreamTaken Type = 26 // process: StreamMark; items below N are consumed
	TypeStreamClose Type = 27 // process: StreamMark; stop the producer, free the rest
	TypeStreamState Type = 28 // peer: StreamState
	TypeCredit      Type = 29 // peer: StreamMark; items below N of the worker's own stream are consumed
	TypeNote        Type = 30 // process: CBOR Note; spans and progress
	TypeLog         Type = 31 // peer: CBOR Log; lines of tasks' output
	TypeQuery       Type = 32 // process: request uint32, CBOR Query
	TypeAnswer      Type = 33 // peer: request uint32, CBOR Answer
	TypeShutdown    Type = 34 // peer: empty; end when idle
	TypeAbandon     Type = 35 // process: IDs; these objects were allocated, and will never be sealed
	TypeStarted     Type = 36 // process: Mark; a task sent ahead begins now
	TypeReplicate   Type = 37 // process: Replicate; hold copies of this object on other peers
	TypeGoodbye     Type = 38 // process: CBOR Goodbye; the driver ends its session
	TypeKeep        Type = 39 // process: IDs; the job itself holds these objects
	TypeLetGo       Type = 40 // process: IDs; the job itself holds these objects no more
	TypeContextOver Type = 41 // process: CBOR ContextOver; cancel the calls that were made with it
	TypeLimits      Type = 42 // peer: Limits; what the process may send from now on
	TypeStack       Type = 43 // peer: empty, or CBOR ProfileRequest; process: CBOR Stack
	TypeDebug       Type = 44 // both: CBOR Debug
	TypeNested      Type = 45 // peer: IDs; to a proxy, the refs inside the value of the next Ready

	TypeForget   Type = 50 // both: class ID uint32; see longlived.go
	TypeContinue Type = 51 // process: CBOR Continue
	TypeVisit    Type = 52 // process: CBOR ProxyAttach; see dedup.go
	TypeLogged   Type = 53 // peer: IDs; to a proxy, the answer to a Want with model.WantLogged
	TypeArgument Type = 54 // process: IDs, just one; its Put follows, and only makes an argument for one call
	TypePart     Type = 55 // peer: bytes that begin the payload of the next frame of another type
	TypeMemoNote Type = 56 // worker: MemoNote
	TypeGranted  Type = 57 // peer: IDs, just one; its Alloc has room, and Alloced follows when that has pages
)

// ErrFrame is wrapped by every error about bytes that are not the protocol.
var ErrFrame = errors.New("malformed frame")

// Begin starts a frame of type t at the end of b and returns b and where the
// frame begins; End completes it.
func Begin(b []byte, t Type) ([]byte, int) {
	at := len(b)
	return append(b, 0, 0, 0, 0, byte(t)), at
}

// End completes the frame that began at position at.
func End(b []byte, at int) []byte {
	binary.LittleEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	return b
}

// checkLength validates a frame's length field.
func checkLength(n uint32) error {
	if n == 0 || n > MaxFrame {
		return fmt.Errorf("%w: length %d, the limit is %d", ErrFrame, n, MaxFrame)
	}
	return nil
}

// cursor reads a payload front to back. The first error sticks, so a parser
// checks once at its end.
type cursor struct {
	b   []byte
	err error
}

// take consumes the next n bytes. It returns nil, and sets err, if there are fewer.
func (c *cursor) take(n int) []byte {
	if c.err != nil {
		return nil
	}
	if n < 0 || n > len(c.b) {
		c.err = fmt.Errorf("%w: want %d bytes more, have %d", ErrFrame, n, len(c.b))
		return nil
	}
	v := c.b[:n:n]
	c.b = c.b[n:]
	return v
}

func (c *cursor) u8() uint8 {
	if v := c.take(1); v != nil {
		return v[0]
	}
	return 0
}

func (c *cursor) u32() uint32 {
	if v := c.take(4); v != nil {
		return binary.LittleEndian.Uint32(v)
	}
	return 0
}

func (c *cursor) u64() uint64 {
	if v := c.take(8); v != nil {
		return binary.LittleEndian.Uint64(v)
	}
	return 0
}

// bytes reads a uint32 length and that many bytes. They point into the payload.
func (c *cursor) bytes() []byte { return c.take(int(c.u32())) }

func (c *cursor) task() (t model.TaskID) {
	copy(t[:], c.take(len(t)))
	return t
}

func (c *cursor) object() (o model.ObjectID) {
	copy(o[:], c.take(len(o)))
	return o
}

// objects reads a counted list of IDs. The count is checked against what is
// there before anything is allocated.
func (c *cursor) objects() []model.ObjectID {
	n := int(c.u32())
	if c.err == nil && n > len(c.b)/len(model.ObjectID{}) {
		c.err = fmt.Errorf("%w: a list of %d IDs in %d bytes", ErrFrame, n, len(c.b))
	}
	if c.err != nil || n == 0 {
		return nil
	}
	ids := make([]model.ObjectID, n)
	for i := range ids {
		ids[i] = c.object()
	}
	return ids
}

// end returns the first parse error. Leftover bytes are ignored, because a newer version may append
// fields.
func (c *cursor) end(what string) error {
	if c.err != nil {
		return fmt.Errorf("parse %s: %w", what, c.err)
	}
	return nil
}

func u32(b []byte, v uint32) []byte { return binary.LittleEndian.AppendUint32(b, v) }
func u64(b []byte, v uint64) []byte { return binary.LittleEndian.AppendUint64(b, v) }

func appendIDs(b []byte, ids []model.ObjectID) []byte {
	b = u32(b, uint32(len(ids)))
	for i := range ids {
		b = append(b, ids[i][:]...)
	}
	return b
}
