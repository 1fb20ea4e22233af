package output

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	raygo "github.com/raygo/raygo"
)

// Each log file has an index file. Its first line is the identity that the job belongs to. The rest
// are marks: a task ID, and the offset from which that task wrote. After a restart the index is the
// only way to find a task's output. In the file of an actor, the first mark has the actor's ID and the
// offset wholeFile.

const (
	marksSuffix = ".tasks"
	markSize    = len(raygo.TaskID{}) + 8
	maxMarks    = 100_000 // per file; later output is attributed only to the job
	wholeFile   = -1
)

// openMarks creates a log's index file.
func (f *logFile) openMarks(identity string) (err error) {
	f.marks, err = os.OpenFile(f.path+marksSuffix, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err == nil {
		_, err = f.marks.WriteString(strings.ReplaceAll(identity, "\n", " ") + "\n")
	}
	return err
}

// mark notes that a task, or none, writes from here on.
func (f *logFile) mark(task raygo.TaskID, from int64) error {
	if task == f.writes || f.marked == maxMarks {
		return nil
	}
	if f.marked+1 == maxMarks {
		task = raygo.TaskID{}
	}
	if err := f.writeMark(task, from); err != nil {
		return err
	}
	f.marked++
	f.writes = task
	return nil
}

// markActor notes that the worker is an actor, if that is new. No task has run in it before.
func (f *logFile) markActor(actor raygo.TaskID) error {
	if actor == f.actor {
		return nil
	}
	if err := f.writeMark(actor, wholeFile); err != nil {
		return err
	}
	f.actor = actor
	return nil
}

func (f *logFile) writeMark(task raygo.TaskID, from int64) error {
	n, err := f.marks.Write(binary.LittleEndian.AppendUint64(task[:], uint64(from)))
	if err != nil {
		_, _ = f.marks.Seek(-int64(n), io.SeekCurrent) // so that the next try overwrites the part
	}
	return err
}

func (f *logFile) close() {
	_ = f.f.Close()
	if f.marks != nil {
		_ = f.marks.Close()
	}
}

func removeLog(path string) error {
	if err := os.Remove(path + marksSuffix); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.Remove(path)
}

// openOld opens a log of an earlier run, and returns its job and that job's identity.
func (l *Files) openOld(path string) (job raygo.JobID, identity string, err error) {
	f := &logFile{path: path, old: true}
	id, rest, _ := strings.Cut(filepath.Base(path), "-worker-")
	if f.job, err = raygo.ParseJobID(id); err != nil {
		return job, "", nil // not ours
	}
	if n, _ := fmt.Sscanf(rest, "%d.%d.log", &f.worker, &f.part); n != 2 {
		return job, "", nil
	}
	if f.f, err = os.Open(path); err != nil {
		return job, "", err
	}
	st, err := f.f.Stat()
	if err != nil {
		return job, "", errors.Join(err, f.f.Close())
	}
	f.size = st.Size()
	l.order = append(l.order, f)
	// Without an index the identity stays empty, and only holders of the cluster's key may read.
	_ = f.eachMark(func(first raygo.TaskID, from int64) bool {
		if from == wholeFile {
			f.actor = first
		}
		return false
	}, &identity)
	return f.job, identity, nil
}

// eachMark calls f with the marks of an old file until it returns false.
func (f *logFile) eachMark(each func(task raygo.TaskID, from int64) bool, identity *string) error {
	marks, err := os.Open(f.path + marksSuffix)
	if err != nil {
		return err
	}
	defer marks.Close()
	r := bufio.NewReader(io.LimitReader(marks, 4<<10+maxMarks*int64(markSize)))
	line, err := r.ReadString('\n')
	if err != nil {
		return err
	}
	*identity = strings.TrimSuffix(line, "\n")
	for {
		var b [markSize]byte
		if _, err := io.ReadFull(r, b[:]); err != nil {
			return nil // the end, possibly in a half-written mark
		}
		if !each(raygo.TaskID(b[:len(raygo.TaskID{})]), int64(binary.LittleEndian.Uint64(b[len(raygo.TaskID{}):]))) {
			return nil
		}
	}
}

// oldSegments are what a task wrote before this peer was started.
func (l *Files) oldSegments(task raygo.TaskID) (segs []segment) {
	l.mu.Lock()
	files := slices.DeleteFunc(slices.Clone(l.order), func(f *logFile) bool { return !f.old || f.job != task.Job() })
	l.mu.Unlock()
	for _, f := range files {
		var identity string
		begun := int64(-1)
		end := func(to int64) {
			if begun >= 0 && begun < min(to, f.size) {
				segs = append(segs, segment{file: f, from: begun, to: min(to, f.size)})
			}
			begun = -1
		}
		_ = f.eachMark(func(t raygo.TaskID, from int64) bool { // without an index, nothing is found
			end(from)
			if t == task {
				begun = from
			}
			return true
		}, &identity)
		end(f.size)
	}
	return segs
}
