package node

import (
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/fetch"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// notify tells a process that an object is ready: with the value if that is
// small or was asked for.
func (n *Node) notify(e *msg.Notify) {
	p := n.procs[e.Proc]
	if p == nil {
		return
	}
	wantsValue := e.Wanted && e.Mode == ipc.WantValue
	if p.conn.Backlog() > softBacklog {
		p.miss(e)
		return
	}
	away := e.Value.Kind == msg.Stored && e.Source != nil && !slices.Contains(e.Source.Holders, n.id)
	switch {
	case wantsValue && e.Value.Kind == msg.Stored, away && e.Wanted && e.Mode == ipc.WantLocal:
		p.deliver(e)
	case !wantsValue && e.Value.Kind == msg.Inline && len(e.Value.Bytes) > ipc.PushLimit:
		p.ready(e.Object, ipc.Value{Kind: ipc.ValueElsewhere, Format: e.Value.Format, Size: uint64(len(e.Value.Bytes))})
	default:
		v := valueOf(&e.Value)
		v.Away = away
		p.ready(e.Object, v)
	}
}

// deliver pins a stored object for a process and tells it where the bytes are.
func (p *proc) deliver(e *msg.Notify) {
	n := p.n
	v := e.Value
	if x, ok := n.store.TryPin([]raygo.ObjectID{v.Store}); ok {
		p.brought(e, x[0])
		return
	}
	note := *e
	n.wg.Go(func() {
		x, err := n.fetcher.Pin(n.ctx, v.Store, note.Source)
		n.turn(func() {
			switch {
			case p.gone:
				if err == nil {
					n.store.Unpin(v.Store)
				}
			case err == nil:
				p.brought(&note, x)
			case fetch.NoRoom(err) && note.Mode == ipc.WantLocal:
				p.ready(note.Object, valueOf(&note.Value)) // a Wait must not fail the ref: a later Get may find room
			case fetch.NoRoom(err) || n.ctx.Err() != nil:
				p.ready(note.Object, failedValue(fetch.Failure("bring", note.Object, err)))
			default:
				denied := n.fetcher.DeniedBy(v.Store, note.Source, err)
				n.log.Info("an object could not be brought", "object", note.Object, "denied", denied, "err", err)
				n.step(&msg.FetchLost{
					Proc: p.id, Object: note.Object, Mode: note.Mode, Denied: denied,
					Failure:    fetch.Failure("bring", note.Object, err),
					Unreadable: note.Source == nil && len(denied) == 0,
				})
			}
		})
	})
}

// brought answers a Want whose bytes are here and pinned. Only a process that reads them keeps the pin.
func (p *proc) brought(e *msg.Notify, x objects.Extent) {
	if e.Mode == ipc.WantValue {
		p.pins[e.Value.Store]++
		p.ready(e.Object, storedAt(&e.Value, x))
		return
	}
	p.n.store.Unpin(e.Value.Store)
	p.ready(e.Object, valueOf(&e.Value))
}

func (p *proc) ready(id raygo.ObjectID, v ipc.Value) {
	p.send(func(b []byte) []byte { return ipc.AppendReady(b, id, &v) })
}

// miss keeps a notice for later. A process that misses too many is cut off.
func (p *proc) miss(e *msg.Notify) {
	switch {
	case p.deaf:
	case len(p.missed) >= maxMissed:
		p.deaf, p.missed = true, nil
		delete(p.n.late, p)
		p.n.wg.Go(func() {
			p.hangUp(raygo.Fail(raygo.CodeRefused, "this program does not read: more than %d answers wait for it",
				maxMissed))
		})
	default:
		m := missed{id: e.Object, wanted: e.Wanted, mode: e.Mode}
		if p.job != nil && p.job.owner() != "" { // the local core cannot look it up later
			note := *e
			m.note = &note
		}
		p.missed = append(p.missed, m)
		p.n.late[p] = struct{}{}
		p.n.lookLate(latePeriod)
	}
}

// catchUp sends the notices that waited, once the process reads again.
func (p *proc) catchUp() {
	n := p.n
	for len(p.missed) > 0 && p.conn.Backlog() < softBacklog/2 {
		m := p.missed[0]
		p.missed = p.missed[1:]
		if m.note != nil {
			n.notify(m.note)
		} else if o, ok := n.core.Object(m.id); ok && o.Value.Kind != msg.None {
			n.notify(&msg.Notify{Proc: p.id, Object: m.id, Value: o.Value, Wanted: m.wanted, Mode: m.mode})
		} else if m.wanted {
			p.ready(m.id, failedValue(raygo.Fail(raygo.CodeObjectFreed, "object %s was released", m.id)))
		}
	}
	if len(p.missed) == 0 && (p.unshown == 0 || p.conn.Backlog() < softBacklog/2) {
		p.tellUnshown()
		p.missed = nil
		delete(n.late, p)
	}
}

func (n *Node) streamState(e *msg.StreamState) {
	s := ipc.StreamState{Task: e.Task, Produced: e.Produced, Ended: e.Ended}
	if e.Failure.Kind == msg.Failed {
		s.Failure = valueOf(&e.Failure)
	}
	n.procs[e.Proc].send(func(b []byte) []byte { return ipc.AppendStreamState(b, &s) })
}
