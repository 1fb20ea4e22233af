package rank

import (
	"container/heap"
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// MaxActive is how many entries of one bucket get turns. While they all wait, so do the suspended
// ones, though one of those may be up to half as large and fit.
const MaxActive = 16

const (
	// timeSlice is how long an entry that is being served stays active while its equals are
	// suspended.
	timeSlice = 100 * time.Millisecond
	// keptBuckets is how many buckets a job may have before empty ones are dropped.
	keptBuckets = 64
)

// bucketKey is what the entries of a bucket have in common, besides their job. The next task is part of
// it because a deeper one, or one that reads stored values, may be what all others wait for.
type bucketKey struct {
	kind     uint64
	next     msg.NextTask
	excluded int
}

func keyOf(n *Need) bucketKey { return bucketKey{kind: n.Kind, next: n.NextTask, excluded: n.Excluded} }

// bucket is the entries of a job that would find room in about the same places. None is suspended
// unless MaxActive are active, and none that is suspended has a higher priority than an active one.
type bucket struct {
	key       bucketKey
	active    []*Entry
	suspended entryHeap
}

// Size is a hash of what a task asks for. It is the same for amounts between two powers of two.
func Size(o *model.Options) uint64 {
	h := uint64(0)
	for _, amount := range [...]int64{int64(o.CPU), int64(o.GPU), o.Memory} {
		h = Mix(h, uint64(bits.Len64(uint64(amount))))
	}
	if len(o.Custom) == 0 {
		return h
	}
	for _, name := range slices.Sorted(maps.Keys(o.Custom)) {
		for _, c := range []byte(name) {
			h = Mix(h, uint64(c))
		}
		h = Mix(h, uint64(bits.Len64(uint64(o.Custom[name]))))
	}
	return h
}

// Mix adds a value to a hash.
func Mix(h, v uint64) uint64 {
	h = (h ^ v + 1) * 0x9e3779b97f4a7c15
	return h ^ h>>32
}

// bucket finds or makes a bucket of the job.
func (s *Share) bucket(key bucketKey) *bucket {
	if s.recent != nil && s.recent.key == key {
		return s.recent
	}
	g := s.buckets[key]
	if g == nil {
		if s.buckets == nil {
			s.buckets = map[bucketKey]*bucket{}
		}
		g = &bucket{key: key}
		s.buckets[key] = g
	}
	s.recent = g
	return g
}

// join puts an entry into the bucket of its need.
func (q *Queue) join(e *Entry) {
	g := e.Share.bucket(keyOf(&e.need))
	e.bucket = g
	if len(g.active) == MaxActive {
		last := slices.MaxFunc(g.active, compare)
		if e.Priority <= last.Priority {
			heap.Push(&g.suspended, e)
			return
		}
		q.suspend(last)
	}
	q.activate(e)
}

// leave takes an entry out of its bucket.
func (q *Queue) leave(e *Entry) {
	g := e.bucket
	if e.active {
		q.deactivate(e)
		if len(g.suspended) > 0 {
			q.activate(g.suspended.first())
		}
	} else {
		heap.Remove(&g.suspended, e.heapIndex)
	}
	e.bucket = nil
	if len(g.active) == 0 && len(e.Share.buckets) > keptBuckets {
		delete(e.Share.buckets, g.key)
		e.Share.recent = nil
	}
}

// rotate lets an entry that was just served give way to a suspended equal, once its time is up.
func (q *Queue) rotate(e *Entry) {
	g := e.bucket
	if !e.active { // its turn has moved it to another bucket
		heap.Fix(&g.suspended, e.heapIndex)
		return
	}
	if len(g.suspended) == 0 || g.suspended[0].Priority < e.Priority {
		return
	}
	if time.Duration(q.step.Now.UnixNano()-e.activeSince) >= timeSlice {
		q.suspend(e)
		q.activate(g.suspended.first())
	}
}

// suspend stops giving an active entry turns, and tells its Demand.
func (q *Queue) suspend(e *Entry) {
	q.deactivate(e)
	heap.Push(&e.bucket.suspended, e)
	e.Demand.Suspend()
}

func (q *Queue) activate(e *Entry) {
	e.active, e.activeSince = true, q.step.Now.UnixNano()
	e.bucket.active = append(e.bucket.active, e)
	q.active = append(q.active, e)
	q.sorted = false
	q.again = true
}

func (q *Queue) deactivate(e *Entry) {
	e.active = false
	e.bucket.active = without(e.bucket.active, e)
	q.active = without(q.active, e)
	q.sorted = false
}

// without removes an entry, which must be there, and puts the last one in its place.
func without(all []*Entry, e *Entry) []*Entry {
	last := len(all) - 1
	if all[last] != e {
		all[slices.Index(all, e)] = all[last]
	}
	all[last] = nil
	return all[:last]
}

// entryHeap has the suspended entries of a bucket, the highest in rank first.
type entryHeap []*Entry

// first removes the highest entry.
func (h *entryHeap) first() *Entry {
	e := (*h)[0]
	heap.Pop(h)
	return e
}

func (h entryHeap) Len() int { return len(h) }

// Less leaves out what is equal within a bucket. An entry that is about to leave has its new depth already.
func (h entryHeap) Less(i, k int) bool {
	a, b := h[i], h[k]
	if a.Priority != b.Priority {
		return a.Priority > b.Priority
	}
	return a.served < b.served
}

func (h entryHeap) Swap(i, k int) {
	h[i], h[k] = h[k], h[i]
	h[i].heapIndex, h[k].heapIndex = i, k
}

// Push implements heap.Interface.
func (h *entryHeap) Push(v any) {
	e, _ := v.(*Entry)
	e.heapIndex = len(*h)
	*h = append(*h, e)
}

// Pop implements heap.Interface.
func (h *entryHeap) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return e
}
