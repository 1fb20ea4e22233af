package objects

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
)

// A forked child inherits its parent's mappings of objects, but has no connection by which to hold pins, and may
// outlive its parent and its job. So it inherits locks on those ranges of the arena's file, which the kernel ends
// when it exits or calls exec. A locked range is neither used again nor punched.

const (
	// lockPoll is how often the store looks whether locks have ended.
	lockPoll = 100 * time.Millisecond
	// lockProbes is how many ranges one look may find still locked. It bounds the time for which mu is held.
	lockProbes = 64
)

// lockIn returns some lock that overlaps a range. The offsets of the overflow count as those of the arena's file.
func (j *job) lockIn(e Extent) (lock Extent, found bool) {
	offset, size, found := platform.LockIn(j.arena, int64(e.Offset), int64(e.Size))
	return Extent{uint64(offset), uint64(size)}, found
}

// keepsForChild takes over the last pin of an object if its range is locked, and reports whether it has. Processes
// copy small objects, and map only large ones. mu is held.
func (s *Store) keepsForChild(e *entry) bool {
	if e.pins > 1 || e.state != InMemory || e.size <= model.InlineLimit {
		return false
	}
	if _, locked := e.job.lockIn(e.extent()); !locked {
		return false
	}
	if s.inherited == nil {
		s.inherited = map[*entry]struct{}{}
		time.AfterFunc(lockPoll, s.unpinInherited)
	}
	s.inherited[e] = struct{}{}
	return true
}

// unpinInherited ends the pins of keepsForChild whose locks have ended, and runs again while any are left.
func (s *Store) unpinInherited() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done {
		return
	}
	probes := 0
	for e := range s.inherited {
		if e.job.closed {
			delete(s.inherited, e)
		} else if _, locked := e.job.lockIn(e.extent()); !locked {
			delete(s.inherited, e)
			s.allocator.unpin(e)
		} else {
			probes++
		}
		if probes == lockProbes {
			break
		}
	}
	s.allocator.advance()
	if len(s.inherited) == 0 {
		s.inherited = nil
		return
	}
	time.AfterFunc(lockPoll, s.unpinInherited)
}

// punchUnlocked gives back the memory of a range of the arena, except for what is locked. That goes with the file,
// when its last mapping ends.
func (j *job) punchUnlocked(all Extent) error {
	for todo := []Extent{all}; len(todo) > 0; todo = todo[1:] {
		e := todo[0]
		lock, found := j.lockIn(e)
		if !found {
			if err := punch(j.arena, e); err != nil {
				return err
			}
			continue
		}
		if lock.Offset > e.Offset {
			todo = append(todo, Extent{e.Offset, lock.Offset - e.Offset})
		}
		if from, to := lock.Offset+lock.Size, e.Offset+e.Size; from < to {
			todo = append(todo, Extent{from, to - from})
		}
	}
	return nil
}

// closeOverflow closes the job's overflow, if it has one. It must be called before the arena is closed.
func (j *job) closeOverflow() error {
	o := j.overflow
	if o == nil {
		return nil
	}
	if _, locked := j.lockIn(Extent{o.base, o.base}); locked {
		return o.file.Close()
	}
	return o.close()
}
