package ipc

import (
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// ArgKind says what an argument is.
type ArgKind uint8

// The kinds of argument.
const (
	ArgInline ArgKind = 0 // format uint8, length uint32, bytes
	ArgRef    ArgKind = 1 // object ID: its value is delivered
	ArgGather ArgKind = 2 // count uint32, object IDs: their values are delivered as one slice
	ArgStream ArgKind = 3 // task ID: the function receives the stream itself
	// ArgSpan is a SpanContext, not a real argument, and must come first: trace (16), span (8),
	// flags uint8 (1 sampled).
	ArgSpan ArgKind = 4
)

// Arg is one argument of a call.
type Arg struct {
	Kind   ArgKind
	Format Format

	// Kind says which of these is set. Bytes is the encoded value of an ArgInline. Refs has the one
	// object of an ArgRef, or all those of an ArgGather. Stream is the generator's task of an
	// ArgStream.
	Bytes  []byte
	Refs   []model.ObjectID
	Stream model.TaskID
}

// Submit asks for a call.
//
//	task (20) · class uint32 · flags uint8 · [parent (20) if flags&1] · arguments
//
// where arguments is count uint8, then each: kind uint8 and its layout, then
// the refs nested in inline bytes as a counted list.
type Submit struct {
	Task model.TaskID
	// Class is the number under which a Class frame has defined the function and its options.
	Class uint32

	// Parent is the task that makes the call. It is zero in a driver.
	Parent model.TaskID

	Args Args
}

// Args is the argument section of a call. Raw is its encoded form, which the peer passes on
// unchanged. List leaves out the span context; read that with SpanOf.
type Args struct {
	Raw  []byte
	List []Arg

	// Nested are the refs inside the inline arguments.
	Nested []model.ObjectID
}

const submitHasParent = 1

// AppendSubmit writes a Submit frame. s.Args.Raw must have been made by
// AppendArgs.
func AppendSubmit(b []byte, s *Submit) []byte {
	b, at := Begin(b, TypeSubmit)
	b = append(b, s.Task[:]...)
	b = u32(b, s.Class)
	if s.Parent.IsZero() {
		b = append(b, 0)
	} else {
		b = append(b, submitHasParent)
		b = append(b, s.Parent[:]...)
	}
	b = append(b, s.Args.Raw...)
	return End(b, at)
}

// AppendArgs writes the argument section of list and nested.
func AppendArgs(b []byte, list []Arg, nested []model.ObjectID) []byte {
	b = append(b, byte(len(list)))
	for i := range list {
		a := &list[i]
		b = append(b, byte(a.Kind))
		switch a.Kind {
		case ArgInline:
			b = append(b, byte(a.Format))
			b = u32(b, uint32(len(a.Bytes)))
			b = append(b, a.Bytes...)
		case ArgRef:
			b = append(b, a.Refs[0][:]...)
		case ArgGather:
			b = appendIDs(b, a.Refs)
		case ArgStream:
			b = append(b, a.Stream[:]...)
		}
	}
	return appendIDs(b, nested)
}

// args reads into a, and uses its list again.
func (c *cursor) args(a *Args) {
	*a = Args{List: a.List[:0]}
	start := c.b
	n := int(c.u8())
	if hasSpan(start) {
		c.take(1 + spanLen)
		n--
	}
	refs := 0
	for range n {
		arg := Arg{Kind: ArgKind(c.u8())}
		switch arg.Kind {
		case ArgInline:
			arg.Format = Format(c.u8())
			arg.Bytes = c.bytes()
		case ArgRef:
			arg.Refs = []model.ObjectID{c.object()}
		case ArgGather:
			arg.Refs = c.objects()
		case ArgStream:
			arg.Stream = c.task()
		default:
			if c.err == nil {
				c.err = fmt.Errorf("%w: argument of unknown kind %d", ErrFrame, arg.Kind)
			}
		}
		if c.err != nil {
			return
		}
		refs += len(arg.Refs)
		a.List = append(a.List, arg)
	}
	a.Nested = c.objects()
	// Beside the refs of its user, a call may have its function, its actor and each stored argument as a ref.
	if c.err == nil && refs+len(a.Nested) > model.MaxArgs+len(a.List)+1 {
		c.err = fmt.Errorf("%w: %d refs in the arguments, the limit is %d", ErrFrame, refs+len(a.Nested), model.MaxArgs)
	}
	if c.err == nil {
		a.Raw = start[:len(start)-len(c.b)]
	}
}

// ParseSubmit reads a Submit payload; the result points into it.
func ParseSubmit(p []byte) (s Submit, err error) {
	err = s.Parse(p)
	return s, err
}

// Parse is ParseSubmit for a loop: it uses the room of s.Args.List again.
func (s *Submit) Parse(p []byte) error {
	c := cursor{b: p}
	s.Parent = model.TaskID{}
	s.Task = c.task()
	s.Class = c.u32()
	if c.u8()&submitHasParent != 0 {
		s.Parent = c.task()
	}
	c.args(&s.Args)
	return c.end("submit")
}

// ParseArgs reads an argument section that AppendArgs wrote.
func ParseArgs(raw []byte) (a Args, err error) {
	c := cursor{b: raw}
	c.args(&a)
	return a, c.end("arguments")
}

// Execute hands a task to a worker.
//
//	task (20) · attempt uint32 · award uint32 · class uint32 · arguments ·
//	count uint32 · count × (object ID (24) · value)
type Execute struct {
	Task model.TaskID
	// Attempt numbers the runs of the task, from 0.
	Attempt uint32
	// Award identifies this placement of the task. The worker repeats it in its frames about the
	// task, so that the peer can ignore those about an earlier placement.
	Award uint32
	// Class is the number under which a Class frame has defined the function and its options.
	Class uint32
	Args  Args
	// Values has the values of the objects that the task is given.
	Values []Resolved
	// Memo is the encoded MemoCall, or nil. Parse takes it out of Args.List.
	Memo []byte
}

// Resolved is an object with its value.
type Resolved struct {
	ID    model.ObjectID
	Value Value
}

// Size is the length of the call as one frame, which is what MaxFrame bounds.
func (e *Execute) Size() int {
	size := 1 + len(e.Task) + 3*4 + len(e.Args.Raw) + 4
	for i := range e.Values {
		size += len(e.Values[i].ID) + e.Values[i].Value.size()
	}
	return size
}

// AppendExecute writes an Execute frame, after Part frames if it is above MaxFrame.
func AppendExecute(b []byte, e *Execute) []byte {
	if size := e.Size(); size > MaxFrame {
		b = slices.Grow(b, size+(size/partSize+1)*headerLen)
	}
	b, at := Begin(b, TypeExecute)
	b = append(b, e.Task[:]...)
	b = u32(b, e.Attempt)
	b = u32(b, e.Award)
	b = u32(b, e.Class)
	b = append(b, e.Args.Raw...)
	b = u32(b, uint32(len(e.Values)))
	for i := range e.Values {
		b = append(b, e.Values[i].ID[:]...)
		b = e.Values[i].Value.Append(b)
	}
	return endInParts(b, at)
}

// ParseExecute reads an Execute payload; the result points into it.
func ParseExecute(p []byte) (e Execute, err error) {
	err = e.Parse(p)
	return e, err
}

// Parse is ParseExecute for a loop: it uses the room of e.Args.List again.
func (e *Execute) Parse(p []byte) error {
	c := cursor{b: p}
	e.Values = nil
	e.Task = c.task()
	e.Attempt = c.u32()
	e.Award = c.u32()
	e.Class = c.u32()
	c.args(&e.Args)
	e.Args.List, e.Memo = CutMemoCall(e.Args.List)
	n := int(c.u32())
	if c.err == nil && n > len(c.b)/len(model.ObjectID{}) {
		c.err = fmt.Errorf("%w: %d values in %d bytes", ErrFrame, n, len(c.b))
	}
	for i := 0; i < n && c.err == nil; i++ {
		e.Values = append(e.Values, Resolved{ID: c.object(), Value: c.value()})
	}
	return c.end("execute")
}

// Status is how an attempt ended.
type Status = model.Status

// The statuses of a Result.
const (
	StatusOK         = model.StatusOK
	StatusFailed     = model.StatusFailed
	StatusRetry      = model.StatusRetry
	StatusNotStarted = model.StatusNotStarted
	StatusCancelled  = model.StatusCancelled
)

// Result ends an attempt.
//
//	task (20) · award uint32 · status uint8 · run uint64 (nanoseconds) · items uint32 ·
//	count uint32 · count × (index uint32 · value · nested refs, a counted list)
type Result struct {
	Task model.TaskID
	// Award repeats that of the Execute.
	Award    uint32
	Status   Status
	RunNanos uint64

	// Items is how many items a generator has yielded in all. It is 0 for other tasks.
	Items uint32

	Outcomes []Outcome
}

// Outcome is one result of a task with the refs inside it.
type Outcome struct {
	// Index is the index of the result among the task's objects.
	Index  uint32
	Value  Value
	Nested []model.ObjectID
}

// AppendResult writes a Result frame.
func AppendResult(b []byte, r *Result) []byte {
	b, at := Begin(b, TypeResult)
	b = append(b, r.Task[:]...)
	b = u32(b, r.Award)
	b = append(b, byte(r.Status))
	b = u64(b, r.RunNanos)
	b = u32(b, r.Items)
	b = u32(b, uint32(len(r.Outcomes)))
	for i := range r.Outcomes {
		b = r.Outcomes[i].append(b)
	}
	return End(b, at)
}

func (o *Outcome) append(b []byte) []byte {
	b = u32(b, o.Index)
	b = o.Value.Append(b)
	return appendIDs(b, o.Nested)
}

func (c *cursor) outcome() Outcome {
	return Outcome{Index: c.u32(), Value: c.value(), Nested: c.objects()}
}

// ParseResult reads a Result payload; the result points into it.
func ParseResult(p []byte) (r Result, err error) {
	err = r.Parse(p)
	return r, err
}

// Parse is ParseResult for a loop: it uses the room of r.Outcomes again.
func (r *Result) Parse(p []byte) error {
	c := cursor{b: p}
	r.Outcomes = r.Outcomes[:0]
	r.Task = c.task()
	r.Award = c.u32()
	r.Status = Status(c.u8())
	r.RunNanos = c.u64()
	r.Items = c.u32()
	n := int(c.u32())
	const least = 4 + 1 + 4 + 4 // an outcome is at least this long
	if c.err == nil && n > len(c.b)/least {
		c.err = fmt.Errorf("%w: %d outcomes in %d bytes", ErrFrame, n, len(c.b))
	}
	for i := 0; i < n && c.err == nil; i++ {
		r.Outcomes = append(r.Outcomes, c.outcome())
	}
	return c.end("result")
}

// Yield is one item of a generator.
//
//	task (20) · award uint32 · outcome (as in Result) · [digest uint64 · lenient uint8]
type Yield struct {
	Task model.TaskID
	// Award repeats that of the Execute.
	Award   uint32
	Outcome Outcome
	// Digest is 0 if the frame has none. See digest.go for both.
	Digest  uint64
	Lenient bool
}

// AppendYield writes a Yield frame.
func AppendYield(b []byte, y *Yield) []byte {
	b, at := Begin(b, TypeYield)
	b = append(b, y.Task[:]...)
	b = u32(b, y.Award)
	b = y.Outcome.append(b)
	if y.Digest != 0 {
		b = append(u64(b, y.Digest), 0)
		if y.Lenient {
			b[len(b)-1] = 1
		}
	}
	return End(b, at)
}

// ParseYield reads a Yield payload; the result points into it.
func ParseYield(p []byte) (y Yield, err error) {
	c := cursor{b: p}
	y.Task = c.task()
	y.Award = c.u32()
	y.Outcome = c.outcome()
	if len(c.b) >= 8+1 { // Fewer bytes are no digest with its flag, and are ignored like any at a frame's end.
		y.Digest = c.u64()
		y.Lenient = c.u8() != 0 && y.Digest != 0
	}
	return y, c.end("yield")
}
