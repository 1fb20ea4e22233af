package objects

import (
	"fmt"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/shmem"
)

// growth is the cold range by which an arena has grown for one object. It may reach beyond the object, to the end of a
// huge page. That rest is retained memory from the start, so the limit covers it.
type growth struct {
	Extent
	// punches is job.punches at the time of the growth. While that stays the same, the rest is still counted.
	punches uint64

	once sync.Once
	// isHuge says that the range has got huge pages. It is set by once.
	isHuge bool
}

// hasHugePage reports whether the range contains a whole huge page. g may be nil.
func (g *growth) hasHugePage() bool {
	return g != nil && roundUpToHuge(g.Offset)+shmem.HugePage <= g.end()
}

func roundUpToHuge(n uint64) uint64 {
	return (n + shmem.HugePage - 1) / shmem.HugePage * shmem.HugePage
}

// makePages gives the new part of an object's range huge pages, once. It reports false if small pages are still to be
// allocated there. The entry is held, and mu is not.
func (e *entry) makePages() bool {
	g, j := e.growth, e.job
	if !g.hasHugePage() {
		return g == nil
	}
	g.once.Do(func() {
		own := g.end()
		if g.end() > e.ext.end() { // This page comes first, since the next object may be written to it soon.
			own -= shmem.HugePage
			j.punching.RLock()
			g.isHuge = j.punches.Load() == g.punches && shmem.MakeHuge(j.arena, own, shmem.HugePage) == nil
			j.punching.RUnlock()
		}
		if own >= roundUpToHuge(g.Offset)+shmem.HugePage {
			g.isHuge = shmem.MakeHuge(j.arena, g.Offset, own-g.Offset) == nil
		}
	})
	return g.isHuge
}

// NeedsPages reports whether Prepare has work to do for an unwritten object.
func (s *Store) NeedsPages(id model.ObjectID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.table.find(id)
	return e != nil && e.growth.hasHugePage()
}

// Prepare gives an object huge pages where it can, before another process writes it. That takes about as long as
// the write. With all, it allocates the other pages too: a cgroup is charged for the pages that it touches first, and
// the store's memory must not count against a writer's limit.
func (s *Store) Prepare(id model.ObjectID, all bool) error {
	e, err := s.holdUnsealed(id, 0, 0)
	if err != nil {
		return fmt.Errorf("object %s: %w", id, err)
	}
	defer s.release(e)
	e.makePages()
	if !all || e.mapped { // The kernel takes the pages of a file on disk back when it must.
		return nil
	}
	return allocate(e.job.arena, e.ext)
}

// punchTries bounds the attempts to free one range.
const punchTries = 10

// punchArena gives the memory of a range of the arena back. To free a part of a huge page, the kernel must split it.
// While somebody copies from another part it cannot, and then only clears the range, without an error.
func (j *job) punchArena(ext Extent) error {
	j.punching.Lock()
	j.punches.Add(1)
	j.punching.Unlock()
	for try := 1; ; try++ {
		err := punch(j.arena, ext)
		if err != nil || try == punchTries || !shmem.HasPages(j.arena, ext.Offset, ext.Size) {
			return err
		}
		time.Sleep(time.Millisecond)
	}
}
