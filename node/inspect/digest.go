package inspect

import (
	"bytes"
	"math"
	"slices"
	"sync/atomic"

	raygo "github.com/raygo/raygo"
)

// maxGroups bounds a digest. A block with more kinds of attempts is read one by one.
const maxGroups = 128

// A digest sums up one block of the history: historyPart attempts that ended in a row. Most
// questions can count a block, or pass over it, by its digest. So a page that asks every second
// reads each attempt once, not each time. Digests are made by the first question that needs
// them: tasks pay nothing.
type digest struct {
	block          int
	groups         []group // nil if there are more than maxGroups
	began, ended   interval
	tasks, parents idRange

	sketch atomic.Pointer[sketch] // the only field that changes
}

// A group is the attempts of a block that differ in their IDs, times and messages only.
type group struct {
	first record
	count int
}

type groupKey struct {
	class      *Class
	peer       *string
	attempt    uint32
	depth, pid int32
	state      raygo.TaskState
	code       raygo.Code
}

// interval has both of its ends, in Unix nanoseconds.
type interval struct{ first, last int64 }

func (i *interval) add(t int64) { i.first, i.last = min(i.first, t), max(i.last, t) }

// idRange is the least and the greatest of some IDs.
type idRange struct{ low, high raygo.TaskID }

func (r *idRange) add(id *raygo.TaskID) {
	if order := bytes.Compare(id[:], r.high[:]); order > 0 {
		r.high = *id
	} else if order < 0 && bytes.Compare(id[:], r.low[:]) < 0 {
		r.low = *id
	}
}

func (r *idRange) covers(id raygo.TaskID) bool {
	return bytes.Compare(r.low[:], id[:]) <= 0 && bytes.Compare(id[:], r.high[:]) <= 0
}

// digest returns the digest of a block, or nil unless the whole block is kept.
func (h *history) digest(block int) *digest {
	from, to := block*historyPart, (block+1)*historyPart
	if from < h.dropped() || to > h.ever {
		return nil
	}
	kept := &h.digests[block%len(h.digests)]
	if *kept != nil && (*kept).block == block {
		return *kept
	}
	first, empty := h.at(from), interval{first: math.MaxInt64}
	d := &digest{
		block: block, began: empty, ended: empty,
		tasks: idRange{first.task, first.task}, parents: idRange{first.parent, first.parent},
	}
	groups, last, at := map[groupKey]int{}, groupKey{}, -1
	for i := from; i < to; i++ {
		r := h.at(i)
		d.began.add(r.position().at)
		d.ended.add(r.ended)
		d.tasks.add(&r.task)
		d.parents.add(&r.parent)
		k := groupKey{class: r.class, peer: r.peer, attempt: r.attempt, depth: r.depth, pid: r.pid, state: r.state}
		if r.failure != nil {
			k.code = r.failure.Code
		}
		if k != last || at < 0 {
			var known bool
			if at, known = groups[k]; !known {
				at = len(d.groups)
				groups[k], d.groups = at, append(d.groups, group{first: *r})
			}
			last = k
		}
		d.groups[at].count++
	}
	if len(d.groups) > maxGroups {
		d.groups = nil
	}
	*kept = d
	return d
}

// blocks calls f for the blocks of the attempts before number end, newest first, until f returns
// false. The digest is nil for a block that is not whole. read copies the block's attempts out,
// newest first; they are valid until f returns. The book is not held while f runs.
func (b *Book) blocks(end int, f func(d *digest, read func() []record) bool) {
	b.mu.Lock()
	digests, oldest := slices.Clone(b.attempts.digests), b.attempts.dropped()
	b.mu.Unlock()
	room := make([]record, historyPart)
	for end > oldest {
		block := (end - 1) / historyPart
		size := end - max(block*historyPart, oldest)
		d := digests[block%len(digests)]
		if size < historyPart {
			d = nil
		} else if d == nil || d.block != block {
			b.mu.Lock()
			d = b.attempts.digest(block)
			b.mu.Unlock()
		}
		read := func() []record {
			b.mu.Lock()
			defer b.mu.Unlock()
			return b.attempts.before(end, room[:0:size])
		}
		if !f(d, read) {
			return
		}
		end -= size
	}
}
