package raygo

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"reflect"
	"runtime"
	"sync"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// callInline limits the bytes of arguments inside one call. The rest go through the store.
const callInline = 1 << 20

// call is one call of a remote function while its frame is written.
type call struct {
	sc  *scope
	ctx context.Context
	// co is the function that is called, with its options.
	co    *callOptions
	class *class
	// task is the ID of the task that the call creates.
	task   model.TaskID
	enc    *encoder
	frame  int // where the frame begins in enc.buf
	next   int // index of the next argument
	inline int // bytes of inline arguments
	// refs counts the objects whose values are arguments. Refs nested inside values are in
	// enc.nested.
	refs int
	// stored has the objects that were made of large arguments. free releases them.
	stored []*handle
	// held keeps the streams among the arguments from being collected until the call is sent.
	held []any
	// movesFrom is the actor of a call that its pool may send to another, and otherwise nil.
	movesFrom *handle
	// err is the first error. Once it is set, further arguments are ignored and nothing is sent.
	err error
}

var calls = sync.Pool{New: func() any { return new(call) }}

// call begins a call.
func (co *callOptions) call(ctx context.Context) *call {
	c := calls.Get().(*call)
	*c = call{ctx: ctx, co: co, stored: c.stored[:0]}
	c.sc, c.err = scopeOf(ctx)
	if c.err == nil {
		c.err = co.err
	}
	if c.err == nil && ctx.Err() != nil {
		c.err = overError(ctx, co.f.name)
	}
	if c.err == nil {
		c.err = c.begin()
	}
	return c
}

// begin waits until the peer accepts calls, draws the task's ID, and writes the Submit frame up to
// its first argument.
func (c *call) begin() error {
	for err := c.sc.awaitCallLimit(c.ctx); err != nil; err = c.sc.awaitCallLimit(c.ctx) {
		next, err := c.sc.resume(c.ctx, err)
		if next == nil {
			return err
		}
		c.sc = next
	}
	s := c.sc.s
	if err := c.checkMemo(); err != nil {
		return err
	}
	cl, err := c.co.capturedBy(c.sc.task).classIn(s, c.resultReaders())
	if err != nil {
		return err
	}
	c.class, c.task = cl, s.nextTask()
	c.enc = newEncoder(s)
	c.enc.readers = c.argumentReaders()
	c.enc.sorted = c.enc.sorted || c.co.wire.Memoize
	c.enc.inGo.Unsteady = ""
	b, at := ipc.Begin(c.enc.buf, ipc.TypeSubmit)
	c.frame = at
	b = append(b, c.task[:]...)
	b = binary.LittleEndian.AppendUint32(b, cl.id)
	if t := c.sc.task; t != nil {
		b = append(append(b, 1), t.id[:]...)
	} else {
		b = append(b, 0)
	}
	params := byte(len(c.co.f.params))
	if c.co.memo != nil {
		params++ // see finish
	}
	if s.traced() {
		if in := c.sc.spanOf(c.ctx); !in.IsZero() {
			c.enc.buf = ipc.AppendSpan(append(b, params+1), &in)
			return nil
		}
	}
	c.enc.buf = append(b, params)
	return nil
}

// sendError is the error of a frame that could not be sent.
func (s *attachment) sendError(err error) error {
	if errors.Is(err, net.ErrClosed) { // this process closed it; wait for the reason
		<-s.ctx.Done()
	}
	if dead := s.failure(); dead != nil {
		return dead
	}
	return &systemError{kinds: []error{ErrPeerDied, err}, text: fmt.Sprintf("%v: %v", ErrPeerDied, err)}
}

// value adds an argument that is given by value.
func (c *call) value(p unsafe.Pointer) {
	if c.err != nil {
		return
	}
	cd := c.co.f.params[c.next]
	c.next++
	if st, ok := streamAt(cd, p); ok {
		c.stream(st, reflect.NewAt(cd.typ, p).Elem().Interface())
		return
	}
	inFrame := c.sc.s.inFrame()
	if cd.isRaw(p) && len(cd.rawBytes(p)) > inFrame {
		if len(cd.rawBytes(p)) > model.InlineLimit {
			c.sc.s.hints.large(c.co.f.name, cd.rawBytes(p))
		}
		if c.object(ipc.FormatRaw, cd.rawBytes(p), nil) {
			return
		}
	}
	e := c.enc
	at, nested := len(e.buf), len(e.nested)
	e.buf = append(e.buf, byte(ipc.ArgInline), 0, 0, 0, 0, 0)
	format, err := e.append(cd, p)
	if err != nil {
		c.fail(err)
		return
	}
	n := len(e.buf) - at - 6
	if n > inFrame || c.inline+n > callInline {
		body := append([]byte(nil), e.buf[at+6:]...)
		inside := append([]model.ObjectID(nil), e.nested[nested:]...)
		e.buf, e.nested = e.buf[:at], e.nested[:nested]
		if c.object(format, body, inside) {
			return
		}
		e.buf, e.nested = e.buf[:at+6+n], e.nested[:nested+len(inside)] // as it was
	}
	c.inline += n
	e.buf[at+1] = byte(format)
	binary.LittleEndian.PutUint32(e.buf[at+2:], uint32(n))
}

// object adds an argument that travels through the store. It returns false if the store is full and
// the argument fits in the frame instead.
func (c *call) object(f ipc.Format, b []byte, nested []model.ObjectID) bool {
	h, err := c.sc.putObject(c.ctx, f, b, nested, c.movesFrom == nil)
	switch {
	case err == nil:
		c.stored = append(c.stored, h)
		c.id(h.e.id)
	case c.inline+len(b) <= callInline && c.sc.s.fallBackToFrame(len(b), err):
		return false
	default:
		c.fail(err)
	}
	return true
}

// id adds an argument that is the value of the object id.
func (c *call) id(id model.ObjectID) {
	c.refs++
	c.enc.buf = append(append(c.enc.buf, byte(ipc.ArgRef)), id[:]...)
}

// ref adds an argument that is the value of another object.
func (c *call) ref(h *handle) {
	if c.err != nil {
		return
	}
	c.next++
	if id, ok := c.refArgument(h); ok {
		c.id(id)
	}
}

// refArgument returns the ID of a ref that is an argument, and holds the ref until the call is sent.
// If the ref cannot be used, it fails the call and reports false.
func (c *call) refArgument(h *handle) (model.ObjectID, bool) {
	h = c.sc.s.adopt(h)
	switch {
	case h == nil:
		c.fail(fmt.Errorf("argument %d: %w", c.next, errZeroRef))
	case h.localError() != nil:
		c.fail(h.failureAsArgument())
	case h.e.s != c.sc.s:
		c.fail(fmt.Errorf("argument %d: ref %s: %w", c.next, h.e.id, c.sc.s.refuse(h.e.s)))
	default:
		c.enc.keep = append(c.enc.keep, h)
		h.isArgument.Store(true)
		return h.e.id, true
	}
	return model.ObjectID{}, false
}

// failureAsArgument returns the error of a call that is passed h, which was released or is the ref
// of a call that could not be made.
func (h *handle) failureAsArgument() error {
	if h.e.out.Load() == freed {
		return freedError(h.e.id)
	}
	return h.localError()
}

// gather adds an argument that is a slice of the values of many objects.
func (c *call) gather(n int, at func(int) *handle) {
	if c.err != nil {
		return
	}
	c.next++
	b := append(c.enc.buf, byte(ipc.ArgGather))
	b = binary.LittleEndian.AppendUint32(b, uint32(n))
	for i := range n {
		id, ok := c.refArgument(at(i))
		if !ok {
			return
		}
		b = append(b, id[:]...)
	}
	c.refs += n
	c.enc.buf = b
}

// stream adds an argument that is a stream; held is the *Stream.
func (c *call) stream(st *streamCore, held any) {
	c.held = append(c.held, held)
	if err := st.usable(c.sc.s); err != nil {
		c.fail(err)
		return
	}
	c.enc.buf = append(append(c.enc.buf, byte(ipc.ArgStream)), st.task[:]...)
}

func (c *call) fail(err error) {
	if c.err == nil {
		c.err = err
	}
}

// finish completes the frame, or gives the call's error.
func (c *call) finish() ([]byte, error) {
	if c.err != nil {
		return nil, c.err
	}
	e := c.enc
	if n := c.refs + len(e.nested); n > model.MaxArgs {
		return nil, fmt.Errorf("%d refs in the arguments, the limit is %d", n, model.MaxArgs)
	}
	if c.co.memo != nil {
		e.buf = c.describeMemo(e.buf)
	}
	b := binary.LittleEndian.AppendUint32(e.buf, uint32(len(e.nested)))
	for i := range e.nested {
		b = append(b, e.nested[i][:]...)
	}
	e.buf = ipc.End(b, c.frame)
	return e.buf[c.frame:], nil
}

// submit sends the call and gives the handle of its result.
func (c *call) submit() *handle {
	defer c.free()
	frame, err := c.finish()
	if err != nil {
		return failedHandle(c.session(), err)
	}
	s, opts := c.sc.s, &c.co.wire
	e := s.newEntry(c.task.Object(0))
	e.pushed, e.inGraph = true, c.refs > 0
	e.parts = uint32(opts.Parts())
	if opts.NumReturns == 0 {
		e.out.Store(&outcome{kind: ipc.ValueFailed, err: errNoResult})
		e.handles = 1
		if err := c.send(frame); err != nil {
			return failedHandle(s, err)
		}
		c.sc.follow(c.ctx, c.task)
		return &handle{e: e}
	}
	h := s.made(e)
	if err := c.send(frame); err != nil {
		return failedHandle(s, err)
	}
	c.sc.follow(c.ctx, c.task)
	if c.movesFrom != nil && len(c.held) == 0 { // A stream among the arguments is partly consumed.
		c.keepMovable(frame, h)
	}
	return h
}

func (c *call) send(frame []byte) error {
	return c.sc.s.send(record{task: c.task, frame: frame, class: c.class})
}

var errNoResult = errors.New("the task was declared with NumReturns(0): it keeps no result")

// session returns the call's attachment, or nil if its context had none.
func (c *call) session() *attachment {
	if c.sc == nil {
		return nil
	}
	return c.sc.s
}

// free releases what the call has held, and returns it to the pool. c must not be used afterwards.
func (c *call) free() {
	if c.enc != nil {
		c.enc.free()
	}
	if c.class != nil {
		c.class.release()
	}
	runtime.KeepAlive(c.stored)
	runtime.KeepAlive(c.held)
	for _, h := range c.stored {
		c.sc.s.releaseHandle(h)
	}
	clear(c.stored)
	c.sc, c.ctx, c.co, c.class, c.enc, c.held, c.movesFrom = nil, nil, nil, nil, nil, nil, nil
	calls.Put(c)
}
