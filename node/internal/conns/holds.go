package conns

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// maxHolds bounds a peer's holds, and half of its store bounds their bytes. At a bound, a repeated
// value is sent again.
const maxHolds = 1024

// hold keeps a repeated argument between the calls that have it: see equal.go. The job counts it
// among the holds of proc.
type hold struct {
	proc  *Proc
	size  uint64
	timer *time.Timer
}

// beginHold keeps an object that the process holds now for a while.
func (p *Proc) beginHold(id model.ObjectID, size uint64, d time.Duration) {
	t := p.table
	p.stepEarlier()
	t.Loop.Turn(func() {
		if t.holds[id] != nil || len(t.holds) >= maxHolds || t.heldBytes+size > uint64(t.Store.Limit())/2 {
			t.uncompared.Inc()
			return
		}
		expire := func() { t.Loop.Turn(func() { t.endHold(id) }) }
		t.holds[id] = &hold{proc: p, size: size, timer: time.AfterFunc(d, expire)}
		t.heldBytes += size
		t.Loop.Step(&msg.Borrow{Proc: p.id, Objects: []model.ObjectID{id}})
	})
}

// extendHold lets the hold on an object, if there is one, last for d from now.
func (t *Table) extendHold(id model.ObjectID, d time.Duration) {
	t.Loop.Lock()
	defer t.Loop.Unlock()
	if h := t.holds[id]; h != nil {
		h.timer.Reset(d)
	}
}

// endHold ends the hold on an object, if there is one. It must be called inside a turn.
func (t *Table) endHold(id model.ObjectID) {
	h := t.holds[id]
	if h == nil {
		return
	}
	h.timer.Stop()
	delete(t.holds, id)
	t.heldBytes -= h.size
	t.Loop.Step(&msg.Release{Proc: h.proc.id, Objects: []model.ObjectID{id}})
}

// endHolds ends the chosen holds. It must be called inside a turn.
func (t *Table) endHolds(chosen func(*hold) bool) {
	for id, h := range t.holds {
		if chosen(h) {
			t.endHold(id)
		}
	}
}
