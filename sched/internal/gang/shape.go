package gang

import (
	"cmp"
	"container/list"
	"fmt"
	"iter"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// How many shapes a round plans beside the new ones. So it costs the same however many groups wait.
const (
	// oldestShapes is how many of the oldest shapes every round plans.
	oldestShapes = 16
	// shapesInTurn is how many further ones a round plans that follows a pause. The others have their
	// turn in later rounds.
	shapesInTurn = 1024
)

// maxWarned bounds the shapes that are remembered as reported. Beyond it, one may be reported again.
const maxWarned = 1024

// shape is the waiting groups that lack equal bundles. If the oldest of them finds no room, none does.
type shape struct {
	// key is the shape's key in Placer.shapes.
	key     string
	options *model.GroupOptions
	devices msg.DeviceChoice
	at      []string

	// repair says that the shape has just one group, which was whole and has lost bundles. at then
	// names the peers of the others.
	repair bool

	// wants has a *want for each of its groups, the oldest first.
	wants list.List

	verdict

	// inLine is its element of Placer.feasible. It is nil if the shape is infeasible or has no
	// group left.
	inLine *list.Element

	// blocked says that it found no room when it was last planned, so a new group of this shape
	// needs no round of its own.
	blocked bool
}

// values yields the values of a list, which must not change meanwhile.
func values[T any](l *list.List) iter.Seq[T] {
	return func(yield func(T) bool) {
		for e := l.Front(); e != nil; e = e.Next() {
			if v, _ := e.Value.(T); !yield(v) {
				return
			}
		}
	}
}

// untriedFrom is the first group without an open try, from an element of a shape on; nil if there is none.
func untriedFrom(e *list.Element) *want {
	for ; e != nil; e = e.Next() {
		if w, _ := e.Value.(*want); w.try == nil {
			return w
		}
	}
	return nil
}

// shapeOf finds or makes the shape of a group.
func (p *Placer) shapeOf(
	id model.TaskID, options *model.GroupOptions, devices msg.DeviceChoice, at []string, repair bool,
) *shape {
	key := id.String()
	if !repair {
		key = fmt.Sprintf("%#v %s", *options, devices)
	}
	if p.shapes[key] == nil {
		p.shapes[key] = &shape{key: key, options: options, devices: devices, at: slices.Clone(at), repair: repair}
	}
	return p.shapes[key]
}

// judge decides whether idle machines could hold a group. Its shape is put into Placer.feasible if so,
// and otherwise taken out and reported once.
func (p *Placer) judge(w *want) {
	s := w.shape
	s.verdict = verdictOn(s.options, s.at, p.machines)
	if s.infeasible == "" && s.devices != "" {
		s.verdict = verdictOn(s.options, s.at, keptTo(s.devices, p.machines))
		if s.infeasible != "" {
			s.infeasible += s.devices.Remark()
		}
	}
	p.leaveLine(s)
	switch {
	case s.infeasible == "" && s.repair:
		s.inLine = p.feasible.PushFront(s)
	case s.infeasible == "":
		s.inLine = p.feasible.PushBack(s)
	case !p.warned[s.key]:
		if len(p.warned) >= maxWarned {
			clear(p.warned)
		}
		p.warned[s.key] = true
		p.host.Infeasible(w.id, s.infeasible)
	}
}

// judgeAll judges every shape anew if the machines have changed.
func (p *Placer) judgeAll() {
	if p.judged || p.waiting.Len() == 0 {
		return
	}
	p.machines, p.judged = p.host.Machines(), true
	for w := range values[*want](&p.waiting) {
		if w.inShape.Prev() == nil {
			p.judge(w)
		}
	}
}

// leaveLine takes a shape out of Placer.feasible.
func (p *Placer) leaveLine(s *shape) {
	if s.inLine == nil {
		return
	}
	if p.turn == s.inLine {
		p.turn = s.inLine.Next()
	}
	p.feasible.Remove(s.inLine)
	s.inLine = nil
}

// chooseShapes returns those that the next round plans. Some may be there twice.
func (p *Placer) chooseShapes() []*shape {
	chosen := p.fresh
	take := func(e *list.Element, n int) (rest *list.Element) {
		for ; e != nil && n > 0; e, n = e.Next(), n-1 {
			s, _ := e.Value.(*shape)
			chosen = append(chosen, s)
		}
		return e
	}
	younger := take(p.feasible.Front(), oldestShapes)
	if p.paused {
		p.turn = take(cmp.Or(p.turn, younger), shapesInTurn)
	}
	p.fresh, p.paused = nil, false
	return chosen
}

// nextOf returns the next group of each feasible shape, in the order of byTurn.
func nextOf(shapes []*shape) (wants []*want) {
	for _, s := range shapes {
		if w := untriedFrom(s.wants.Front()); w != nil && s.inLine != nil {
			wants = append(wants, w)
		}
	}
	slices.SortFunc(wants, byTurn)
	return slices.Compact(wants)
}

// byTurn puts the groups that are repaired first, and then goes by age.
func byTurn(a, b *want) int {
	switch {
	case a.repair == b.repair:
		return cmp.Compare(a.arrival, b.arrival)
	case a.repair:
		return -1
	}
	return 1
}
