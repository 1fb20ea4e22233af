package objects

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/model"
)

const (
	// overflowAfter is how long a call waits for memory before it turns to the disk. Most waits end sooner,
	// when a running task lets go of its arguments.
	overflowAfter = time.Second
	// overflowFor is how long the job's next calls then do not wait, or each of them would.
	overflowFor = 10 * time.Second
)

// errOverflow ends the wait of an Alloc that is to go to the disk.
var errOverflow = errors.New("no memory can be freed")

// overflow is a job's file on the spill disk, for objects that are in use and find no memory. Processes
// map it like the arena, so the kernel decides what of it is in memory. Its offsets follow the arena's.
type overflow struct {
	file *os.File
	// base is the offset of the file's first byte.
	base uint64

	// Store.mu guards the rest.
	free freeSet
	// off says that the job has a process that cannot map the file, so it takes no more objects.
	off bool
	// eagerUntil is the end of overflowFor.
	eagerUntil time.Time
}

// unmapped is a range of an overflow whose disk space is yet to be freed. It holds its job.
type unmapped struct {
	job *job
	ext Extent
}

// newOverflow returns nil if a job can have no overflow. Such a job still runs within the memory.
func (s *Store) newOverflow(id model.JobID) *overflow {
	if !s.cfg.Overflow || s.SpillPath() == "" {
		return nil
	}
	f, err := os.CreateTemp(s.SpillPath(), id.String()+"-overflow-")
	if err != nil {
		s.cfg.Logger.Warn("this job's objects cannot be mapped from disk", "job", id, "err", err)
		return nil
	}
	_ = os.Remove(f.Name()) // or it goes with the directory
	o := &overflow{file: f, base: s.cfg.ArenaSize, free: newFreeSet()}
	o.free.add(Extent{o.base, s.cfg.ArenaSize})
	return o
}

// usable reports whether the overflow takes objects. o may be nil. mu is held.
func (o *overflow) usable() bool { return o != nil && !o.off }

func (o *overflow) inFile(ext Extent) Extent { return Extent{ext.Offset - o.base, ext.Size} }

// close frees the disk space, even if a process still maps it. o may be nil.
func (o *overflow) close() error {
	if o == nil {
		return nil
	}
	if info, err := o.file.Stat(); err == nil && info.Size() > 0 {
		_ = punch(o.file, Extent{0, uint64(info.Size())}) // or it goes with the last mapping
	}
	return o.file.Close()
}

// reserve takes the disk space for a range, so that writing it does not fail half way.
func (o *overflow) reserve(ext Extent, diskHigh float64) error {
	var disk unix.Statfs_t
	if err := unix.Fstatfs(int(o.file.Fd()), &disk); err != nil {
		return fmt.Errorf("%w: find its size: %w", ErrOutOfDisk, err)
	}
	used := float64(disk.Blocks-disk.Bfree) * float64(disk.Bsize)
	total := used + float64(disk.Bavail)*float64(disk.Bsize)
	if total > 0 && used+float64(ext.Size) > diskHigh*total {
		return fmt.Errorf("%w: %d bytes do not fit in memory, and would fill over %.4g %% of it",
			ErrOutOfDisk, ext.Size, 100*diskHigh)
	}
	if err := allocate(o.file, o.inFile(ext)); err != nil {
		return fmt.Errorf("%w: %d bytes fit neither in memory nor on disk: %w", ErrOutOfDisk, ext.Size, err)
	}
	return nil
}

// Overflow returns the file that has a job's extents from the arena's size on, or nil. It stays the Store's.
func (s *Store) Overflow(id model.JobID) *os.File {
	if j, err := s.findJob(id); err == nil && j.overflow != nil {
		return j.overflow.file
	}
	return nil
}

// Overflows reports whether a job may use more objects at once than the memory holds.
func (s *Store) Overflows(id model.JobID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	j := s.table.jobs[id]
	return j != nil && j.overflow.usable()
}

// StopOverflow keeps a job's further objects out of its overflow.
func (s *Store) StopOverflow(id model.JobID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.table.jobs[id]; j != nil && j.overflow != nil {
		j.overflow.off = true
	}
}

// overflowTimer fires when a job's call for so many bytes should stop waiting to be admitted. It is nil
// if the call has to wait. mu is held.
func (s *Store) overflowTimer(j *job, size int64) <-chan time.Time {
	switch {
	case !j.overflow.usable():
		return nil
	case size > s.cfg.Limit || time.Now().Before(j.overflow.eagerUntil):
		return time.After(0)
	}
	return time.After(min(overflowAfter, s.cfg.PutWait/2))
}

// turnTo notes that a call has stopped waiting for memory. mu is held.
func (o *overflow) turnTo() {
	if now := time.Now(); now.After(o.eagerUntil) {
		o.eagerUntil = now.Add(overflowFor)
	}
}

// allocMapped makes an object in its job's overflow.
func (s *Store) allocMapped(id model.ObjectID, size uint64) (*entry, error) {
	e, err := s.addMapped(id, size)
	if err != nil {
		return nil, err
	}
	defer s.release(e)
	s.cfg.makeRoom(size, nil)
	if err := e.job.overflow.reserve(e.ext, s.cfg.DiskHigh); err != nil {
		s.Abort(id)
		return nil, err
	}
	return e, nil
}

// addMapped makes and holds the entry for allocMapped.
func (s *Store) addMapped(id model.ObjectID, size uint64) (*entry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j := s.table.jobs[id.Job()]
	switch {
	case j == nil || j.overflow == nil:
		return nil, ErrNoJob
	case j.entries[id] != nil:
		return nil, existsError(j.entries[id])
	}
	e := &entry{id: id, job: j, size: size}
	if size > s.cfg.ArenaSize || !e.takeMapped() {
		return nil, fmt.Errorf("%w: a job may map %d bytes from it", ErrOutOfDisk, s.cfg.ArenaSize)
	}
	s.table.add(e)
	e.hold()
	return e, nil
}

// takeMapped gives a range of the overflow to an entry that has no range and no pin. mu is held.
func (e *entry) takeMapped() bool {
	e.ext, e.mapped = e.job.overflow.free.take(roundUp(e.size))
	return e.mapped
}

// freeMapped gives back the disk space of ranges, and then lets other objects have them.
func (s *Store) freeMapped(ranges []unmapped) {
	for _, u := range ranges {
		o := u.job.overflow
		_ = punch(o.file, o.inFile(u.ext)) // a file system without holes keeps the space for the next object
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, u := range ranges {
		u.job.overflow.free.add(u.ext)
		u.job.busy--
	}
	s.allocator.advance()
}
