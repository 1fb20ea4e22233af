package conns

import (
	"context"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/objects"
)

// A process sends and gets a medium value (msg.IsMedium) in a frame. Between peers it travels as an object if
// the core says so. So the process pays no round trip for room, and sees no difference.

const (
	// firstResults is how many bytes of a class's medium results a worker sends through the owner in any case.
	// The owner has yet to learn who reads them, and a driver that does is spared a round trip.
	firstResults = 128 << 10
	// maxCounted bounds the classes for which those bytes are counted. At the bound all begin anew.
	maxCounted = 1024
	// roomWait is how long a medium value waits for the store to spill others. Then it goes through the owner.
	roomWait = time.Second
	// argumentIDs is how many sequence numbers, from model.SeqLimit on, name stored arguments. Proxies take
	// theirs from the other end.
	argumentIDs = 1 << 27
)

// mediumValues is what the reader of a connection remembers of its medium values.
type mediumValues struct {
	// carried counts, by class, the bytes that were sent as firstResults.
	carried map[msg.ClassID]int
	// arguments counts the arguments that were stored.
	arguments uint32
	// storeFull says that the last value found no room, so that the next does not wait for any.
	storeFull bool
}

func isMedium(b []byte) bool { return msg.IsMedium(uint64(len(b))) }

func isMediumValue(v *ipc.Value) bool { return v.Kind == ipc.ValueInline && isMedium(v.Bytes) }

func (p *Proc) isDriver() bool { return p.worker == 0 && !p.joined }

// storesResults reports whether the medium values among a task's outcomes are to be stored.
func (p *Proc) storesResults(task model.TaskID, outcomes ...ipc.Outcome) bool {
	size := 0
	for i := range outcomes {
		if v := &outcomes[i].Value; isMediumValue(v) {
			size += len(v.Bytes)
		}
	}
	if size == 0 || p.copies || task.Job() != p.job.ID {
		return false
	}
	p.table.Loop.Lock()
	class, stores := p.table.Loop.Core().StoresResults(task)
	p.table.Loop.Unlock()
	m := &p.medium
	if !stores || m.carried[class]+size > firstResults {
		return stores
	}
	if m.carried == nil || len(m.carried) >= maxCounted {
		m.carried = map[msg.ClassID]int{}
	}
	m.carried[class] += size
	return false
}

// storesPut reports whether a value that the process has put in a frame is to be stored.
func (p *Proc) storesPut(v *ipc.Value) bool {
	if !isMediumValue(v) || p.copies {
		return false
	}
	p.table.Loop.Lock()
	defer p.table.Loop.Unlock()
	return p.table.Loop.Core().StoresPuts(p.id, p.isDriver())
}

// storeArguments turns the medium arguments of a call into refs to stored values, as a process does with large
// ones. It returns their IDs, which the caller must release after the call. The refs inside stay with the call.
func (p *Proc) storeArguments(args *ipc.Args, class msg.ClassID) (ids []model.ObjectID) {
	if len(args.Raw) <= msg.SmallLimit || p.copies {
		return nil
	}
	all, repeated := p.storesArguments(args, class)
	if !repeated {
		return nil
	}
	for i := range args.List {
		arg := &args.List[i]
		if !isMedium(arg.Bytes) {
			continue
		}
		if id, ok := p.objectOf(arg, all); ok {
			*arg = ipc.Arg{Kind: ipc.ArgRef, Refs: []model.ObjectID{id}}
			ids = append(ids, id)
		}
	}
	if len(ids) > 0 {
		args.Raw = ipc.WithSpanOf(args.Raw, ipc.AppendArgs(nil, args.List, args.Nested))
	}
	return ids
}

// objectOf returns an object with the bytes of a medium argument, held by the process. A value that is seen
// for the first time gets one only with storesAll.
func (p *Proc) objectOf(arg *ipc.Arg, storesAll bool) (id model.ObjectID, ok bool) {
	c := content{inFrame: arg.Bytes, format: arg.Format, size: uint64(len(arg.Bytes))}
	o, found := p.lookUp(&c)
	if found == foundEqual {
		return o.id, true
	}
	if found == foundNothing && !storesAll {
		return id, false
	}
	c.id = model.NewTaskID(p.job.ID, p.id, model.SeqLimit+p.medium.arguments%argumentIDs).Object(0)
	p.medium.arguments++
	v, ok := p.store(c.id, arg.Format, arg.Bytes)
	if ok {
		p.batch.events = append(p.batch.events, &msg.Put{Object: c.id, Proc: p.id, Value: v})
		p.makeOriginal(o, &c, found)
	}
	return c.id, ok
}

// storesArguments reports whether all medium arguments of a call are to be stored, and whether repeated ones are.
func (p *Proc) storesArguments(args *ipc.Args, class msg.ClassID) (all, repeated bool) {
	refs := len(args.List) + len(args.Nested)
	for i := range args.List {
		refs += len(args.List[i].Refs)
	}
	if refs > model.MaxArgs || !slices.ContainsFunc(args.List, func(a ipc.Arg) bool { return isMedium(a.Bytes) }) {
		return false, false
	}
	p.table.Loop.Lock()
	defer p.table.Loop.Unlock()
	core := p.table.Loop.Core()
	return core.StoresArguments(p.id, p.isDriver(), class), core.StoresRepeatedArguments(p.id, p.isDriver(), class)
}

// store makes an object of bytes from a frame. It reports false if the store does not take them.
func (p *Proc) store(id model.ObjectID, format ipc.Format, b []byte) (v msg.Value, ok bool) {
	s := p.table.Store
	draft := s.Draft(id.Job())
	p.medium.storeFull = !p.findRoom(draft, uint64(len(b)))
	if p.medium.storeFull {
		return v, false
	}
	v = msg.Value{Kind: msg.Stored, Format: format, Store: id}
	_, err := s.WriteUnsealed(draft, b, 0)
	if err == nil {
		v.Size, err = s.SealAs(draft, id)
	}
	if err != nil {
		s.Abort(draft)
		p.table.Logger.Debug("store a value from a frame", "object", id, "err", err)
	}
	return v, err == nil
}

// findRoom allocates a draft, and reports whether it could.
func (p *Proc) findRoom(draft model.ObjectID, size uint64) bool {
	if _, ok := p.table.Store.TryAlloc(draft, size); ok || p.medium.storeFull {
		return ok
	}
	ctx, cancel := context.WithTimeout(p.table.Loop.Context(), roomWait)
	defer cancel()
	_, err := p.table.Store.Alloc(ctx, draft, size)
	return err == nil
}

// InFrame returns a copy of a medium value that is pinned at x, for a frame. It reports false for other values,
// and for one on disk. used is the size of the earlier copies that are still needed: a call with 0 ends them.
// The loop is held.
func (p *Proc) InFrame(v *msg.Value, x objects.Extent, used int) (ipc.Value, bool) {
	t := p.table
	if !msg.IsMedium(v.Size) || x.Offset >= p.job.ArenaSize {
		return ipc.Value{}, false
	}
	var b []byte
	if used > 0 {
		b = make([]byte, v.Size)
	} else {
		t.scratch = slices.Grow(t.scratch[:0], int(v.Size))
		b = t.scratch[:v.Size]
	}
	n, _ := t.Store.Read(t.Loop.Context(), v.Store, 0, b) // If it fails, the process reads the arena itself.
	return ipc.Value{Kind: ipc.ValueInline, Format: v.Format, Bytes: b}, n == len(b)
}
