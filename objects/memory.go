package objects

import "slices"

// memory hands out ranges of the jobs' arenas and counts what they cost, in bytes of whole pages.
// It does no I/O. Callers hold the store's mutex.
type memory struct {
	// used counts the touched pages: those of objects, the retained ones, and those being punched.
	// It is at most table.ceiling.
	used     int64
	retained int64  // free ranges whose pages have been touched
	punching int64  // part of used that is being given back now
	punched  int64  // given back so far
	closing  []*job // closed jobs whose arenas still cost memory
	// unmapped has the freed ranges of overflows, for an I/O worker.
	unmapped []unmapped
}

// take finds n bytes for an object. It prefers the job's retained memory, whose pages have been touched already.
// Otherwise the arena grows, if n bytes more fit into room, and the growth is not nil.
func (m *memory) take(j *job, n uint64, room int64) (ext Extent, g *growth, ok bool) {
	ext, ok = j.ranges.takeWarm(n)
	if !ok {
		if int64(n) > room {
			return Extent{}, nil, false
		}
		cold, ok := j.ranges.grow(n, uint64(room))
		if !ok {
			return Extent{}, nil, false
		}
		m.used += int64(cold.Size)
		m.retained += int64(cold.Size)
		g = &growth{Extent: cold, punches: j.punches.Load()}
		ext, _ = j.ranges.takeWarm(n)
	}
	m.retained -= int64(n)
	j.idle = min(j.idle, j.ranges.warm.total)
	return ext, g, true
}

// free makes an object's range retained memory, or has its disk space freed.
func (m *memory) free(e *entry) {
	if e.mapped {
		e.job.busy++
		m.unmapped = append(m.unmapped, unmapped{e.job, e.ext})
	} else {
		e.job.ranges.free(e.ext)
		m.retained += int64(e.ext.Size)
	}
	e.ext, e.growth = Extent{}, nil
}

// takeToPunch takes up to n bytes of the job's retained memory, for the caller to return to the system by
// punching a hole. The caller then calls endPunch.
func (m *memory) takeToPunch(j *job, n uint64) (Extent, bool) {
	ext, ok := j.ranges.takeWarmUpTo(n)
	if ok {
		m.retained -= int64(ext.Size)
		m.punching += int64(ext.Size)
		j.idle = min(j.idle, j.ranges.warm.total)
		j.busy++
	}
	return ext, ok
}

// endPunch records how the punch of a range from takeToPunch went.
func (m *memory) endPunch(j *job, ext Extent, ok bool) {
	j.busy--
	m.punching -= int64(ext.Size)
	if !ok || j.closed { // the range is freed with the arena
		return
	}
	j.ranges.freePunched(ext)
	m.used -= int64(ext.Size)
	m.punched += int64(ext.Size)
}

// closeJob queues the arena of a closed job to be freed by an I/O worker.
func (m *memory) closeJob(j *job) {
	m.retained -= int64(j.ranges.warm.total)
	m.punching += int64(j.ranges.used())
	m.closing = append(m.closing, j)
}

// takeClosed takes a closed job whose arena is no longer in use. It returns nil if there is none.
func (m *memory) takeClosed() *job {
	for i, j := range m.closing {
		if j.busy == 0 {
			m.closing = slices.Delete(m.closing, i, i+1)
			return j
		}
	}
	return nil
}

// jobFreed records that the arena of a closed job, which used size bytes, is gone.
func (m *memory) jobFreed(size uint64) {
	m.used -= int64(size)
	m.punching -= int64(size)
	m.punched += int64(size)
}
