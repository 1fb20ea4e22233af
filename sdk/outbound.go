package raygo

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// outbound gathers the result of a task.
type outbound struct {
	r     *running
	ctx   context.Context
	enc   *encoder
	res   ipc.Result
	spans []span // where each outcome's bytes are in enc
	// concluded says that res has its status. It stays false if the function ends its goroutine.
	concluded bool

	// sizes has the size in bytes of each item that a generator has yielded and that is not known
	// to be consumed, oldest first. ahead is their sum.
	sizes []int64
	ahead int64
	// counted is the number of consumed items that have been taken out of sizes.
	counted uint32
	// digest covers a generator's items. It is nil if they are not compared.
	digest *itemDigest
}

// frameInline limits the inline bytes of one frame. Further values go through the store, however
// small.
const frameInline = 8 << 20

// span locates one outcome in the encoder's buffers.
type span struct{ from, to, nestedFrom, nestedTo int }

// result takes the function's value.
func result[R any](out *outbound, v R) error { return out.take(unsafe.Pointer(&v)) }

// take encodes the function's result, which is at p: as one object, or as one for each of its
// parts.
func (out *outbound) take(p unsafe.Pointer) error {
	c, opts := out.r.class.f.result, &out.r.class.class.Options
	switch {
	case opts.NumReturns == 0:
		return nil
	case len(c.parts) > 0:
		out.composite(len(c.parts))
		for i, pt := range c.parts {
			if err := out.add(uint32(i+1), pt.codec, unsafe.Add(p, pt.offset)); err != nil {
				return err
			}
		}
		return nil
	case opts.Parts() > 0:
		return out.slice(c, p, opts.NumReturns)
	}
	return out.add(0, c, p)
}

// composite adds the outcome which says that the result consists of n parts.
func (out *outbound) composite(n int) {
	out.res.Outcomes = append(out.res.Outcomes,
		ipc.Outcome{Value: ipc.Value{Kind: ipc.ValueComposite, Parts: uint32(n)}})
	out.spans = append(out.spans, span{})
}

// slice takes the n values of a function with NumReturns(n).
func (out *outbound) slice(c *codec, p unsafe.Pointer, n int) error {
	h := (*sliceHeader)(p)
	if h.len != n {
		return &CountMismatchError{Want: n, Got: h.len}
	}
	elem := codecFor(c.typ.Elem())
	out.composite(n)
	for i := range n {
		if err := out.add(uint32(i+1), elem, unsafe.Add(h.data, uintptr(i)*elem.size)); err != nil {
			return err
		}
	}
	return nil
}

// add encodes one outcome. A large one is written into the store here.
func (out *outbound) add(index uint32, c *codec, p unsafe.Pointer) error {
	o, sp, err := out.encode(index, c, p)
	if err != nil {
		return err
	}
	out.res.Outcomes = append(out.res.Outcomes, o)
	out.spans = append(out.spans, sp)
	return nil
}

// encode encodes the value at p as the task's object of that index. A small value stays in out.enc,
// where the span locates it. A large one is written into the store.
func (out *outbound) encode(index uint32, c *codec, p unsafe.Pointer) (ipc.Outcome, span, error) {
	e := out.enc
	o := ipc.Outcome{Index: index, Value: ipc.Value{Kind: ipc.ValueInline}}
	sp := span{from: len(e.buf), nestedFrom: len(e.nested)}
	s := out.r.w.s
	if c.isRaw(p) && len(c.rawBytes(p)) > s.inFrame() {
		v, err := out.store(index, ipc.FormatRaw, c.rawBytes(p))
		if err == nil || !s.fallBackToFrame(len(c.rawBytes(p)), err) {
			o.Value = v
			return o, span{}, err
		}
	}
	format, err := e.append(c, p)
	if err == nil {
		err = checkNested(len(e.nested) - sp.nestedFrom)
	}
	if err != nil {
		e.buf, e.nested = e.buf[:sp.from], e.nested[:sp.nestedFrom]
		return o, sp, fmt.Errorf("the result cannot be sent: %w", err)
	}
	o.Value.Format = format
	sp.to, sp.nestedTo = len(e.buf), len(e.nested)
	if n := sp.to - sp.from; n > s.inFrame() || sp.to > frameInline {
		v, err := out.store(index, format, e.buf[sp.from:])
		if err != nil && sp.to <= frameInline && s.fallBackToFrame(n, err) {
			return o, sp, nil
		}
		o.Value = v
		e.buf = e.buf[:sp.from]
		sp.from, sp.to = 0, 0
		return o, sp, err
	}
	return o, sp, nil
}

func (out *outbound) store(index uint32, f ipc.Format, b []byte) (ipc.Value, error) {
	return out.r.scope.store(out.ctx, out.r.id.Object(index), f, b)
}

// fill points the outcomes at their bytes, once the buffers move no more.
func (out *outbound) fill() {
	for i := range out.res.Outcomes {
		o, sp := &out.res.Outcomes[i], out.spans[i]
		if o.Value.Kind == ipc.ValueInline {
			o.Value.Bytes = out.enc.buf[sp.from:sp.to]
		}
		o.Nested = out.enc.nested[sp.nestedFrom:sp.nestedTo]
	}
}

// conclude turns what the function returned into the attempt's status.
func (out *outbound) conclude(ctx context.Context, err error) {
	r := out.r
	out.concluded = true
	switch cause := context.Cause(ctx); {
	case r.stopped.Load() || errors.Is(cause, ErrTaskCancelled):
		out.fail(r.failure(model.CodeCancelled, "the task was cancelled"))
		out.res.Status = ipc.StatusCancelled
	case errors.Is(cause, ErrTaskTimeout):
		out.fail(r.failure(model.CodeTaskTimeout,
			fmt.Sprintf("ran longer than its Timeout of %s", r.class.class.Options.Timeout)))
	case err == nil:
		out.res.Status = ipc.StatusOK
	default:
		out.failWith(err)
	}
}

// failWith makes err the task's failure, and asks for a retry if the options allow one for err.
func (out *outbound) failWith(err error) {
	r, opts := out.r, &out.r.class.class.Options
	var count *CountMismatchError
	if errors.As(err, &count) && err == error(count) { //nolint:errorlint // this very error, not one that wraps it
		f := r.failure(model.CodeCountMismatch, count.Error())
		f.Want, f.Got = count.Want, count.Got
		out.fail(f)
		return
	}
	f := r.failure(model.CodeApp, err.Error())
	if p, ok := errors.AsType[*panicError](err); ok {
		f.Stack = p.stack
	}
	f.Causes, f.Missing = causesIn(err, r.class.readers()), strings.ToValidUTF8(missingPart(err), "?")
	out.fail(f)
	matches := slices.ContainsFunc(f.Causes, func(c model.Cause) bool { return slices.Contains(opts.RetryOn, c.Name) })
	if opts.RetryExceptions || matches {
		out.res.Status = ipc.StatusRetry
	}
}

// fail replaces what was gathered by a failure.
func (out *outbound) fail(f *model.Failure) {
	out.concluded = true
	var stored []model.ObjectID
	for i := range out.res.Outcomes {
		if o := &out.res.Outcomes[i]; o.Value.Kind == ipc.ValueStored {
			stored = append(stored, o.Value.ID)
		}
	}
	if len(stored) > 0 {
		_, _ = out.r.w.s.out.append(ipc.AppendIDs(nil, ipc.TypeAbandon, stored))
	}
	out.spans = append(out.spans[:0], span{})
	out.res.Status = ipc.StatusFailed
	out.res.Outcomes = append(out.res.Outcomes[:0], ipc.Outcome{
		Value: ipc.Value{Kind: ipc.ValueFailed, Code: f.Code, Bytes: ipc.Marshal(f)},
	})
}

// send queues the result, and empties out for the next one. See sendResults for when it is flushed.
func (out *outbound) send() {
	s := out.r.w.s
	out.fill()
	out.failIfTooLong()
	if stored := out.addCheckpoint(); stored.h != nil {
		defer Release(stored)
	}
	out.res.Task, out.res.Award = out.r.id, out.r.award
	out.res.RunNanos = uint64(time.Since(out.r.start))
	s.out.appendBorrows()
	_ = s.conn.Append(func(b []byte) []byte {
		if cached := out.r.cached; cached != nil {
			b = ipc.AppendMemoNote(b, &cached.note)
		}
		return ipc.AppendResult(b, &out.res)
	})
	out.enc.free()
	clear(out.res.Outcomes)
	*out = outbound{res: ipc.Result{Outcomes: out.res.Outcomes[:0]}, spans: out.spans[:0]}
	_ = s.conn.Keep() // the next task may crash the process
}

// tuple is implemented by the Tuple types.
type tuple interface{ tuple() }

func isTuple(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.Implements(reflect.TypeFor[tuple]())
}
