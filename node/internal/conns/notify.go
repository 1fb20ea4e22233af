package conns

import (
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/fetch"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/objects"
)

// Notify tells a process that an object is ready: with the value if that is
// small or was asked for. The loop is held.
func (t *Table) Notify(e *msg.Notify) {
	p := t.procs[e.Proc]
	if p == nil {
		return
	}
	if len(p.claims) > 0 {
		p.claimSettled(e.Object)
	}
	wantsValue := e.Wanted && e.Mode == ipc.WantValue
	if p.conn.Backlog() > softBacklog {
		p.miss(e)
		return
	}
	away := e.Value.Kind == msg.Stored && e.Source != nil && !slices.Contains(e.Source.Holders, t.Self.ID)
	switch {
	case e.Wanted && e.Mode == model.WantLogged:
		p.Send(func(b []byte) []byte { return ipc.AppendIDs(b, ipc.TypeLogged, []model.ObjectID{e.Object}) })
	case wantsValue && e.Value.Kind == msg.Stored, away && e.Wanted && e.Mode == ipc.WantLocal:
		p.deliver(e)
	case !wantsValue && e.Value.Kind == msg.Inline && len(e.Value.Bytes) > ipc.PushLimit:
		p.ready(e.Object, ipc.Value{Kind: ipc.ValueElsewhere, Format: e.Value.Format, Size: uint64(len(e.Value.Bytes))})
	default:
		v := p.valueOf(&e.Value)
		v.Away = away
		p.tellNested(e)
		p.ready(e.Object, v)
	}
}

// deliver pins a stored object for a process and tells it where the bytes are.
func (p *Proc) deliver(e *msg.Notify) {
	t := p.table
	v := e.Value
	if x, ok := t.Store.TryPin([]model.ObjectID{v.Store}); ok {
		p.brought(e, x[0])
		return
	}
	note := *e
	t.Loop.Go(func() {
		x, err := t.Fetcher.Pin(t.Loop.Context(), v.Store, note.Source)
		t.Loop.Turn(func() {
			switch {
			case p.gone:
				if err == nil {
					t.Store.Unpin(v.Store)
				}
			case err == nil:
				p.brought(&note, x)
			case fetch.NoRoom(err) && note.Mode == ipc.WantLocal:
				p.ready(note.Object, ValueOf(&note.Value)) // a Wait must not fail the ref: a later Get may find room
			case fetch.NoRoom(err) || t.Loop.Context().Err() != nil:
				p.ready(note.Object, failedValue(fetch.Failure("bring", note.Object, err)))
			default:
				denied := t.Fetcher.DeniedBy(v.Store, note.Source, err)
				t.Logger.Info("an object could not be fetched", "object", note.Object, "denied", denied, "err", err)
				t.Loop.Step(&msg.FetchLost{
					Proc: p.id, Object: note.Object, Mode: note.Mode, Denied: denied,
					Failure:    fetch.Failure("bring", note.Object, err),
					Unreadable: note.Source == nil && len(denied) == 0,
				})
			}
		})
	})
}

// brought answers a Want whose bytes are here and pinned. Only a process that reads them keeps the pin.
func (p *Proc) brought(e *msg.Notify, x objects.Extent) {
	if p.conn.Backlog() > softBacklog { // It has fallen behind during the fetch.
		p.table.Store.Unpin(e.Value.Store)
		p.miss(e)
		return
	}
	if e.Mode == ipc.WantValue {
		p.tellNested(e)
		if v, ok := p.InFrame(&e.Value, x, 0); ok {
			p.table.Store.Unpin(e.Value.Store)
			p.ready(e.Object, v)
			return
		}
		p.pins[e.Value.Store]++
		p.ready(e.Object, p.StoredAt(&e.Value, x))
		return
	}
	p.table.Store.Unpin(e.Value.Store)
	p.ready(e.Object, p.valueOf(&e.Value))
}

// ready sends the process the value of an object, or its description. The loop is held.
func (p *Proc) ready(id model.ObjectID, v ipc.Value) {
	p.Send(func(b []byte) []byte { return ipc.AppendReady(b, id, &v) })
}

// miss queues a notice for a process that is too far behind in reading. A process with maxMissed of them is
// disconnected. The loop is held.
func (p *Proc) miss(e *msg.Notify) {
	switch {
	case p.deaf:
	case len(p.missed) >= maxMissed:
		p.deaf, p.missed = true, nil
		delete(p.table.late, p)
		p.table.Loop.Go(func() {
			p.hangUp(model.Fail(model.CodeRefused, "this program does not read: more than %d answers wait for it",
				maxMissed))
		})
	default:
		m := missed{id: e.Object, wanted: e.Wanted, mode: e.Mode}
		ownedElsewhere := p.job != nil && p.job.Owner() != ""
		if ownedElsewhere || p.copies || e.Source != nil { // the local core cannot look all of it up later
			note := *e
			m.note = &note
		}
		p.missed = append(p.missed, m)
		p.table.late[p] = struct{}{}
		p.table.Loop.CatchUpIn(loop.CatchUpPeriod)
	}
}

// CatchUp sends what was queued for slow processes that read again. It reports whether any is left. The
// loop is held.
func (t *Table) CatchUp() (more bool) {
	for p := range t.late {
		p.catchUp()
	}
	return len(t.late) > 0
}

// catchUp sends the notices that waited, once the process reads again.
func (p *Proc) catchUp() {
	t := p.table
	for len(p.missed) > 0 && p.conn.Backlog() < softBacklog/2 {
		m := p.missed[0]
		p.missed = p.missed[1:]
		if m.note != nil {
			t.Notify(m.note)
		} else if o, ok := t.Loop.Core().Object(m.id); ok && o.Value.Kind != msg.None {
			t.Notify(&msg.Notify{Proc: p.id, Object: m.id, Value: o.Value, Wanted: m.wanted, Mode: m.mode})
		} else if m.wanted {
			p.ready(m.id, failedValue(model.Fail(model.CodeObjectFreed, "object %s was released", m.id)))
		}
	}
	if len(p.missed) == 0 && (p.unshown == 0 && p.summary == nil || p.conn.Backlog() < softBacklog/2) {
		p.tellUnshown()
		p.missed = nil
		delete(t.late, p)
	}
}

// StreamState tells a process how far a stream has come. The loop is held.
func (t *Table) StreamState(e *msg.StreamState) {
	s := ipc.StreamState{Task: e.Task, Produced: e.Produced, Ended: e.Ended}
	if e.Failure.Kind == msg.Failed {
		s.Failure = ValueOf(&e.Failure)
	}
	t.procs[e.Proc].Send(func(b []byte) []byte { return ipc.AppendStreamState(b, &s) })
}

// Limits tells a process whether it may make calls. The loop is held.
func (t *Table) Limits(e *msg.Limits) {
	if p := t.procs[e.Proc]; p != nil {
		p.halted.Store(e.Halt)
		limits := ipc.Limits{Halt: e.Halt, Inline: e.Inline, Full: e.Full}
		p.Send(func(b []byte) []byte { return ipc.AppendLimits(b, limits) })
	}
}

// Cancelled tells a process what became of its request to cancel a task. The loop is held.
func (t *Table) Cancelled(e *msg.Cancelled) {
	t.procs[e.Proc].Send(func(b []byte) []byte { return ipc.AppendCancelled(b, e.Request, e.Outcome) })
}

// ValueOf is a value as the protocol carries it. Stored bytes are Elsewhere until
// they are pinned for the reader.
func ValueOf(v *msg.Value) ipc.Value {
	switch v.Kind {
	case msg.Inline:
		return ipc.Value{Kind: ipc.ValueInline, Format: v.Format, Bytes: v.Bytes}
	case msg.Failed:
		if v.Bytes == nil && v.Failure != nil {
			v.Bytes = ipc.Marshal(v.Failure)
		}
		return ipc.Value{Kind: ipc.ValueFailed, Code: v.Code, Bytes: v.Bytes}
	case msg.Composite:
		return ipc.Value{Kind: ipc.ValueComposite, Parts: v.Parts}
	default:
		return ipc.Value{Kind: ipc.ValueElsewhere, Format: v.Format, Size: v.Size}
	}
}

// valueOf is ValueOf, with the names of machines added to a failure that a peer has worded.
func (p *Proc) valueOf(v *msg.Value) ipc.Value {
	if v.Kind != msg.Failed || v.Failure == nil {
		return ValueOf(v)
	}
	named := *v.Failure
	named.Message = p.table.Jobs.Mesh.NameHosts(named.Message)
	if named.Message == v.Failure.Message {
		return ValueOf(v)
	}
	return ipc.Value{Kind: ipc.ValueFailed, Code: v.Code, Bytes: ipc.Marshal(&named)}
}

func failedValue(f *model.Failure) ipc.Value {
	return ipc.Value{Kind: ipc.ValueFailed, Code: f.Code, Bytes: ipc.Marshal(f)}
}

// StoredAt is a stored value whose bytes are pinned at x.
func (p *Proc) StoredAt(v *msg.Value, x objects.Extent) ipc.Value {
	if !p.hello.Overflow && x.Offset >= p.job.ArenaSize {
		return failedValue(model.Fail(model.CodeStoreFull, "object %s does not fit the object store, and this program "+
			"cannot read it from disk: use raygo 0.4.0 or later in it, or raise --object-store-memory", v.Store))
	}
	return ipc.Value{Kind: ipc.ValueStored, Format: v.Format, ID: v.Store, Offset: x.Offset, Size: v.Size}
}
