package objects

import (
	"slices"

	"github.com/raygo/raygo"
)

// room queues the calls that wait for memory. It first admits a call, which promises it the bytes,
// and grants it ranges once they are free. It does no I/O. Callers hold mu.
type room struct {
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
func (r *room) advance() {
	r.admit()
	for len(r.claims) > 0 {
		if !r.grant(r.claims[0]) {
			break
		}
		r.claims[0] = claim{}
		r.claims = r.claims[1:]
		r.admit()
	}
	if len(r.claims) > 0 || len(r.restores) > 0 || len(r.mem.unmapped) > 0 ||
		len(r.files.trash) > 0 || len(r.table.dropped) > 0 || len(r.mem.closing) > 0 {
		r.work.Broadcast()
	}
}

// admit admits the waiting calls that fit, Allocs first. Each job's calls go in order, and the job
// with the fewest committed bytes goes first.
func (r *room) admit() {
	if len(r.waiting) == 0 {
		return
	}
	for j := r.least(r.allocFits); j != nil; j = r.least(r.allocFits) {
		r.admitAlloc(j)
	}
	for j := r.least(r.pinFits); j != nil; j = r.least(r.pinFits) {
		w := j.pins[0]
		if _, _, err := r.table.sizeOf(w.ids); err != nil {
			r.failPin(w, err)
			continue
		}
		j.pins = slices.Delete(j.pins, 0, 1)
		r.admitPin(w)
	}
	r.waiting = slices.DeleteFunc(r.waiting, func(j *job) bool { return len(j.allocs)+len(j.pins) == 0 })
}

// least returns the job with the fewest committed bytes among the waiting jobs that may accepts.
func (r *room) least(may func(*job) bool) *job {
	var found *job
	for _, j := range r.waiting {
		if (found == nil || j.committed < found.committed) && may(j) {
			found = j
		}
	}
	return found
}

// allocFits reports whether the job's first waiting Alloc can be admitted.
func (r *room) allocFits(j *job) bool {
	return len(j.allocs) > 0 && r.table.fits(j, int64(roundUp(j.allocs[0].size)))
}

// pinFits reports whether the job's first Pin can leave the queue, because it fits or must fail.
func (r *room) pinFits(j *job) bool {
	if len(j.pins) == 0 {
		return false
	}
	w := j.pins[0]
	fresh, _, err := r.table.sizeOf(w.ids)
	if err != nil || fresh == 0 || fresh <= r.table.left(j) {
		return true
	}
	// What is in memory stays there, unless that memory has been promised to others.
	return w.overflows && (len(r.claims) == 0 || r.table.resident(w.ids) <= r.table.left(j))
}

// admitAlloc promises the job's first waiting Alloc its bytes, or fails it if its ID is in use by
// now.
func (r *room) admitAlloc(j *job) {
	w := j.allocs[0]
	j.allocs = slices.Delete(j.allocs, 0, 1)
	if old := j.entries[w.id]; old != nil {
		w.err = existsError(old)
		close(w.done)
		return
	}
	n := int64(roundUp(w.size))
	r.table.commit(j, n)
	r.promised += n
	r.claims = append(r.claims, claim{alloc: w})
}

// admitPin pins the whole set and claims ranges for what has to be restored.
func (r *room) admitPin(w *pinWait) {
	close(w.admitted)
	w.pinned = make([]*entry, len(w.ids))
	var spilled []*entry
	for i, id := range w.ids {
		e := r.table.find(id)
		w.pinned[i] = e
		if e.state == Spilled {
			spilled = append(spilled, e)
		} else {
			r.table.pin(e)
		}
	}
	for _, e := range spilled { // these get the memory that the others leave
		if e.state == Spilled {
			r.beginRestore(e, w.overflows)
		}
		r.table.pin(e)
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
func (r *room) beginRestore(e *entry, mayOverflow bool) {
	e.state = Restoring
	if mayOverflow && e.pages() > r.table.left(e.job) && e.takeMapped() {
		e.hold()
		r.restores = append(r.restores, e)
		return
	}
	r.promised += e.pages()
	r.claims = append(r.claims, claim{restore: e})
}

// grant gives a claim its range. It reports false if none is free yet, and the claim has to stay
// queued.
func (r *room) grant(c claim) bool {
	n := uint64(c.pages())
	j := c.job()
	if c.alloc != nil && j.entries[c.alloc.id] != nil { // made by TryAlloc meanwhile
		r.promised -= int64(n)
		r.table.commit(j, -int64(n))
		c.alloc.err = existsError(j.entries[c.alloc.id])
		close(c.alloc.done)
		return true
	}
	ext, ok := r.mem.takeWarm(j, n)
	cold := !ok
	if cold && r.mem.used+int64(n) <= r.table.ceiling() {
		ext, ok = r.mem.takeCold(j, n)
	}
	if !ok {
		return false
	}
	r.promised -= int64(n)
	if c.restore != nil {
		c.restore.ext = ext
		c.restore.hold()
		r.restores = append(r.restores, c.restore)
		return true
	}
	w := c.alloc
	w.got = r.table.addWriting(j, w.id, w.size, ext, cold)
	close(w.done)
	return true
}

// queue notes that a call of j is going to wait.
func (r *room) queue(j *job) {
	if len(j.allocs)+len(j.pins) == 0 && !slices.Contains(r.waiting, j) {
		r.waiting = append(r.waiting, j)
	}
}

// mayWait reports whether a job may queue one more call. its is the number of that job's waiting
// calls, and all the number for all jobs.
func (r *room) mayWait(its, all int) bool {
	left := r.cfg.MaxWaiting - all
	return left > 0 && its < shareOfFree*left
}

// waits counts the calls that wait to be admitted.
func (r *room) waits() (allocs, pins int) {
	for _, j := range r.waiting {
		allocs += len(j.allocs)
		pins += len(j.pins)
	}
	return allocs, pins
}

// shortage is how much memory has to be given back for the claims, beyond what
// is being punched.
func (r *room) shortage() int64 {
	if len(r.claims) == 0 {
		return 0
	}
	return r.mem.used + r.promised - r.table.ceiling() - r.mem.punching
}

// evict evicts one object that needs no spilling, and reports whether there was one.
func (r *room) evict() bool {
	if !r.table.dropClean() {
		return false
	}
	r.advance()
	return true
}

// letGo undoes entry.hold, and removes the entry if it was deleted and this was its last use.
func (r *room) letGo(e *entry) {
	e.busy--
	e.job.busy--
	r.table.reap(e)
	r.advance()
}

// unpin drops one pin. After the last, the object becomes evictable, or is removed if it was
// deleted. A restore that has no range yet is cancelled.
func (r *room) unpin(e *entry) {
	e.pins--
	if e.pins > 0 {
		return
	}
	r.table.pinned -= e.pages()
	r.table.recount(e)
	if e.state == Restoring && e.ext.Size == 0 {
		r.dropClaim(e)
	}
	if e.deleted {
		r.table.reap(e)
		return
	}
	r.table.markUsed(e)
}

// failAllocs fails the waiting Allocs that match, admitted or not.
func (r *room) failAllocs(err error, match func(*allocWait) bool) {
	for _, j := range r.waiting {
		j.allocs = slices.DeleteFunc(j.allocs, func(w *allocWait) bool {
			if !match(w) {
				return false
			}
			w.err = err
			close(w.done)
			return true
		})
	}
	r.removeClaims(func(c claim) bool {
		if c.alloc == nil || !match(c.alloc) {
			return false
		}
		n := int64(roundUp(c.alloc.size))
		r.promised -= n
		r.table.commit(c.alloc.job, -n)
		c.alloc.err = err
		close(c.alloc.done)
		return true
	})
}

// failPin ends a waiting Pin, admitted or not, and gives back what it pinned.
func (r *room) failPin(w *pinWait, err error) {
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
		r.unpin(e)
	}
	w.pinned = nil
}

// failPins fails the Pins that wait to be admitted and want a matching object.
func (r *room) failPins(err error, match func(raygo.ObjectID) bool) {
	var hit []*pinWait
	for _, j := range r.waiting {
		for _, w := range j.pins {
			if slices.ContainsFunc(w.ids, match) {
				hit = append(hit, w)
			}
		}
	}
	for _, w := range hit {
		r.failPin(w, err)
	}
}

// dropClaim cancels a restore that nobody waits for any more. Its committed bytes were released
// with its last pin.
func (r *room) dropClaim(e *entry) {
	r.removeClaims(func(c claim) bool { return c.restore == e })
	r.promised -= e.pages()
	e.state = Spilled
	r.table.recountDisk(e)
}

func (r *room) removeClaims(gone func(claim) bool) {
	var rest []claim
	for _, c := range r.claims {
		if !gone(c) {
			rest = append(rest, c)
		}
	}
	r.claims = rest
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
