package objects

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// allocator queues the calls that wait for memory. It first admits a call, which promises it the bytes,
// and grants it ranges once they are free. It does no I/O. Callers hold mu.
type allocator struct {
	*shared
	mem   *memory
	files *spillFiles
	table *table

	waiting []*job // jobs with calls that wait to be admitted
	// claims has the admitted requests that still lack their range, in the order in which they get
	// one.
	claims   []claim
	promised int64 // bytes of all claims; counted in table.committed too
	// restores has the spilled objects that have got a range, and wait for an I/O worker to read
	// them back.
	restores []*entry
}

// claim is a request for one range that has been admitted, and so is promised its bytes. It is for
// an Alloc or for a restore: exactly one field is set.
type claim struct {
	alloc   *allocWait
	restore *entry
}

// pages returns the size of the range in bytes, rounded up to whole pages.
func (c claim) pages() int64 {
	if c.alloc != nil {
		return int64(roundUp(c.alloc.size))
	}
	return c.restore.pages()
}

func (c claim) job() *job {
	if c.alloc != nil {
		return c.alloc.job
	}
	return c.restore.job
}

// advance admits and grants as many waiting calls as it can, and wakes the I/O workers if they have
// work. Call it after every change that may free memory.
func (al *allocator) advance() {
	al.admit()
	for len(al.claims) > 0 {
		if !al.grant(al.claims[0]) {
			break
		}
		al.claims[0] = claim{}
		al.claims = al.claims[1:]
		al.admit()
	}
	if len(al.claims) > 0 || len(al.restores) > 0 || len(al.mem.unmapped) > 0 ||
		len(al.files.trash) > 0 || len(al.table.dropped) > 0 || len(al.mem.closing) > 0 {
		al.work.Broadcast()
	}
}

// admit admits the waiting calls that fit, Allocs first. Each job's calls go in order, and the job
// with the fewest committed bytes goes first.
func (al *allocator) admit() {
	if len(al.waiting) == 0 {
		return
	}
	for j := al.least(al.allocFits); j != nil; j = al.least(al.allocFits) {
		al.admitAlloc(j)
	}
	for j := al.least(al.pinFits); j != nil; j = al.least(al.pinFits) {
		w := j.pins[0]
		if _, _, err := al.table.sizeOf(w.ids); err != nil {
			al.failPin(w, err)
			continue
		}
		j.pins = slices.Delete(j.pins, 0, 1)
		al.admitPin(w)
	}
	al.waiting = slices.DeleteFunc(al.waiting, func(j *job) bool { return len(j.allocs)+len(j.pins) == 0 })
}

// least returns the job with the fewest committed bytes among the waiting jobs that may accepts.
func (al *allocator) least(may func(*job) bool) *job {
	var found *job
	for _, j := range al.waiting {
		if (found == nil || j.committed < found.committed) && may(j) {
			found = j
		}
	}
	return found
}

// allocFits reports whether the job's first waiting Alloc can be admitted.
func (al *allocator) allocFits(j *job) bool {
	return len(j.allocs) > 0 && al.table.fits(j, int64(roundUp(j.allocs[0].size)))
}

// pinFits reports whether the job's first Pin can leave the queue, because it fits or must fail.
func (al *allocator) pinFits(j *job) bool {
	if len(j.pins) == 0 {
		return false
	}
	w := j.pins[0]
	fresh, _, err := al.table.sizeOf(w.ids)
	if err != nil || fresh == 0 || fresh <= al.table.left(j) {
		return true
	}
	// What is in memory stays there, unless that memory has been promised to others.
	return w.overflows && (len(al.claims) == 0 || al.table.resident(w.ids) <= al.table.left(j))
}

// admitAlloc promises the job's first waiting Alloc its bytes, or fails it if its ID is in use by
// now.
func (al *allocator) admitAlloc(j *job) {
	w := j.allocs[0]
	j.allocs, j.lastAdmitted = slices.Delete(j.allocs, 0, 1), time.Now()
	if old := j.entries[w.id]; old != nil {
		w.err = existsError(old)
		close(w.done)
		return
	}
	n := int64(roundUp(w.size))
	al.table.commit(j, n)
	al.promised += n
	al.claims = append(al.claims, claim{alloc: w})
}

// admitPin pins the whole set and claims ranges for what has to be restored.
func (al *allocator) admitPin(w *pinWait) {
	close(w.admitted)
	w.pinned = make([]*entry, len(w.ids))
	var spilled []*entry
	for i, id := range w.ids {
		e := al.table.find(id)
		w.pinned[i] = e
		if e.state == Spilled {
			spilled = append(spilled, e)
		} else {
			al.table.pin(e)
		}
	}
	for _, e := range spilled { // these get the memory that the others leave
		if e.state == Spilled {
			al.beginRestore(e, w.overflows)
		}
		al.table.pin(e)
	}
	for _, e := range w.pinned {
		if e.state == Restoring {
			e.waiters = append(e.waiters, w)
			w.left++
		}
	}
	if w.left == 0 {
		close(w.done)
	}
}

// beginRestore finds a place for a spilled object that is about to be pinned.
func (al *allocator) beginRestore(e *entry, mayOverflow bool) {
	e.state = Restoring
	if mayOverflow && e.pages() > al.table.left(e.job) && e.takeMapped() {
		e.hold()
		al.restores = append(al.restores, e)
		return
	}
	al.promised += e.pages()
	al.claims = append(al.claims, claim{restore: e})
}

// grant gives a claim its range. It reports false if none is free yet, and the claim has to stay
// queued.
func (al *allocator) grant(c claim) bool {
	n := uint64(c.pages())
	j := c.job()
	if c.alloc != nil && j.entries[c.alloc.id] != nil { // made by TryAlloc meanwhile
		al.promised -= int64(n)
		al.table.commit(j, -int64(n))
		c.alloc.err = existsError(j.entries[c.alloc.id])
		close(c.alloc.done)
		return true
	}
	// The arena may grow by more than n only with memory that no other claim is promised.
	free := al.table.ceiling() - al.mem.used
	ext, g, ok := al.mem.take(j, n, min(free, max(int64(n), free-al.promised+int64(n))))
	if !ok {
		return false
	}
	al.promised -= int64(n)
	if c.restore != nil {
		c.restore.ext, c.restore.growth = ext, g
		c.restore.hold()
		al.restores = append(al.restores, c.restore)
		return true
	}
	w := c.alloc
	w.got = al.table.addWriting(j, w.id, w.size, ext, g)
	close(w.done)
	return true
}

// queue notes that a call of j is going to wait.
func (al *allocator) queue(j *job) {
	if len(j.allocs)+len(j.pins) == 0 && !slices.Contains(al.waiting, j) {
		al.waiting = append(al.waiting, j)
	}
}

// mayWait reports whether a job may queue one more call. its is the number of that job's waiting
// calls, and all the number for all jobs.
func (al *allocator) mayWait(its, all int) bool {
	left := al.cfg.MaxWaiting - all
	return left > 0 && its < shareOfFree*left
}

// waits counts the calls that wait to be admitted.
func (al *allocator) waits() (allocs, pins int) {
	for _, j := range al.waiting {
		allocs += len(j.allocs)
		pins += len(j.pins)
	}
	return allocs, pins
}

// shortage is how much memory has to be given back for the claims, beyond what
// is being punched.
func (al *allocator) shortage() int64 {
	if len(al.claims) == 0 {
		return 0
	}
	return al.mem.used + al.promised - al.table.ceiling() - al.mem.punching
}

// evict evicts one object that needs no spilling, and reports whether there was one.
func (al *allocator) evict() bool {
	if !al.table.dropClean() {
		return false
	}
	al.advance()
	return true
}

// letGo undoes entry.hold, and removes the entry if it was deleted and this was its last use.
func (al *allocator) letGo(e *entry) {
	e.busy--
	e.job.busy--
	al.table.reap(e)
	al.advance()
}

// unpin drops one pin. After the last, the object becomes evictable, or is removed if it was
// deleted. A restore that has no range yet is cancelled.
func (al *allocator) unpin(e *entry) {
	e.pins--
	if e.pins > 0 {
		return
	}
	al.table.pinned -= e.pages()
	al.table.recount(e)
	if e.state == Restoring && e.ext.Size == 0 {
		al.dropClaim(e)
	}
	if e.deleted {
		al.table.reap(e)
		return
	}
	al.table.markUsed(e)
}

// failAllocs fails the waiting Allocs that match, admitted or not.
func (al *allocator) failAllocs(err error, match func(*allocWait) bool) {
	for _, j := range al.waiting {
		j.allocs = slices.DeleteFunc(j.allocs, func(w *allocWait) bool {
			if !match(w) {
				return false
			}
			w.err = err
			close(w.done)
			return true
		})
	}
	al.removeClaims(func(c claim) bool {
		if c.alloc == nil || !match(c.alloc) {
			return false
		}
		n := int64(roundUp(c.alloc.size))
		al.promised -= n
		al.table.commit(c.alloc.job, -n)
		c.alloc.err = err
		close(c.alloc.done)
		return true
	})
}

// failPin ends a waiting Pin, admitted or not, and gives back what it pinned.
func (al *allocator) failPin(w *pinWait, err error) {
	select {
	case <-w.done:
		return
	default:
	}
	w.err = err
	close(w.done)
	w.job.pins = without(w.job.pins, w)
	for _, e := range w.pinned {
		e.waiters = without(e.waiters, w)
		al.unpin(e)
	}
	w.pinned = nil
}

// failPins fails the Pins that wait to be admitted and want a matching object.
func (al *allocator) failPins(err error, match func(model.ObjectID) bool) {
	var hit []*pinWait
	for _, j := range al.waiting {
		for _, w := range j.pins {
			if slices.ContainsFunc(w.ids, match) {
				hit = append(hit, w)
			}
		}
	}
	for _, w := range hit {
		al.failPin(w, err)
	}
}

// dropClaim cancels a restore that nobody waits for any more. Its committed bytes were released
// with its last pin.
func (al *allocator) dropClaim(e *entry) {
	al.removeClaims(func(c claim) bool { return c.restore == e })
	al.promised -= e.pages()
	e.state = Spilled
	al.table.recountDisk(e)
}

func (al *allocator) removeClaims(gone func(claim) bool) {
	var rest []claim
	for _, c := range al.claims {
		if !gone(c) {
			rest = append(rest, c)
		}
	}
	al.claims = rest
}

func without(ws []*pinWait, gone *pinWait) []*pinWait {
	var rest []*pinWait
	for _, w := range ws {
		if w != gone {
			rest = append(rest, w)
		}
	}
	return rest
}
