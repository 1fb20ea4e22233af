package objects

import (
	"container/list"
	"fmt"
	"math/rand/v2"

	"github.com/raygo/raygo/internal/model"
)

// table holds the objects of all jobs, and knows which can be evicted and in what order.
// It does no I/O. Callers hold mu.
type table struct {
	*shared
	mem   *memory
	files *spillFiles

	jobs map[model.JobID]*job

	// committed counts the bytes that eviction cannot free: those of the unevictable entries (see
	// recount), and those promised to admitted requests. left says how far it may grow. pinned and
	// writing count the bytes of the objects in those states. All three count whole pages.
	committed int64
	pinned    int64
	writing   int64
	// spilled and mapped count the exact bytes of the objects that are only in spill files, and in overflows.
	spilled int64
	mapped  int64

	// The objects that can be evicted are in one of these lists, the least recently used first.
	dirty  entryList // must be spilled first
	clean  entryList // are on disk too
	copies entryList // are on another peer too

	// unnamed has the entries that wait for the hasher, the oldest first.
	unnamed list.List

	dropped []model.ObjectID // evicted copies that Config.Dropped has not been told of
	hashed  int64            // objects hashed so far
}

// find returns an object's entry, or nil if there is none or it is deleted.
func (t *table) find(id model.ObjectID) *entry {
	if j := t.jobs[id.Job()]; j != nil {
		if e := j.entries[id]; e != nil && !e.deleted {
			return e
		}
	}
	return nil
}

// sealed finds an entry that may be read.
func (t *table) sealed(id model.ObjectID) (*entry, error) {
	e := t.find(id)
	switch {
	case e == nil:
		return nil, ErrNotFound
	case e.state == Writing:
		return nil, ErrNotSealed
	}
	return e, nil
}

// leaveUnnamed takes an entry out of the hasher's queue, if it is in it.
func (t *table) leaveUnnamed(e *entry) {
	if e.unnamed != nil {
		t.unnamed.Remove(e.unnamed)
		e.unnamed = nil
	}
}

// unsealed finds an entry that is being written, or a complete draft.
func (t *table) unsealed(id model.ObjectID) (*entry, error) {
	j := t.jobs[id.Job()]
	if j == nil {
		return nil, ErrNoJob
	}
	e := j.entries[id]
	switch {
	case e == nil:
		return nil, ErrNotFound
	case e.state != Writing && !e.written:
		return nil, fmt.Errorf("%w (%s)", ErrExists, e.state)
	}
	return e, nil
}

// revive finds a sealed object. If it was deleted but is still in use, revive undoes the deletion.
func (t *table) revive(id model.ObjectID) *entry {
	j := t.jobs[id.Job()]
	if j == nil {
		return nil
	}
	e := j.entries[id]
	if e == nil || e.state == Writing {
		return nil
	}
	if t.dropIfDamaged(e) {
		return nil
	}
	if e.deleted {
		e.deleted = false
		e.unwanted.Store(false)
		t.recount(e)
		t.markUsed(e)
	}
	return e
}

// dropIfDamaged deletes e if it is damaged on disk and not pinned, so that the object can be stored
// again. It reports whether it did.
func (t *table) dropIfDamaged(e *entry) bool {
	if !e.damaged || e.state != Spilled || e.pins > 0 {
		return false
	}
	delete(e.job.entries, e.id)
	e.deleted = true
	t.recount(e)
	t.reap(e)
	return true
}

// sizeOf returns the bytes that a set of objects takes in memory. fresh is the part that is not
// committed yet.
func (t *table) sizeOf(ids []model.ObjectID) (fresh, total int64, err error) {
	seen := make(map[model.ObjectID]bool, len(ids))
	for _, id := range ids {
		if seen[id] {
			continue
		}
		seen[id] = true
		e := t.find(id)
		switch {
		case e == nil:
			return 0, 0, fmt.Errorf("object %s: %w", id, ErrNotFound)
		case e.state == Writing:
			return 0, 0, fmt.Errorf("object %s: %w", id, ErrNotSealed)
		case !e.unevictable:
			fresh += e.pages()
		}
		total += e.pages()
	}
	return fresh, total, nil
}

// resident returns the bytes of those objects that are in memory and not committed. They all exist.
func (t *table) resident(ids []model.ObjectID) (bytes int64) {
	for _, id := range ids {
		if e := t.find(id); e.state != Spilled && !e.unevictable {
			bytes += e.pages()
		}
	}
	return bytes
}

// addWriting makes the entry of an object that is about to be written. The caller has already counted its
// bytes in committed, and allocated its range. cold says that the pages of that range are untouched.
func (t *table) addWriting(j *job, id model.ObjectID, size uint64, ext Extent, g *growth) *entry {
	e := &entry{id: id, job: j, size: size, ext: ext, growth: g}
	t.add(e)
	return e
}

// add enters a new entry that has its range.
func (t *table) add(e *entry) {
	e.state = Writing
	e.unevictable = true
	e.edition = rand.Uint64() | 1 // random, so that it differs after a restart too
	t.moves.Add(1)
	e.job.entries[e.id] = e
	t.writing += e.pages()
	t.recountDisk(e)
}

// endWriting moves an entry from the state Writing to InMemory.
func (t *table) endWriting(e *entry) {
	e.state = InMemory
	t.writing -= e.pages()
	t.recount(e)
}

// rename gives a draft the name of its object.
func (t *table) rename(e *entry, id model.ObjectID) error {
	switch old := e.job.entries[id]; {
	case old == e:
		return nil
	case old != nil:
		return existsError(old)
	}
	delete(e.job.entries, e.id)
	e.id = id
	e.job.entries[id] = e
	return nil
}

// discard deletes an unsealed entry.
func (t *table) discard(e *entry) {
	e.deleted = true
	if e.state == Writing {
		t.endWriting(e)
	} else {
		t.recount(e)
	}
	t.reap(e)
}

// pin keeps an object from being evicted. The object is in memory, or its restore has been admitted.
func (t *table) pin(e *entry) {
	t.moves.Add(1)
	if e.pins == 0 {
		t.pinned += e.pages()
		e.unlist()
	}
	e.pins++
	t.recount(e)
}

// reap removes a deleted entry once nothing uses it.
func (t *table) reap(e *entry) {
	if !e.deleted || e.pins > 0 || e.busy > 0 || e.state == Writing {
		return
	}
	t.files.drop(e)
	t.leaveUnnamed(e)
	e.unlist()
	if e.job.closed {
		return
	}
	if e.ext.Size > 0 {
		t.mem.free(e)
	}
	if e.job.entries[e.id] == e { // a new entry may have taken its ID
		delete(e.job.entries, e.id)
	}
}

// forget ends an entry whose job is closed, without giving back its range: that
// goes with the arena.
func (t *table) forget(e *entry) {
	if e.unevictable {
		t.commit(e.job, -e.pages())
	}
	if e.pins > 0 {
		t.pinned -= e.pages()
	}
	if e.state == Writing {
		t.writing -= e.pages()
	}
	e.pins, e.deleted, e.unevictable = 0, true, false
	e.unwanted.Store(true)
	t.recountDisk(e)
	t.leaveUnnamed(e)
	e.unlist()
	if e.busy == 0 {
		t.files.drop(e)
	}
}

// recount counts an entry in committed while it cannot be evicted: it is being
// written or pinned, or there is no disk that could take it and no other peer has
// it. It is called after each change of these.
func (t *table) recount(e *entry) {
	t.recountDisk(e)
	stays := t.disk == nil && e.state == InMemory && !e.copied && !e.deleted
	if unevictable := e.state == Writing || e.pins > 0 || stays; unevictable != e.unevictable {
		e.unevictable = unevictable
		n := e.pages()
		if !unevictable {
			n = -n
		}
		t.commit(e.job, n)
	}
}

// recountDisk counts an entry in spilled, in mapped or in neither, after its state has changed.
func (t *table) recountDisk(e *entry) {
	if e.tally != nil {
		*e.tally -= int64(e.size)
	}
	switch {
	case e.mapped && !e.deleted:
		e.tally = &t.mapped
	case e.state == Spilled && !e.deleted:
		e.tally = &t.spilled
	default:
		e.tally = nil
		return
	}
	*e.tally += int64(e.size)
}

// commit adds n bytes, which may be negative, to what the job and the store cannot evict.
func (t *table) commit(j *job, n int64) {
	t.committed += n
	j.committed += n
}

// shareOfFree limits a job's share of a common resource to this multiple of what remains free. So
// one job alone can use most of it, and something is always left for the next job. (Choudhury and
// Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998.)
const shareOfFree = 7

// left is how many more bytes a job may commit. One task's arguments may take the whole store, and
// pins cannot be taken back. So what another job holds beyond seven eighths does not count here.
// The store may then exceed its limit by up to an eighth.
func (t *table) left(j *job) int64 {
	left, share := t.cfg.Limit-t.committed, t.cfg.Limit-t.cfg.Limit/(shareOfFree+1)
	switch others := t.committed - j.committed; {
	case t.disk != nil && others <= t.cfg.Limit-share: // the others' eighth does not count against j
		left += others
	case others > share:
		for _, other := range t.jobs {
			left += max(other.committed-share, 0)
		}
	}
	return left
}

// ceiling is how much memory may be in use: the limit, unless left allowed more.
func (t *table) ceiling() int64 { return max(t.cfg.Limit, t.committed) }

// fits reports whether a job may write n more bytes. With a disk it may use all the room, because
// its objects can be spilled. Without one it must leave some for other jobs, except with its first
// object.
func (t *table) fits(j *job, n int64) bool {
	left := t.left(j) - n
	return left >= 0 && (t.disk != nil || j.committed == 0 || j.committed+n <= shareOfFree*left)
}

// markUsed moves an object to the end of its eviction list, so that it is evicted last. It does nothing for
// an object that is pinned, deleted or not in memory.
func (t *table) markUsed(e *entry) {
	switch {
	case e.state != InMemory || e.pins > 0 || e.deleted || e.mapped:
	case e.copied:
		e.unlist()
		t.copies.pushBack(e)
	case e.disk != nil:
		e.unlist()
		t.clean.pushBack(e)
	default:
		e.unlist()
		t.dirty.pushBack(e)
	}
}

// dropClean evicts the least recently used copy of another peer's object or, failing that, an
// object that is already on disk. It reports false if there is neither.
func (t *table) dropClean() bool {
	for e := t.copies.first; e != nil; e = e.next {
		if e.busy == 0 {
			e.deleted = true
			t.reap(e)
			if t.cfg.Dropped != nil {
				t.dropped = append(t.dropped, e.id)
			}
			return true
		}
	}
	for e := t.clean.first; e != nil; e = e.next {
		if e.busy == 0 {
			e.unlist()
			t.mem.free(e)
			e.state = Spilled
			t.recountDisk(e)
			return true
		}
	}
	return false
}
