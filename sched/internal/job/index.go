package job

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// index is a map from the IDs of one job's objects to values. A task is stored under the ID of its
// result 0. A process numbers its tasks in sequence, so results 0 lie side by side in chunks, where a
// plain map would miss the CPU's cache at each lookup. Parts and items are in a plain map.
type index[V comparable] struct {
	job model.JobID

	// n counts the values in chunks and other together.
	n int

	// chunks has the values for results 0, and no chunk in it is empty. other has the values for
	// all other objects.
	chunks map[chunkKey]*chunk[V]
	other  map[model.ObjectID]V

	// recent caches the last few chunks that were used, because tasks are submitted in one chunk
	// while they end in another.
	recent [16]*chunk[V]

	// spare is an empty chunk for reuse. Without it, a program that makes one call at a time would
	// allocate a chunk for each.
	spare *chunk[V]
}

// chunkKey names the chunk for a run of one process's tasks: those whose sequence numbers, without
// their low chunkBits, equal high.
type chunkKey struct {
	proc model.ProcID
	high uint32
}

// chunkBits is small enough that one long-lived object keeps half a KiB.
const chunkBits = 6

// chunk has a slot for each task of such a run. n counts the slots that are not zero.
type chunk[V comparable] struct {
	key   chunkKey
	n     int
	slots [1 << chunkBits]V
}

func newIndex[V comparable](job model.JobID) *index[V] {
	return &index[V]{job: job, chunks: map[chunkKey]*chunk[V]{}, other: map[model.ObjectID]V{}}
}

// locate finds a task's chunk, which may be nil, and its slot there. It reads the ID in place: the
// methods of model.TaskID copy it, and this runs some twenty times for each task.
func (x *index[V]) locate(id *model.TaskID) (*chunk[V], uint32) {
	seq := binary.BigEndian.Uint32(id[16:])
	key := chunkKey{model.ProcID(binary.BigEndian.Uint64(id[8:])), seq >> chunkBits}
	c := x.cached(key)
	if *c == nil || (*c).key != key {
		*c = x.chunks[key]
	}
	return *c, seq % (1 << chunkBits)
}

// cached is the one place in recent where a chunk may be.
func (x *index[V]) cached(k chunkKey) **chunk[V] {
	return &x.recent[(k.high+uint32(k.proc))%uint32(len(x.recent))]
}

// first returns the ID of the object's task if the object is its result 0, and otherwise nil.
func first(id *model.ObjectID) *model.TaskID {
	if binary.BigEndian.Uint32(id[len(model.TaskID{}):]) != 0 {
		return nil
	}
	return (*model.TaskID)(id[:])
}

// get is what is kept for id, zero for nothing.
func (x *index[V]) get(id model.ObjectID) V {
	if t := first(&id); t != nil {
		return x.task(t)
	}
	return x.other[id]
}

// task is what is kept for a task's result 0. It is zero for a task of another job.
func (x *index[V]) task(id *model.TaskID) (v V) {
	if c, i := x.locate(id); c != nil && model.JobID(id[:]) == x.job {
		return c.slots[i]
	}
	return v
}

// set stores v under id, which must be of the index's job. The zero value deletes.
func (x *index[V]) set(id model.ObjectID, v V) {
	if t := first(&id); t != nil {
		x.setTask(t, v)
		return
	}
	var zero V
	x.n -= len(x.other)
	if v == zero {
		delete(x.other, id)
	} else {
		x.other[id] = v
	}
	x.n += len(x.other)
}

// setTask sets the value for a task's ID. The zero value deletes it, and a chunk that becomes empty
// is kept as the spare.
func (x *index[V]) setTask(id *model.TaskID, v V) {
	c, i := x.locate(id)
	if c == nil {
		c, x.spare = x.spare, nil
		if c == nil {
			c = new(chunk[V])
		}
		c.key = chunkKey{id.Proc(), id.Seq() >> chunkBits}
		x.chunks[c.key], *x.cached(c.key) = c, c
	}
	var zero V
	if c.slots[i] != zero {
		c.n, x.n = c.n-1, x.n-1
	}
	c.slots[i] = v
	if v != zero {
		c.n, x.n = c.n+1, x.n+1
	}
	if c.n == 0 {
		delete(x.chunks, c.key)
		x.spare, *x.cached(c.key) = c, nil
	}
}

// all yields everything, in no order.
func (x *index[V]) all() iter.Seq2[model.ObjectID, V] {
	var zero V
	return func(yield func(model.ObjectID, V) bool) {
		for k, c := range x.chunks {
			for i, v := range c.slots {
				if v != zero && !yield(model.NewTaskID(x.job, k.proc, k.high<<chunkBits|uint32(i)).Object(0), v) {
					return
				}
			}
		}
		for id, v := range x.other {
			if !yield(id, v) {
				return
			}
		}
	}
}

// sortedChunks returns the keys of the chunks, in the order in which processes made their tasks.
func (x *index[V]) sortedChunks() []chunkKey {
	return slices.SortedFunc(maps.Keys(x.chunks), func(a, b chunkKey) int {
		return cmp.Or(cmp.Compare(a.proc, b.proc), cmp.Compare(a.high, b.high))
	})
}

// sorted yields everything in an order that depends only on the IDs. The index must not change
// meanwhile.
func (x *index[V]) sorted() iter.Seq2[model.ObjectID, V] {
	var zero V
	return func(yield func(model.ObjectID, V) bool) {
		for _, k := range x.sortedChunks() {
			for i, v := range x.chunks[k].slots {
				if v != zero && !yield(model.NewTaskID(x.job, k.proc, k.high<<chunkBits|uint32(i)).Object(0), v) {
					return
				}
			}
		}
		for _, id := range slices.SortedFunc(maps.Keys(x.other), model.ByObjectID) {
			if !yield(id, x.other[id]) {
				return
			}
		}
	}
}

func byTaskID(a, b model.TaskID) int { return bytes.Compare(a[:], b[:]) }
