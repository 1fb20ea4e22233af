package timeline

import (
	"math"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
)

// maxSketch is the most marks that are kept for one block: a tenth of the block's own size.
const maxSketch = 128

// A sketch is one block of the history, drawn. It serves every stream whose columns are at least
// as wide. It does not change.
type sketch struct {
	column    int64
	job       model.JobID // that it shows; zero for all
	functions []string
	lanes     []*lane // nil if they have more than maxSketch marks
}

// attempts draws the attempts that have ended, except those of the peers that draw their own.
func (s *Scene) attempts(b *history.Book, away map[string]bool) {
	shown := func(r *history.Attempt) bool {
		return (r.Peer == nil || !away[*r.Peer]) && (s.job.IsZero() || r.Task.Job() == s.job)
	}
	b.Blocks(b.EverEnded(), func(d *history.Digest, read func() []history.Attempt) bool {
		if d != nil && d.Ended.First >= s.from && s.block(d, read, shown) {
			return true
		}
		records := read()
		for i := range records {
			if r := &records[i]; r.Ended < s.from {
				return false
			} else if shown(r) {
				s.ended(r)
			}
		}
		return true
	})
}

// block draws a whole block at once. It reports false if the attempts must be drawn one by one.
func (s *Scene) block(d *history.Digest, read func() []history.Attempt, shown func(*history.Attempt) bool) bool {
	if d.Groups == nil {
		return false
	}
	some, job := false, model.JobID{}
	for i := range d.Groups {
		switch r := &d.Groups[i].First; {
		case shown(r) && r.Peer != nil: // a lost peer's lanes depend on what is drawn already
			return false
		case shown(r):
			some = true
		case r.Peer == nil:
			job = s.job // the sketch of all jobs would show too much
		}
	}
	if !some {
		return true
	}
	if d.Ended.Last >= s.to {
		return false
	}
	k, _ := d.Sketch.Load().(*sketch)
	if k == nil || k.job != job || k.column > s.column || k.lanes == nil && k.column < s.column/2 {
		// Columns differ a little from one question to the next.
		k = newSketch(read(), max(s.column*3/4, 1), job)
		d.Sketch.Store(k)
	}
	for _, drawn := range k.lanes {
		l := s.lane(drawn.laneKey)
		for _, m := range drawn.ran.marks {
			m.function = s.function(k.functions[m.function])
			m.end = min(m.end, l.next) // as in ended: a worker runs one task after the other
			m.start = min(m.start, m.end-m.busy)
			l.next = m.start
			l.ran.put(m)
		}
	}
	return k.lanes != nil
}

// newSketch draws the attempts that this peer ran.
func newSketch(records []history.Attempt, column int64, job model.JobID) *sketch {
	s := blankScene(0, math.MaxInt64, column, job)
	for i := range records {
		if records[i].Peer == nil {
			s.ended(&records[i])
		}
	}
	k, marks := &sketch{column: column, job: job, functions: s.stream.Functions}, 0
	for _, l := range s.order {
		marks += len(l.ran.marks)
		l.ran.marks = slices.Clone(l.ran.marks) // drops spare capacity
	}
	if marks <= maxSketch {
		k.lanes = s.order
	}
	return k
}
