package output

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// maxLogRead is how much of a log is read in one piece.
const maxLogRead = 1 << 20

// logGone takes the place of output that is no longer kept.
const logGone = "(raygo: older output is no longer stored)\n"

// Reader reads the output of a task, an actor or a job in pieces. A piece ends within a line only if that
// is very long or has no end yet. It can continue when more is written.
type Reader struct {
	l    *Files
	task model.TaskID
	job  model.JobID // when the task is zero
	// old has the segments that the task wrote before this peer was started.
	old []segment
	// done has the offset up to which each file has been read, by the file's name.
	done map[string]int64
	left []logPart // unread parts; refilled when empty
	// by is the burst of the piece that was read last, and pid the process that wrote it.
	by   *burst
	pid  int
	gone bool // logGone has been returned

	wholeFiles bool // it reads a job or an actor
}

// logPart is a segment and, when whole files are read, its burst.
type logPart struct {
	segment
	by burst
}

// OfTask reads what a task wrote. For the task that creates an actor, that is all that the actor wrote.
func (l *Files) OfTask(task model.TaskID) *Reader {
	return &Reader{l: l, task: task, old: l.oldSegments(task), done: map[string]int64{}}
}

// OfJob reads what a job's workers wrote, in the order of time.
func (l *Files) OfJob(job model.JobID) *Reader {
	return &Reader{l: l, job: job, done: map[string]int64{}}
}

// Next returns the next piece, or nil if everything written so far has been read.
func (r *Reader) Next() ([]byte, error) {
	if r.beginsWithGap() {
		r.done[gapTold], r.gone, r.by = 1, true, &burst{}
		return []byte(logGone), nil
	}
	for {
		if len(r.left) == 0 {
			r.left = r.parts()
			if len(r.left) == 0 {
				return nil, nil
			}
		}
		s := &r.left[0]
		from := max(s.from, r.done[s.file.name()])
		if from >= s.to {
			r.left = r.left[1:]
			continue
		}
		r.by, r.pid = &s.by, s.file.pid
		b := make([]byte, min(s.to-from, maxLogRead))
		k, err := s.file.readAt(b, from)
		switch {
		case errors.Is(err, os.ErrNotExist):
			r.done[s.file.name()] = s.to
			if !r.gone {
				r.gone = true
				return []byte(logGone), nil
			}
			continue
		case err != nil && !errors.Is(err, io.EOF):
			return nil, fmt.Errorf("read the log %s: %w", s.file.path, err)
		}
		b = b[:k]
		if from+int64(k) < s.to {
			b = wholeLines(b)
		}
		if len(b) == 0 {
			return nil, fmt.Errorf("read the log %s: it has %d bytes less than were written",
				s.file.path, s.to-from-int64(k))
		}
		r.done[s.file.name()] = from + int64(len(b))
		if s.file.old && from+int64(len(b)) == s.file.size && b[len(b)-1] != '\n' {
			b = slices.Concat(b, []byte{'\n'}) // the peer died within this line
		}
		return b, nil
	}
}

// gapTold is a key of Reader.done that names no file.
const gapTold = "gap"

// beginsWithGap reports whether nothing has been read yet, and the beginning of what is wanted may have been removed.
func (r *Reader) beginsWithGap() bool {
	if len(r.done) > 0 {
		return false
	}
	job := r.job
	if !r.task.IsZero() {
		job = r.task.Job()
	}
	r.l.mu.Lock()
	isCut := slices.Contains(r.l.cut, job)
	r.l.mu.Unlock()
	if !isCut {
		return false
	}
	r.left = r.parts()
	return r.wholeFiles || len(r.left) == 0
}

// wholeLines cuts a piece after its last newline. If it has none, it leaves out the last character, which may be
// incomplete.
func wholeLines(b []byte) []byte {
	if i := bytes.LastIndexByte(b, '\n'); i >= 0 {
		return b[:i+1]
	}
	for i := len(b) - 1; i > max(0, len(b)-utf8.UTFMax); i-- {
		if utf8.RuneStart(b[i]) {
			return b[:i]
		}
	}
	return b
}

// parts lists the unread segments: a task's in file order, a job's or an actor's by time. Output of
// earlier runs comes first.
func (r *Reader) parts() (all []logPart) {
	r.l.mu.Lock()
	defer r.l.mu.Unlock()
	add := func(s logPart) {
		if s.to > max(s.from, r.done[s.file.name()]) {
			all = append(all, s)
		}
	}
	wanted := func(f *logFile) bool { return f.job == r.job }
	if !r.task.IsZero() {
		wanted = func(f *logFile) bool { return f.actor == r.task }
	}
	r.wholeFiles = r.task.IsZero() || slices.ContainsFunc(r.l.order, wanted)
	if !r.wholeFiles {
		for _, s := range slices.Concat(r.old, r.l.segments[r.task]) {
			add(logPart{segment: s})
		}
		return all
	}
	for _, f := range r.l.order {
		if !wanted(f) {
			continue
		}
		if len(f.bursts) == 0 {
			add(logPart{segment: segment{file: f, to: f.size}})
		}
		for i, by := range f.bursts {
			to := f.size
			if i+1 < len(f.bursts) {
				to = f.bursts[i+1].from
			}
			add(logPart{segment{f, by.from, to}, by})
		}
	}
	slices.SortStableFunc(all, func(a, b logPart) int { return a.by.at.Compare(b.by.at) })
	return all
}

// AddTo adds the piece that was read last to an answer, with who wrote it.
func (r *Reader) AddTo(c *ipc.LogChunk, b []byte, peer string) {
	before := len(c.Lines)
	for line := range strings.Lines(Text(b)) {
		c.Lines = append(c.Lines, strings.TrimSuffix(line, "\n"))
	}
	if r.wholeFiles {
		c.By = append(c.By, ipc.LogSource{
			Lines: len(c.Lines) - before, Function: r.by.function, PID: r.pid, Peer: peer, Time: r.by.at,
			Unfinished: !bytes.HasSuffix(b, []byte{'\n'}),
		})
	}
}
