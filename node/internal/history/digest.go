package history

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sync/atomic"

	"github.com/raygo/raygo/internal/model"
)

// maxCohorts bounds a digest. A block with more kinds of attempts is read one by one.
const maxCohorts = 128

// A Digest sums up one block of the history: blockSize attempts that ended in a row. Most
// questions can count a block, or pass over it, by its digest. So a page that asks every second
// reads each attempt once, not each time. Digests are made by the first question that needs
// them: tasks pay nothing.
type Digest struct {
	// block is the number of the block: its attempts are numbered from block*blockSize.
	block  int
	Groups []Cohort // one for each kind of attempt; nil if there are more than maxCohorts
	// Began and Ended span the times at which the attempts began and ended.
	Began, Ended Interval
	// Created spans the times at which their tasks were submitted, and Took how long they ran.
	Created, Took Interval
	// Tasks and Parents span the IDs of their tasks and of those tasks' parents.
	Tasks, Parents IDRange

	// Sketch caches a drawing of the block for package timeline. No other field changes.
	Sketch atomic.Value
}

// A Cohort counts the attempts of a block that differ in their IDs, times and messages only.
type Cohort struct {
	First Attempt
	Count int
}

type cohortKey struct {
	class      *Class
	function   string
	peer       *string
	keeper     *string
	attempt    uint32
	depth, pid int32
	state      model.TaskState
	code       model.Code
	retried    bool
	rerun      bool
}

// Interval is a closed interval, in Unix nanoseconds.
type Interval struct{ First, Last int64 }

func (i *Interval) add(t int64) { i.First, i.Last = min(i.First, t), max(i.Last, t) }

// IDRange is the least and the greatest of some IDs.
type IDRange struct{ low, high model.TaskID }

func (r *IDRange) add(id *model.TaskID) {
	if order := bytes.Compare(id[:], r.high[:]); order > 0 {
		r.high = *id
	} else if order < 0 && bytes.Compare(id[:], r.low[:]) < 0 {
		r.low = *id
	}
}

// Covers reports whether an ID lies in the range.
func (r *IDRange) Covers(id model.TaskID) bool {
	return bytes.Compare(r.low[:], id[:]) <= 0 && bytes.Compare(id[:], r.high[:]) <= 0
}

// digest returns the digest of a block, or nil unless the whole block is kept.
func (h *attempts) digest(block int) *Digest {
	from, to := block*blockSize, (block+1)*blockSize
	if from < h.dropped() || to > h.ever {
		return nil
	}
	kept := &h.digests[block%len(h.digests)]
	if *kept != nil && (*kept).block == block {
		return *kept
	}
	first, empty := h.at(from), Interval{First: math.MaxInt64}
	d := &Digest{
		block: block, Began: empty, Ended: empty, Created: empty, Took: empty,
		Tasks: IDRange{first.Task, first.Task}, Parents: IDRange{first.Parent, first.Parent},
	}
	cohorts, last, at := map[cohortKey]int{}, cohortKey{}, -1
	for i := from; i < to; i++ {
		r := h.at(i)
		d.Began.add(cmp.Or(r.Started, r.Ended, r.Created))
		d.Ended.add(r.Ended)
		d.Created.add(r.Created)
		d.Took.add(r.Took(r.Ended))
		d.Tasks.add(&r.Task)
		d.Parents.add(&r.Parent)
		k := cohortKey{
			class: r.Class, function: r.Function, peer: r.Peer, attempt: r.Number, depth: r.Depth, pid: r.PID,
			state: r.State, keeper: r.Keeper, retried: r.Retried, rerun: r.Rerun,
		}
		if r.Failure != nil {
			k.code = r.Failure.Code
		}
		if k != last || at < 0 {
			var known bool
			at, known = cohorts[k]
			if !known {
				at = len(d.Groups)
				cohorts[k], d.Groups = at, append(d.Groups, Cohort{First: *r})
			}
			last = k
		}
		d.Groups[at].Count++
	}
	if len(d.Groups) > maxCohorts {
		d.Groups = nil
	}
	*kept = d
	return d
}

// Blocks calls f for the blocks of the attempts before number end, newest first, until f returns
// false. The digest is nil for a block that is not whole. read copies the block's attempts out,
// newest first; they are valid until f returns. The book is not held while f runs.
func (b *Book) Blocks(end int, f func(d *Digest, read func() []Attempt) bool) {
	b.mu.Lock()
	digests, oldest := slices.Clone(b.attempts.digests), b.attempts.dropped()
	older := b.olderAttempts.all() // now, or it might get an attempt that f has seen
	b.mu.Unlock()
	room := make([]Attempt, blockSize)
	for end > oldest {
		block := (end - 1) / blockSize
		size := end - max(block*blockSize, oldest)
		d := digests[block%len(digests)]
		if size < blockSize {
			d = nil
		} else if d == nil || d.block != block {
			b.mu.Lock()
			d = b.attempts.digest(block)
			b.mu.Unlock()
		}
		read := func() []Attempt {
			b.mu.Lock()
			defer b.mu.Unlock()
			return b.attempts.before(end, room[:0:size])
		}
		if !f(d, read) {
			return
		}
		end -= size
	}
	if len(older) > 0 {
		slices.Reverse(older)
		f(nil, func() []Attempt { return older })
	}
}
