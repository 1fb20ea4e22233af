// Package output stores the stdout and stderr of workers in a bounded set of files, with an index of which task
// wrote which lines. Both survive a restart of the peer.
//
// Tasks that take less than a millisecond go to a worker in batches, unless their function has printed recently. So
// if such a function prints only occasionally, raygo logs TASK may list its line under a call shortly before or
// after. raygo logs JOB has every line.
package output

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Bounds of what is kept of tasks' output.
const (
	maxLogFile = 4 << 20
	// maxSegments bounds the tasks whose output is indexed in memory.
	maxSegments = 100_000
	maxBursts   = 200_000
	burstTime   = 100 * time.Millisecond // after which a line begins another burst
)

// Worker is a process that writes output.
type Worker struct {
	ID       msg.WorkerID
	PID      int
	Job      model.JobID
	Identity string       // that the job belongs to
	Script   bool         // it runs the program of a submitted job
	Actor    model.TaskID // that it is; zero for none
}

// Files holds the output of a peer's workers. It is safe for concurrent use.
type Files struct {
	dir string
	// patience is hungAfter, except in tests.
	patience time.Duration
	// limit is maxBytes, except in tests.
	limit   int64
	backlog backlog
	// bytes is what the files count toward the limit, and removed how many have gone for it.
	bytes, removed atomic.Int64

	mu sync.Mutex // guards all below
	// files has the file that each worker writes to now.
	files map[msg.WorkerID]*logFile
	// order has all kept files, oldest first.
	order []*logFile
	// writing has the files that were opened last, oldest first. No others are open.
	writing []*logFile
	// cut has the jobs that have lost files, oldest first.
	cut    []model.JobID
	runs   func(model.JobID) bool // see Spare
	closed bool
	// segments says where the output of each task of this run is.
	segments map[model.TaskID][]segment
	tasks    []model.TaskID         // in order of their first segment
	whose    map[model.JobID]string // identities of the jobs that have logs from earlier runs
	// bursts counts the bursts of all files, which maxBursts bounds.
	bursts int
	// firstPart is above the part number of every file that was removed. Readers know a file by its name, so no name
	// may be used again.
	firstPart int
}

// logFile is a part of a worker's output. When it is full the next one begins.
type logFile struct {
	worker msg.WorkerID
	// script says that the worker runs the program of a submitted job.
	script bool
	// part numbers the files of one worker.
	part    int
	path    string
	job     model.JobID
	actor   model.TaskID // whose process wrote the whole file; zero for none
	f       *os.File     // nil while it is closed
	size    int64
	written time.Time // last
	// inLine says that the last line has no end yet.
	inLine bool

	pid    int
	bursts []burst      // by which the output of a job is put in order
	marks  *os.File     // says which task wrote what
	marked int          // marks written
	writes model.TaskID // the task that wrote last
	old    bool         // an earlier run of this peer wrote it
}

// segment is a stretch of a log file that one task wrote.
type segment struct {
	file     *logFile
	from, to int64
}

// burst is a run of lines that one function wrote at about one time.
type burst struct {
	from     int64
	at       time.Time
	function string
}

// Open opens the output in dir, with that of earlier runs.
func Open(dir string) (*Files, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var found []fs.FileInfo
	for _, e := range entries {
		info, err := os.Stat(filepath.Join(dir, e.Name())) // it may be a link
		if err == nil && info.Mode().IsRegular() && filepath.Ext(e.Name()) != marksSuffix {
			found = append(found, info)
		}
	}
	slices.SortStableFunc(found, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	l := &Files{
		dir: dir, files: map[msg.WorkerID]*logFile{}, segments: map[model.TaskID][]segment{},
		whose: map[model.JobID]string{}, patience: hungAfter, limit: maxBytes,
		runs: func(model.JobID) bool { return false },
	}
	for _, info := range found {
		l.enterOld(info)
		l.enterCut(info.Name())
	}
	return l, nil
}

// write is Append without the backlog. After an error it may be repeated. The mutex is held.
func (l *Files) write(w Worker, task model.TaskID, function string, text []byte) error {
	f, err := l.file(w, int64(len(text)))
	if err != nil {
		return err
	}
	if err := f.markActor(w.Actor); err != nil {
		return err
	}
	if err := f.mark(task, f.size); err != nil {
		return err
	}
	n, err := f.f.WriteAt(text, f.size)
	if err != nil {
		return err // the next try overwrites a partial write
	}
	from, before := f.size, f.counted()
	f.size += int64(n)
	f.written = time.Now()
	l.bytes.Add(f.counted() - before)
	l.makeRoom(f)
	if !f.inLine { // other workers' bursts must not be sorted into the middle of a line
		l.burst(f, task, function, from)
	}
	f.inLine = !bytes.HasSuffix(text, []byte{'\n'})
	if !task.IsZero() {
		l.attribute(task, segment{file: f, from: from, to: f.size})
	}
	return nil
}

// burst notes who writes from here on, and when. The mutex is held.
func (l *Files) burst(f *logFile, task model.TaskID, function string, from int64) {
	now := time.Now()
	if k := len(f.bursts); k > 0 {
		last := &f.bursts[k-1]
		if function == "" && task == f.writes {
			function = last.function
		}
		if function == last.function && now.Sub(last.at) < burstTime {
			return
		}
	}
	if l.bursts >= maxBursts {
		l.forgetBursts()
	}
	l.bursts++
	f.bursts = append(f.bursts, burst{from, now, function})
}

// attribute records that a task wrote a segment, and joins it to the one before if they touch. The mutex is held.
func (l *Files) attribute(task model.TaskID, s segment) {
	segs := l.segments[task]
	if k := len(segs); k > 0 && segs[k-1].file == s.file && segs[k-1].to == s.from {
		segs[k-1].to = s.to
		return
	}
	if len(segs) == 0 {
		if len(l.tasks) >= maxSegments {
			delete(l.segments, l.tasks[0])
			l.tasks = l.tasks[1:]
		}
		l.tasks = append(l.tasks, task)
	}
	l.segments[task] = append(segs, s)
}

// file is the worker's file with room for a line, made when there is none.
func (l *Files) file(w Worker, room int64) (*logFile, error) {
	if l.closed {
		return nil, os.ErrClosed
	}
	part := l.firstPart
	if f := l.files[w.ID]; f != nil {
		if f.f == nil && f.reopen() == nil {
			l.noteOpened(f)
		}
		if f.f != nil && f.size+room <= maxLogFile {
			return f, nil
		}
		part = max(part, f.part+1)
	}
	f := &logFile{worker: w.ID, job: w.Job, pid: w.PID, script: w.Script}
	var err error
	for f.part = part; ; f.part++ { // workers of an earlier run had the same numbers
		f.path = filepath.Join(l.dir, fmt.Sprintf("%s-worker-%d.%d.log", w.Job, w.ID, f.part))
		if f.f, err = os.OpenFile(f.path, os.O_CREATE|os.O_RDWR|os.O_EXCL, 0o600); !errors.Is(err, os.ErrExist) {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	if err := f.openMarks(w.Identity); err != nil {
		f.close()
		return nil, errors.Join(err, removeLog(f.path)) // Empty files would push full ones out at the next start.
	}
	l.files[w.ID] = f
	l.order = append(l.order, f)
	l.bytes.Add(f.counted())
	l.noteOpened(f)
	return f, nil
}

// Close closes all files.
func (l *Files) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for _, f := range l.writing {
		f.close()
	}
}

// Jobs lists the IDs of the jobs whose output is kept or was removed. It may repeat them.
func (l *Files) Jobs() (ids []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.order {
		ids = append(ids, f.job.String())
	}
	for _, job := range l.cut {
		ids = append(ids, job.String())
	}
	return ids
}

// Earlier maps the jobs that left output in an earlier run to the identities they belong to.
func (l *Files) Earlier() map[model.JobID]string { return maps.Clone(l.whose) }
