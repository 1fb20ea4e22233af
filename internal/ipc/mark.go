package ipc

import (
	"fmt"

	"github.com/raygo/raygo/internal/model"
)

// Mark names one attempt of a task. It is the payload of Resume, Stop, Started, Blocked and
// Unblocked, and Returned has a list of them.
//
//	task (20) · award uint32 · arg uint8
type Mark struct {
	Task model.TaskID
	// Award identifies the placement of the task that the mark is about: see Execute.
	Award uint32
	// Arg is the BlockKind in Blocked. In Stop it is 1 if the stop is forced, so that the worker
	// need not answer.
	Arg uint8
}

// AppendMark writes a frame of type t that is one Mark.
func AppendMark(b []byte, t Type, m Mark) []byte {
	b, at := Begin(b, t)
	return End(m.append(b), at)
}

func (m Mark) append(b []byte) []byte {
	b = append(b, m.Task[:]...)
	b = u32(b, m.Award)
	return append(b, m.Arg)
}

func (c *cursor) mark() Mark { return Mark{Task: c.task(), Award: c.u32(), Arg: c.u8()} }

// ParseMark reads a Mark.
func ParseMark(p []byte) (Mark, error) {
	c := cursor{b: p}
	m := c.mark()
	return m, c.end("mark")
}

// AppendReturned writes a Returned frame: count uint32, Marks.
func AppendReturned(b []byte, ms []Mark) []byte {
	b, at := Begin(b, TypeReturned)
	b = u32(b, uint32(len(ms)))
	for _, m := range ms {
		b = m.append(b)
	}
	return End(b, at)
}

// ParseReturned reads a Returned payload.
func ParseReturned(p []byte) ([]Mark, error) {
	c := cursor{b: p}
	n := int(c.u32())
	if c.err == nil && n > len(c.b)/25 {
		c.err = fmt.Errorf("%w: %d marks in %d bytes", ErrFrame, n, len(c.b))
	}
	var ms []Mark
	for i := 0; i < n && c.err == nil; i++ {
		ms = append(ms, c.mark())
	}
	return ms, c.end("returned")
}

// BlockKind says what a task waits in.
type BlockKind uint8

// The kinds of blocking.
const (
	BlockGet   BlockKind = 0 // Get, GetAll, a stream
	BlockWait  BlockKind = 1 // Wait, AsCompleted
	BlockRoom  BlockKind = 2 // a put or a result, until the store has room
	BlockCall  BlockKind = 3 // a call, until Limits allow it
	BlockItem  BlockKind = 4 // a generator at a limit that its program has set, until an item is taken
	BlockAhead BlockKind = 5 // a generator at its default limits, which give way to work that waits
)

// AppendBlocked writes a Blocked frame; Arg of the mark is the BlockKind.
func AppendBlocked(b []byte, m Mark) []byte { return AppendMark(b, TypeBlocked, m) }

// AppendUnblocked writes an Unblocked frame.
func AppendUnblocked(b []byte, m Mark) []byte { return AppendMark(b, TypeUnblocked, m) }

// CancelRequest asks for a task to be cancelled.
//
//	request uint32 · task (20) · flags uint8 (1 force, 2 recursive) · [waiting task (20)]
type CancelRequest struct {
	// Request is a number of the sender's choice, which the Cancelled frame repeats.
	Request   uint32
	Task      model.TaskID
	Force     bool
	Recursive bool

	// IfWaiting names a task to cancel only if it has not started. Task must then be an ID of the job that no task
	// has. The outcome is CancelAlreadyDone if it is too late.
	IfWaiting *model.TaskID
}

// AppendCancel writes a Cancel frame.
func AppendCancel(b []byte, r CancelRequest) []byte {
	b, at := Begin(b, TypeCancel)
	b = u32(b, r.Request)
	b = append(b, r.Task[:]...)
	var flags byte
	if r.Force {
		flags |= 1
	}
	if r.Recursive {
		flags |= 2
	}
	b = append(b, flags)
	if r.IfWaiting != nil {
		b = append(b, r.IfWaiting[:]...)
	}
	return End(b, at)
}

// ParseCancel reads a Cancel payload.
func ParseCancel(p []byte) (CancelRequest, error) {
	c := cursor{b: p}
	r := CancelRequest{Request: c.u32(), Task: c.task()}
	flags := c.u8()
	r.Force, r.Recursive = flags&1 != 0, flags&2 != 0
	if len(c.b) >= len(r.Task) {
		r.IfWaiting = new(c.task())
	}
	return r, c.end("cancel")
}

// CancelOutcome is the result of a Cancel.
type CancelOutcome = model.CancelOutcome

// The outcomes of Cancel.
const (
	CancelNeverStarted = model.CancelNeverStarted
	CancelStopped      = model.CancelStopped
	CancelAlreadyDone  = model.CancelAlreadyDone
	CancelUnreachable  = model.CancelUnreachable
)

// AppendCancelled writes a Cancelled frame: request uint32, outcome uint8.
func AppendCancelled(b []byte, request uint32, o CancelOutcome) []byte {
	b, at := Begin(b, TypeCancelled)
	b = u32(b, request)
	return End(append(b, byte(o)), at)
}

// ParseCancelled reads a Cancelled payload.
func ParseCancelled(p []byte) (request uint32, o CancelOutcome, err error) {
	c := cursor{b: p}
	request = c.u32()
	o = CancelOutcome(c.u8())
	return request, o, c.end("cancelled")
}

// Limits says what a process may send, until the next Limits frame.
//
//	flags uint8 (1 halt) · inline uint32 · [count uint32 · count × actor (20)]
type Limits struct {
	// Halt forbids the process to send Submit.
	Halt bool
	// Inline is the size above which values should go to the store. 0 stands for
	// Welcome.InlineLimit.
	Inline uint32

	// Full lists the actors that the process must not call, because they have as many of its
	// unfinished calls as they may.
	Full []model.TaskID
}

// AppendLimits writes a Limits frame.
func AppendLimits(b []byte, l Limits) []byte {
	b, at := Begin(b, TypeLimits)
	var flags byte
	if l.Halt {
		flags |= 1
	}
	b = u32(append(b, flags), l.Inline)
	if len(l.Full) > 0 {
		b = u32(b, uint32(len(l.Full)))
		for i := range l.Full {
			b = append(b, l.Full[i][:]...)
		}
	}
	return End(b, at)
}

// ParseLimits reads a Limits payload.
func ParseLimits(p []byte) (Limits, error) {
	c := cursor{b: p}
	l := Limits{Halt: c.u8()&1 != 0, Inline: c.u32()}
	if len(c.b) > 0 {
		for n := c.u32(); n > 0 && c.err == nil; n-- {
			l.Full = append(l.Full, c.task())
		}
	}
	return l, c.end("limits")
}

// AppendStreamMark writes a frame of type t about a stream: task (20), n uint32.
func AppendStreamMark(b []byte, t Type, task model.TaskID, n uint32) []byte {
	b, at := Begin(b, t)
	b = append(b, task[:]...)
	return End(u32(b, n), at)
}

// ParseStreamMark reads a StreamOpen, StreamTaken, StreamClose or Credit.
func ParseStreamMark(p []byte) (task model.TaskID, n uint32, err error) {
	c := cursor{b: p}
	task = c.task()
	n = c.u32()
	return task, n, c.end("stream mark")
}

// StreamState tells a consumer how far a stream is.
//
//	task (20) · produced uint32 · ended uint8 · [failure value if ended == 2]
type StreamState struct {
	Task model.TaskID

	// Produced counts the items so far, and Ended says that no more will come. If the stream ended
	// with a failure, Failure has it, and its Kind is ValueFailed.
	Produced uint32
	Ended    bool
	Failure  Value
}

// AppendStreamState writes a StreamState frame.
func AppendStreamState(b []byte, s *StreamState) []byte {
	b, at := Begin(b, TypeStreamState)
	b = append(b, s.Task[:]...)
	b = u32(b, s.Produced)
	switch {
	case s.Ended && s.Failure.Kind == ValueFailed:
		b = s.Failure.Append(append(b, 2))
	case s.Ended:
		b = append(b, 1)
	default:
		b = append(b, 0)
	}
	return End(b, at)
}

// ParseStreamState reads a StreamState payload.
func ParseStreamState(p []byte) (s StreamState, err error) {
	c := cursor{b: p}
	s.Task = c.task()
	s.Produced = c.u32()
	switch c.u8() {
	case 1:
		s.Ended = true
	case 2:
		s.Ended = true
		s.Failure = c.value()
	}
	return s, c.end("stream state")
}
