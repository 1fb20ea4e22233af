package history

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/eviction"
)

// Fixed limits of an archive.
const (
	MaxJobs     = 1_000
	maxSegment  = 8 << 20
	leastOnDisk = 4 << 10   // bytes that even the smallest file takes
	fullBatch   = 128 << 10 // bytes after which a batch is written
)

// ErrFull means that the limit given to OpenFiles is too small to be usable.
var ErrFull = errors.New("the history's size limit is too small")

// Files is an Archive in a directory of its own.
type Files struct {
	dir   string
	limit int64
	cut   []model.JobID // see Cut

	mu      sync.Mutex // guards all below
	jobs    map[model.JobID]*kept
	emptied map[model.JobID]*kept // running jobs whose segments were all removed
	order   []*segment            // the oldest first
	size    int64                 // on disk
	next    uint64                // number of the next segment
	spare   []byte                // room for the next batch
	backlog backlog
}

// kept is what the archive holds in memory about a job.
type kept struct {
	id       model.JobID
	row      ipc.JobRow
	told     int // attempts that were added or lost so far
	segments []*segment
	running  bool // more is to come
}

type segment struct {
	job    *kept
	number uint64
	size   int64
}

// state is the content of a kindState record.
type state struct {
	Row    ipc.JobRow `cbor:"1,keyasint"`
	Before int        `cbor:"2,keyasint"` // the job's attempts before this record
	Counts []Count    `cbor:"3,keyasint,omitempty"`
}

// onDisk returns the bytes that a segment counts against the archive's limit.
func (s *segment) onDisk() int64 { return max(s.size, leastOnDisk) }

func (a *Files) path(s *segment) string {
	return filepath.Join(a.dir, fmt.Sprintf("%016x-%s", s.number, s.job.id))
}

// OpenFiles opens the archive in dir, limited to limit bytes. It cuts off damaged ends and sets aside
// segments with no readable state: see Cut. The archive of a later release is refused and left as it is.
func OpenFiles(dir string, limit int64) (*Files, error) {
	if limit < 2*leastOnDisk {
		return nil, fmt.Errorf("%w: %d", ErrFull, limit)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("open the history: %w", err)
	}
	if err := checkVersion(dir); err != nil {
		return nil, fmt.Errorf("open the history: %w", err)
	}
	names, err := os.ReadDir(dir) // sorted, so by number
	if err != nil {
		return nil, fmt.Errorf("open the history: %w", err)
	}
	a := &Files{dir: dir, limit: limit, jobs: map[model.JobID]*kept{}, emptied: map[model.JobID]*kept{}}
	for _, name := range names {
		var number uint64
		var text string
		if n, _ := fmt.Sscanf(name.Name(), "%16x-%s", &number, &text); n != 2 {
			continue // not ours
		}
		id, err := model.ParseJobID(text)
		if err != nil {
			continue
		}
		a.next = max(a.next, number+1)
		if err := a.enter(id, number); err != nil {
			return nil, err
		}
	}
	return a, a.makeRoom(nil)
}

// enter loads an existing segment.
func (a *Files) enter(id model.JobID, number uint64) error {
	k := a.jobs[id]
	if k == nil {
		k = &kept{id: id}
	}
	s := &segment{job: k, number: number}
	f, err := os.OpenFile(a.path(s), os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("open the history: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("open the history: %w", err)
	}
	st, size, err := lastState(f, info.Size())
	if err != nil {
		return fmt.Errorf("open the history: %w", err)
	}
	if (size == 0 || size < info.Size()) && !slices.Contains(a.cut, id) {
		a.cut = append(a.cut, id)
	}
	if size == 0 {
		drop := disk.SetAside
		if info.Size() == 0 {
			drop = os.Remove
		}
		if err := drop(a.path(s)); err != nil {
			return fmt.Errorf("open the history: %w", err)
		}
		return nil
	}
	k.row, k.told, s.size = st.Row, max(k.told, st.Before), size
	a.jobs[id] = k
	a.add(s)
	return nil
}

func (a *Files) add(s *segment) {
	s.job.segments = append(s.job.segments, s)
	a.order = append(a.order, s)
	a.size += s.onDisk()
}

// lastState returns the job's state from a segment, and cuts off a damaged end. A size of 0 means
// that nothing usable is left.
func lastState(f *os.File, size int64) (st state, _ int64, err error) {
	last := func(kind byte, body []byte) bool { return kind == kindState && ipc.Unmarshal(body, &st) == nil }
	kind, body, err := lastRecord(f, size)
	if err == nil && last(kind, body) {
		return st, size, nil
	}
	whole := err == nil
	at, found := int64(0), false
	for at < size {
		kind, body, next, err := readRecord(f, at, size)
		if err != nil {
			break
		}
		found = last(kind, body) || found
		at = next
		if found && whole { // the file ends in an intact batch, so its first state will do
			return st, size, nil
		}
	}
	if !found {
		return st, 0, nil
	}
	_ = disk.CopyAside(f.Name()) // A full disk must not keep the peer from starting.
	return st, at, f.Truncate(at)
}

// Job implements Archive.
func (a *Files) Job(row *ipc.JobRow, counts ...Count) error {
	id, err := model.ParseJobID(row.JobID)
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	k := a.toWrite(id)
	if k == nil {
		k = &kept{id: id}
		a.jobs[id] = k
	}
	k.row, k.running = *row, row.Ended.IsZero()
	return a.write(k, k.state(nil, counts))
}

// toWrite returns a job that is about to be written to, or nil if it is unknown. It brings back one whose segments were
// all removed. mu is held.
func (a *Files) toWrite(id model.JobID) *kept {
	if k := a.emptied[id]; k != nil {
		delete(a.emptied, id)
		a.jobs[id] = k
	}
	return a.jobs[id]
}

// state appends the record of the job's present state to b.
func (k *kept) state(b []byte, counts []Count) []byte {
	return appendCBOR(b, kindState, &state{Row: k.row, Before: k.told, Counts: counts})
}

// Add implements Archive.
func (a *Files) Add(job model.JobID, ended []ArchivedAttempt, lost int) (err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	k := a.toWrite(job)
	if k == nil {
		return fmt.Errorf("write the history of job %s: the archive does not know the job", job)
	}
	for len(ended) > 0 || lost > 0 {
		w := newWriter(begin(a.spare[:0], kindBatch))
		w.uint(uint64(lost))
		n := 0
		for n < len(ended) && len(w.b) < fullBatch {
			w.attempt(&ended[n])
			n++
		}
		a.spare = end(w.b, 0)
		err = a.write(k, w.withMembers(a.spare))
		k.told += n + lost // even on an error, so that Read counts them as missing until they are written
		ended, lost = ended[n:], 0
	}
	return err
}

// writeRecord appends a record to the last segment of its job, or to a new one. mu is held.
func (a *Files) writeRecord(w *waitingRecord) error {
	k := w.job
	record := w.record
	var s *segment
	if n := len(k.segments); n > 0 && k.segments[n-1].size < min(maxSegment, a.limit/4) {
		s = k.segments[n-1]
	} else {
		s = &segment{job: k, number: a.next}
		a.next++
		if record[recordHead] != kindState {
			record = append(appendCBOR(nil, kindState, &w.before), record...)
		}
	}
	f, err := os.OpenFile(a.path(s), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("write the history of job %s: %w", k.id, err)
	}
	_, err = f.WriteAt(record, s.size)
	if err != nil {
		_ = f.Truncate(s.size) // else it is cut off at the next start
	}
	if err = errors.Join(err, f.Close()); err != nil {
		if s.size == 0 {
			_ = os.Remove(a.path(s)) // or the next start does
		}
		return fmt.Errorf("write the history of job %s: %w", k.id, err)
	}
	if s.size == 0 {
		a.add(s)
	}
	a.size -= s.onDisk()
	s.size += int64(len(record))
	a.size += s.onDisk()
	return nil
}

// makeRoom removes segments until the archive is within its limits. It never removes the segment but, which
// may be nil, or a later one. mu is held, except in OpenFiles.
func (a *Files) makeRoom(but *segment) error {
	for a.size > a.limit || len(a.jobs) > MaxJobs {
		i := a.firstToGo(but)
		if i < 0 {
			return nil
		}
		s := a.order[i]
		if err := os.Remove(a.path(s)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove the oldest history: %w", err)
		}
		a.order = slices.Delete(a.order, i, i+1)
		a.size -= s.onDisk()
		k := s.job
		k.segments = slices.DeleteFunc(k.segments, func(o *segment) bool { return o == s })
		if len(k.segments) == 0 && (but == nil || but.job != k) {
			delete(a.jobs, k.id)
			if k.running && len(a.emptied) < MaxJobs {
				a.emptied[k.id] = k
			}
		}
	}
	return nil
}

// firstToGo returns the index of the next segment to remove, or -1. mu is held.
func (a *Files) firstToGo(but *segment) int {
	limit := a.limit
	if a.size <= limit { // Only the number of jobs is too high, so a large one is not in the way.
		limit = math.MaxInt64
	}
	others := func(yield func(model.JobID, int64) bool) {
		for _, s := range a.order {
			if s != but && !yield(s.job.id, s.onDisk()) {
				return
			}
		}
	}
	job := eviction.Choose(others, limit, func(id model.JobID) bool { return a.jobs[id] != nil && a.jobs[id].running })
	return slices.IndexFunc(a.order, func(s *segment) bool { return s != but && s.job.id == job })
}

// Jobs implements Archive.
func (a *Files) Jobs() []ipc.JobRow {
	a.mu.Lock()
	defer a.mu.Unlock()
	rows := make([]ipc.JobRow, 0, len(a.jobs))
	for _, s := range a.order {
		if s.job.segments[0] == s {
			rows = append(rows, s.job.row)
		}
	}
	return rows
}

// Cut lists the jobs of which OpenFiles has found a damaged segment.
func (a *Files) Cut() []model.JobID { return a.cut }

// Size is how many bytes the archive takes on disk.
func (a *Files) Size() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.size
}

// Read implements Archive.
func (a *Files) Read(job model.JobID, f func(*ArchivedAttempt)) (missing int, err error) {
	r := reading{job: job, f: f}
	told, err := a.eachRecord(job, r.record)
	if err == nil {
		r.upTo(told)
	}
	return r.missing, err
}

// eachRecord calls f with the records of a job, and returns how many attempts the archive was told of. It leaves a
// segment at the first damage, or when f returns false.
func (a *Files) eachRecord(job model.JobID, f func(kind byte, body []byte) bool) (told int, err error) {
	a.mu.Lock()
	k := a.jobs[job]
	var segments []segment
	if k != nil {
		told = k.told
		for _, s := range k.segments {
			segments = append(segments, *s)
		}
	}
	a.mu.Unlock()
	if k == nil {
		return 0, fmt.Errorf("there is no history of job %s: %w", job, fs.ErrNotExist)
	}
	for i := range segments {
		if err := readSegment(a.path(&segments[i]), segments[i].size, f); err != nil {
			return 0, fmt.Errorf("read the history of job %s: %w", job, err)
		}
	}
	return told, nil
}

func readSegment(path string, size int64, each func(kind byte, body []byte) bool) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) { // it was removed meanwhile to make room
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	for at := int64(0); at < size; {
		kind, body, next, err := readRecord(f, at, size)
		if err != nil || !each(kind, body) {
			break
		}
		at = next
	}
	return nil
}

// reading counts what is read of a job, and what is missing.
type reading struct {
	job     model.JobID
	f       func(*ArchivedAttempt)
	seen    int // attempts, with those that are missing
	missing int
	members []member // of the classes of the next batch
}

// upTo records that n attempts came before this point. Those not read count as missing.
func (r *reading) upTo(n int) {
	if n > r.seen {
		r.missing += n - r.seen
		r.seen = n
	}
}

// record takes the next record, and reports whether it is intact. After one that is not, the next state
// record tells how many attempts were lost.
func (r *reading) record(kind byte, body []byte) bool {
	members := r.members
	r.members = nil
	switch kind {
	case kindState:
		var st state
		if ipc.Unmarshal(body, &st) == nil {
			r.upTo(st.Before)
		}
	case kindMembers:
		return ipc.Unmarshal(body, &r.members) == nil
	case kindBatch:
		return r.batch(body, members) == nil
	}
	return true
}

// batch reads a record of attempts, which begins with the number of those that were lost before it.
func (r *reading) batch(body []byte, members []member) error {
	lost := reader{b: body}
	n := lost.uint()
	if lost.bad || n > 1<<40 {
		return errBatch
	}
	r.upTo(r.seen + int(n))
	return readBatch(r.job, lost.b, members, func(a *ArchivedAttempt) { r.seen++; r.f(a) })
}
