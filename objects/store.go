package objects

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/raygo/raygo/internal/model"
)

// Store holds the bytes of large objects. All methods are safe for concurrent use, and those
// without a context wait for nothing but the mutex. Calls that wait for room or for bytes from disk
// need Run to be running.
type Store struct {
	*shared

	// The parts. Each uses only parts that are listed before it.
	mem       *memory     // counts the pages in use, and gives free ones back
	files     *spillFiles // the files that spilled objects are in
	table     *table      // the jobs and their objects
	allocator *allocator  // queues the calls that wait for memory
	hasher    *hasher     // computes the hashes of objects
	spiller   *spiller    // writes objects to disk, and reads them back

	drafts atomic.Uint32 // how many IDs Draft has handed out

	// stalled counts the calls of each job that wait for the disk. mu guards it.
	stalled map[model.JobID]int
	// inherited has the objects on which the store holds a pin for forked children. It is nil unless a timer
	// watches them. mu guards it.
	inherited map[*entry]struct{}
}

// shared is what the parts of a Store have in common: settings, the disk and one lock.
type shared struct {
	cfg  Config
	disk storage // nil: spilling is off
	// moves counts allocations, pins, reads and writes. The store is quiet while it stays the same.
	moves atomic.Uint64

	// mu guards done, the state of every part, and all jobs, entries and spill files. No object is
	// read, written or hashed while it is held.
	mu   sync.Mutex
	work sync.Cond // wakes the I/O workers
	done bool      // Run has ended or is about to
}

// Usage holds a Store's statistics. Bytes in memory are rounded up to whole pages; bytes on disk
// are exact.
type Usage struct {
	Limit    int64 // bytes of memory it may use
	Used     int64 // bytes of memory in use, Retained included
	Retained int64 // bytes of free memory kept for the next objects
	Pinned   int64 // bytes of pinned objects
	Writing  int64 // bytes of objects being written
	Spilled  int64 // bytes of objects that are on disk only
	Mapped   int64 // the part of Spilled that is in overflows
	Objects  int   // objects, wherever they are
	Waiting  int   // calls that wait for room

	Most      model.JobID // the job with the most bytes that cannot be evicted now
	MostBytes int64

	SpilledEver   int64 // bytes written to disk
	Restored      int64 // bytes read back
	SpillErrors   int64 // failed writes
	RestoreErrors int64 // failed reads and bytes that differed from their checksum
	SpillFiles    int   // spill files there are
	FilesRemoved  int64 // spill files removed
	Hashed        int64 // objects hashed
	Punched       int64 // bytes of memory given back
}

// Open makes a Store. It also removes the spill files that dead processes left in SpillDir.
func Open(cfg Config) (*Store, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("open object store: %w", err)
	}
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("open object store: %w", err)
	}
	s := &Store{shared: &shared{cfg: cfg, disk: cfg.storage}}
	s.work.L = &s.mu
	if s.disk == nil && cfg.SpillDir != "" {
		d, err := openSpillDir(cfg.SpillDir)
		if err != nil {
			return nil, fmt.Errorf("open object store: %w", err)
		}
		s.disk = d
	}
	s.mem = &memory{}
	s.files = &spillFiles{shared: s.shared}
	s.table = &table{shared: s.shared, mem: s.mem, files: s.files, jobs: map[model.JobID]*job{}}
	s.allocator = &allocator{shared: s.shared, mem: s.mem, files: s.files, table: s.table}
	s.hasher = &hasher{shared: s.shared, table: s.table, allocator: s.allocator, wake: make(chan struct{}, 1)}
	s.spiller = &spiller{shared: s.shared, mem: s.mem, files: s.files, table: s.table, allocator: s.allocator}
	return s, nil
}

// Limit is how many bytes of memory the store may use.
func (s *Store) Limit() int64 { return s.cfg.Limit }

// SpillPath is the directory that this store's files are in, "" without one.
func (s *Store) SpillPath() string {
	if d, ok := s.disk.(*spillDir); ok {
		return d.path
	}
	return ""
}

// OpenJob makes the job's arena, or finds it. The file stays the Store's: the
// caller may pass it on and must not close it.
func (s *Store) OpenJob(id model.JobID) (arena *os.File, size uint64, err error) {
	if j, err := s.findJob(id); err == nil {
		return j.arena, s.cfg.ArenaSize, nil
	}
	f, err := newArena(id.String(), s.cfg.ArenaSize)
	if err != nil {
		return nil, 0, fmt.Errorf("open job %s: %w", id, err)
	}
	over := s.newOverflow(id)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done {
		_ = errors.Join(f.Close(), over.close())
		return nil, 0, fmt.Errorf("open job %s: %w", id, ErrClosed)
	}
	if j := s.table.jobs[id]; j != nil { // another caller was faster
		_ = errors.Join(f.Close(), over.close())
		return j.arena, s.cfg.ArenaSize, nil
	}
	s.table.jobs[id] = &job{
		id: id, arena: f, overflow: over, ranges: newRanges(s.cfg.ArenaSize), entries: map[model.ObjectID]*entry{},
	}
	return f, s.cfg.ArenaSize, nil
}

func (s *Store) findJob(id model.JobID) (*job, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if j := s.table.jobs[id]; j != nil {
		return j, nil
	}
	return nil, ErrNoJob
}

// CloseJob forgets the job's objects, pinned ones too, and fails whoever waits for room for them.
// Memory and spill files are freed in the background.
func (s *Store) CloseJob(id model.JobID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j := s.table.jobs[id]
	if j == nil {
		return
	}
	delete(s.table.jobs, id)
	j.closed = true
	err := fmt.Errorf("job %s: %w", id, ErrNoJob)
	s.allocator.failAllocs(err, func(w *allocWait) bool { return w.job == j })
	for _, e := range j.entries {
		for len(e.waiters) > 0 {
			s.allocator.failPin(e.waiters[0], err)
		}
	}
	for _, e := range j.entries {
		s.table.forget(e)
	}
	s.allocator.failPins(err, func(o model.ObjectID) bool { return o.Job() == id })
	s.mem.closeJob(j)
	s.allocator.advance()
}

// Info describes an object; ok is false if the store does not have it.
func (s *Store) Info(id model.ObjectID) (info Info, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.table.find(id)
	if e == nil {
		return Info{}, false
	}
	info = Info{Size: e.size, Pins: e.pins, State: e.state, OnDisk: e.disk != nil, Edition: e.edition}
	if e.mapped && e.state == InMemory {
		info.State = Spilled
		info.OnDisk = true
	}
	if e.manifest != nil && e.name == "" {
		e.name = e.manifest.CID().String() // once: it hashes the whole manifest
	}
	info.CID = e.name
	return info, true
}

// Waits reports whether any call of a job waits for room.
func (s *Store) Waits(id model.JobID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	j := s.table.jobs[id]
	return j != nil && (len(j.allocs)+len(j.pins) > 0 ||
		slices.ContainsFunc(s.allocator.claims, func(c claim) bool { return c.job() == j }))
}

// Usage returns a snapshot of the store's statistics.
func (s *Store) Usage() Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := Usage{
		Limit: s.cfg.Limit, Used: s.mem.used, Retained: s.mem.retained, Punched: s.mem.punched,
		Pinned: s.table.pinned, Writing: s.table.writing, Hashed: s.table.hashed,
		Spilled: s.table.spilled + s.table.mapped, Mapped: s.table.mapped,
		SpilledEver: s.spiller.written, SpillErrors: s.spiller.writeErrors,
		Restored: s.spiller.restored, RestoreErrors: s.spiller.readErrors,
		SpillFiles: s.files.count, FilesRemoved: s.files.removed,
	}
	allocs, pins := s.allocator.waits()
	admitted := len(s.allocator.claims) // these were promised their bytes, and wait for a free range
	u.Waiting = allocs + pins + admitted
	for _, j := range s.table.jobs {
		if j.committed > u.MostBytes {
			u.Most, u.MostBytes = j.id, j.committed
		}
		u.Objects += len(j.entries)
	}
	return u
}
