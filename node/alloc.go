package node

import (
	"context"
	"fmt"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/fetch"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// room is space in which a process writes an object. It has a draft name, because the object itself
// may already be here, on its way, or being written by another attempt.
type room struct {
	draft raygo.ObjectID
	size  uint64
}

// alloc answers a process that asks for room in the arena.
func (p *proc) alloc(b []byte) error {
	id, size, err := ipc.ParseAlloc(b)
	if err != nil {
		return err
	}
	if p.job == nil || id.Job() != p.job.id {
		return p.bad("alloc of object %s of another job", id)
	}
	n := p.n
	r := room{n.store.Draft(id.Job()), size}
	n.turn(func() {
		if last, ok := p.allocs[p.part]; ok && p.part.Task() == id.Task() {
			n.store.Written(last.draft) // results of a task are written one after another
		}
		p.part = id
		if p.held() {
			p.allocLater(id, r)
		} else if x, ok := n.store.TryAlloc(r.draft, size); ok {
			p.allocated(id, r, x, nil)
		} else {
			p.allocLater(id, r)
		}
	})
	return nil
}

// held reports whether the process is a worker with a memory limit.
func (p *proc) held() bool { return p.self != nil && p.self.memory > 0 }

// allocLater waits for room. The loop is held.
func (p *proc) allocLater(id raygo.ObjectID, r room) {
	n := p.n
	ctx, cancel := context.WithCancel(n.ctx)
	p.waiting[r.draft] = cancel
	n.wg.Go(func() {
		defer cancel()
		x, err := n.store.Alloc(ctx, r.draft, r.size)
		if err == nil && p.held() {
			err = n.store.Back(r.draft) // or it would count as the task's memory
		}
		n.turn(func() {
			delete(p.waiting, r.draft)
			p.allocated(id, r, x, err)
		})
	})
}

func (p *proc) allocated(id raygo.ObjectID, r room, x objects.Extent, err error) {
	if _, has := p.allocs[id]; err == nil && (has || p.gone) {
		p.n.store.Abort(r.draft)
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
	p.send(func(b []byte) []byte { return ipc.AppendAlloced(b, id, &v) })
}

func (p *proc) seal(id raygo.ObjectID, v *ipc.Value) (msg.Value, error) {
	p.n.mu.Lock()
	r, ok := p.allocs[id]
	delete(p.allocs, id)
	p.n.mu.Unlock()
	if !ok || v.ID != id || v.Size != r.size {
		return msg.Value{}, p.bad("object %s: stored value %s of %d bytes, for which no room was given",
			id, v.ID, v.Size)
	}
	size, err := p.n.store.SealAs(r.draft, id)
	if err != nil {
		return msg.Value{}, p.bad("object %s: %v", id, err)
	}
	return msg.Value{Kind: msg.Stored, Format: v.Format, Size: size, Store: id}, nil
}
