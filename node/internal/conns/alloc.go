package conns

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/fetch"
	"github.com/raygo/raygo/objects"
)

// roomRetry is the least time between two requests for the room of one item.
const roomRetry = time.Second

// allocation is space in the job's shared-memory arena, in which a process writes an object. It is allocated under a
// temporary ID, draft, because the object itself may already be here, on its way, or being written by another attempt.
type allocation struct {
	draft model.ObjectID
	size  uint64
}

// alloc answers a process that asks for room in the arena.
func (p *Proc) alloc(b []byte) error {
	id, size, err := ipc.ParseAlloc(b)
	if err != nil {
		return err
	}
	if p.job == nil || id.Job() != p.job.ID {
		return p.bad("alloc of object %s of another job", id)
	}
	t := p.table
	r := allocation{t.Store.Draft(id.Job()), size}
	t.Loop.Turn(func() {
		if last, ok := p.allocs[p.part]; ok && p.part.Task() == id.Task() {
			t.Store.Written(last.draft) // results of a task are written one after another
		}
		p.part = id
		x, ok := t.Store.TryAlloc(r.draft, size)
		switch {
		case !ok:
			// Room is short. Only a held value that this one may equal is still worth its place.
			t.endHolds(func(h *hold) bool { return h.proc != p || h.size != size })
			p.allocLater(id, r, func(ctx context.Context) (objects.Extent, error) { return p.awaitRoom(ctx, id, r) })
		case p.hasMemoryLimit() || t.Store.NeedsPages(r.draft):
			if p.version == ipc.MaxVersion { // The SDK of a stored job does not know the frame.
				p.Send(func(b []byte) []byte { return ipc.AppendIDs(b, ipc.TypeGranted, []model.ObjectID{id}) })
			}
			p.allocLater(id, r, func(context.Context) (objects.Extent, error) { return x, nil })
		default:
			p.allocated(id, r, x, nil)
		}
	})
	return nil
}

// hasMemoryLimit reports whether the process is a worker with a memory limit.
func (p *Proc) hasMemoryLimit() bool { return p.self != nil && p.self.HasMemoryLimit() }

// allocLater gets room and its pages in a goroutine, since both may take long, and then answers the process. The loop
// is held.
func (p *Proc) allocLater(id model.ObjectID, r allocation, room func(context.Context) (objects.Extent, error)) {
	t := p.table
	ctx, cancel := context.WithCancel(t.Loop.Context())
	p.waiting[r.draft] = cancel
	t.Loop.Go(func() {
		defer cancel()
		x, err := room(ctx)
		if err == nil {
			err = t.Store.Prepare(r.draft, p.hasMemoryLimit())
		}
		if err != nil {
			t.Store.Abort(r.draft)
		}
		t.Loop.Turn(func() {
			delete(p.waiting, r.draft)
			p.allocated(id, r, x, err)
		})
	})
}

// awaitRoom allocates. The store gives up after a while, because the program may hold all the room and wait for this
// very value. But a generator's item waits on until its reader has caught up with it.
func (p *Proc) awaitRoom(ctx context.Context, id model.ObjectID, r allocation) (objects.Extent, error) {
	t := p.table
	for isFirst := true; ; isFirst = false {
		next := time.Now().Add(roomRetry)
		x, err := t.Store.Alloc(ctx, r.draft, r.size)
		if !errors.Is(err, objects.ErrStoreFull) && !errors.Is(err, objects.ErrOutOfDisk) {
			return x, err
		}
		err = fmt.Errorf("%w. Release each ref once you have used its value, or give the peer a larger store or more "+
			"disk to spill to", err)
		isAhead := false
		t.Loop.Turn(func() {
			isAhead = t.Loop.Core().IsAheadOfReader(id)
			if isAhead && isFirst {
				t.Jobs.Warn(id.Job(), fmt.Sprintf("generator %s is paused: %v", id.Task(), err), false)
			}
		})
		if !isAhead {
			return x, err
		}
		select {
		case <-ctx.Done():
			return x, err
		case <-time.After(time.Until(next)):
		}
	}
}

// allocated tells the process where its room is, or why it got none. The room is given back if the process has gone, or
// already has room for that object. The loop is held.
func (p *Proc) allocated(id model.ObjectID, r allocation, x objects.Extent, err error) {
	if _, has := p.allocs[id]; err == nil && (has || p.gone) {
		p.table.Store.Abort(r.draft)
		err = fmt.Errorf("room to write it was given already: %w", objects.ErrExists)
	}
	if p.gone {
		return
	}
	v := ipc.Value{Kind: ipc.ValueStored, ID: id, Offset: x.Offset, Size: r.size}
	if err != nil {
		v = failedValue(fetch.Failure("store", id, err))
	} else {
		p.allocs[id] = r
	}
	p.Send(func(b []byte) []byte { return ipc.AppendAlloced(b, id, &v) })
}

// seal turns the room that the process has filled into the immutable object id, and returns its value for the core. It
// takes the loop.
func (p *Proc) seal(id model.ObjectID, v *ipc.Value) (msg.Value, error) {
	p.table.Loop.Lock()
	r, ok := p.allocs[id]
	delete(p.allocs, id)
	p.table.Loop.Unlock()
	if !ok || v.ID != id || v.Size != r.size {
		return msg.Value{}, p.bad("object %s: stored value %s of %d bytes, for which no room was given",
			id, v.ID, v.Size)
	}
	size, err := p.table.Store.SealAs(r.draft, id)
	if err != nil {
		return msg.Value{}, p.bad("object %s: %v", id, err)
	}
	return msg.Value{Kind: msg.Stored, Format: v.Format, Size: size, Store: id}, nil
}
