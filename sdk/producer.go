package raygo

import (
	"context"
	"fmt"
	"iter"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// resume says where a retried generator continues.
type resume struct {
	from uint32 // items that earlier attempts yielded
	// credit is the number of items that are known to be consumed.
	credit uint32
}

// produce runs a generator: each item is sent when it is yielded, and the
// generator waits while its consumer is too far behind.
func produce[R any](ctx context.Context, out *outbound, seq iter.Seq2[R, error]) error {
	out.digest = newItemDigest(out.r)
	if seq == nil {
		return out.endItems(ctx)
	}
	for v, err := range seq {
		if err != nil {
			return err
		}
		if err := out.yield(ctx, unsafe.Pointer(&v)); err != nil {
			return err
		}
	}
	return out.endItems(ctx)
}

// endItems has the owner notice if a retry has ended with fewer items than earlier attempts have sent.
func (out *outbound) endItems(ctx context.Context) error {
	if out.res.Items >= out.r.from || ctx.Err() != nil {
		return nil
	}
	return out.sendSkipped()
}

// yield sends one item, unless an earlier attempt has.
func (out *outbound) yield(ctx context.Context, p unsafe.Pointer) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r, i := out.r, out.res.Items
	if i >= model.MaxYields {
		return fmt.Errorf("a generator can yield at most %d items", model.MaxYields)
	}
	if i < r.from {
		return out.skip(p)
	}
	e := out.enc
	o, sp, err := out.encode(i, r.class.f.result, p)
	if err == nil {
		err = out.digest.add(r.class.f.result, p, e.canonical)
	}
	if err != nil {
		return fmt.Errorf("item %d: %w", i, err)
	}
	size := int64(o.Value.Size)
	if o.Value.Kind == ipc.ValueInline {
		o.Value.Bytes = e.buf[sp.from:sp.to]
		size = int64(len(o.Value.Bytes))
	}
	o.Nested = e.nested[sp.nestedFrom:sp.nestedTo]
	err = out.sendItem(&o)
	clear(e.keep)
	e.buf, e.nested, e.keep = e.buf[:0], e.nested[:0], e.keep[:0]
	if err != nil {
		return err
	}
	out.res.Items++
	return out.await(ctx, size)
}

// skip passes over an item that an earlier attempt has sent.
func (out *outbound) skip(p unsafe.Pointer) error {
	if err := out.digest.add(out.r.class.f.result, p, nil); err != nil {
		return fmt.Errorf("item %d: %w", out.res.Items, err)
	}
	out.res.Items++
	out.sizes = append(out.sizes, 0)
	if out.res.Items < out.r.from {
		return nil
	}
	return out.sendSkipped()
}

// sendSkipped gives the owner the digest of the skipped items, for it to compare.
func (out *outbound) sendSkipped() error {
	if out.digest == nil {
		return nil
	}
	empty := ipc.Value{Kind: ipc.ValueInline, Format: ipc.FormatRaw}
	return out.sendItem(&ipc.Outcome{Index: out.r.from - 1, Value: empty})
}

func (out *outbound) sendItem(item *ipc.Outcome) error {
	r := out.r
	frame := newEncoder(r.w.s)
	defer frame.free()
	frame.buf = ipc.AppendYield(frame.buf,
		&ipc.Yield{Task: r.id, Award: r.award, Outcome: *item, Digest: out.digest.value()})
	return r.w.s.out.soon(frame.buf)
}

// shareOfBudget lowers the default limit of bytes for a small store. Welcome.ViewBudget is a quarter of that, so it has
// room for the items of 32 paused generators.
const shareOfBudget = 8

// await applies backpressure: it waits while too many items or bytes are unread. To let a generator with default limits
// go further, its peer says that items were taken. Python's _worker/_window.py has the same rule.
func (out *outbound) await(ctx context.Context, size int64) error {
	r, opts := out.r, &out.r.class.class.Options
	if opts.FixedYields {
		return nil
	}
	s := r.w.s
	kind, mostBytes := ipc.BlockGet, opts.BackpressureBytes
	if opts.HasDefaultBackpressure() {
		kind, mostBytes = ipc.BlockAhead, min(mostBytes, int64(s.welcome.ViewBudget/shareOfBudget))
	}
	out.sizes = append(out.sizes, size)
	out.ahead += size
	for {
		s.mu.Lock()
		for out.counted < out.res.Items && out.counted < r.credit {
			out.ahead -= out.sizes[0]
			out.sizes = out.sizes[1:]
			out.counted++
		}
		behind := int(out.res.Items - out.counted)
		if behind == 0 || behind < opts.BackpressureItems && out.ahead < mostBytes {
			s.mu.Unlock()
			return nil
		}
		w := &waiter{left: 1, bad: -1}
		r.creditWait = w
		s.mu.Unlock()
		if err := r.blocked(ctx, kind, w); err != nil {
			return err
		}
	}
}

// credit handles a Credit frame, which says how many items were consumed.
func (w *worker) credit(task model.TaskID, n uint32) {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	if a := w.actor; a != nil && a.saver != nil && a.task.id == task {
		w.askCheckpoint(n)
		return
	}
	if r := w.find(task); r != nil {
		r.credit = max(r.credit, n)
		if r.creditWait != nil {
			r.creditWait.fired(0, false)
			r.creditWait = nil
		}
		return
	}
	if k, ok := w.resume[task]; ok {
		k.credit = max(k.credit, n)
		w.resume[task] = k
	}
}
