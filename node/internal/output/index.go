package output

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/raygo/raygo/internal/model"
)

// Each log file has an index file. Its first line is the identity that the job belongs to. The rest
// are marks: a task ID, and the offset from which that task wrote. After a restart the index is the
// only way to find a task's output. In the file of an actor, the first mark has the actor's ID and the
// offset wholeFile.

const (
	marksSuffix = ".tasks"
	markSize    = len(model.TaskID{}) + 8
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
func (f *logFile) mark(task model.TaskID, from int64) error {
	if task == f.writes || f.marked == maxMarks {
		return nil
	}
	if f.marked+1 == maxMarks {
		task = model.TaskID{}
	}
	if err := f.writeMark(task, from); err != nil {
		return err
	}
	f.marked++
	f.writes = task
	return nil
}

// markActor notes that the worker is an actor, if that is new. No task has run in it before.
func (f *logFile) markActor(actor model.TaskID) error {
	if actor == f.actor {
		return nil
	}
	if err := f.writeMark(actor, wholeFile); err != nil {
		return err
	}
	f.actor = actor
	return nil
}

func (f *logFile) writeMark(task model.TaskID, from int64) error {
	n, err := f.marks.Write(binary.LittleEndian.AppendUint64(task[:], uint64(from)))
	if err != nil {
		_, _ = f.marks.Seek(-int64(n), io.SeekCurrent) // so that the next try overwrites the part
	}
	return err
}

func (f *logFile) close() {
	_ = f.f.Close() // either may be nil
	_ = f.marks.Close()
	f.f, f.marks = nil, nil
}

// reopen undoes close.
func (f *logFile) reopen() (err error) {
	f.f, err = os.OpenFile(f.path, os.O_WRONLY, 0)
	if err == nil {
		f.marks, err = os.OpenFile(f.path+marksSuffix, os.O_WRONLY, 0)
	}
	if err == nil {
		_, err = f.marks.Seek(0, io.SeekEnd)
	}
	if err != nil {
		f.close()
	}
	return err
}

func (f *logFile) readAt(b []byte, from int64) (int, error) {
	file, err := os.Open(f.path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return file.ReadAt(b, from)
}

func removeLog(path string) error {
	if err := os.Remove(path + marksSuffix); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.Remove(path)
}

// enterOld takes a file of an earlier run, if it is a log.
func (l *Files) enterOld(info fs.FileInfo) {
	id, rest, _ := strings.Cut(info.Name(), "-worker-")
	job, err := model.ParseJobID(id)
	f := &logFile{
		path: filepath.Join(l.dir, info.Name()), job: job, size: info.Size(), written: info.ModTime(), old: true,
	}
	if n, _ := fmt.Sscanf(rest, "%d.%d.log", &f.worker, &f.part); err != nil || n != 2 || filepath.Ext(rest) != ".log" {
		return
	}
	l.order = append(l.order, f)
	l.bytes.Add(f.counted())
	var identity string
	// Without an index the identity stays empty, and only holders of the cluster's key may read.
	_ = f.eachMark(func(first model.TaskID, from int64) bool {
		if from == wholeFile {
			f.actor = first
		}
		return false
	}, &identity)
	l.whose[job] = cmp.Or(identity, l.whose[job])
}

// eachMark calls f with the marks of an old file until it returns false.
func (f *logFile) eachMark(each func(task model.TaskID, from int64) bool, identity *string) error {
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
		if !each(model.TaskID(b[:len(model.TaskID{})]), int64(binary.LittleEndian.Uint64(b[len(model.TaskID{}):]))) {
			return nil
		}
	}
}

// oldSegments are what a task wrote before this peer was started, or so long ago that only the index on disk has it.
func (l *Files) oldSegments(task model.TaskID) (segs []segment) {
	var files []segment
	l.mu.Lock()
	for _, f := range l.order {
		if f.job == task.Job() && (f.old || len(l.tasks) >= maxSegments) {
			files = append(files, segment{file: f, to: f.size})
		}
	}
	l.mu.Unlock()
	for _, whole := range files {
		f, size := whole.file, whole.to
		var identity string
		begun := int64(-1)
		end := func(to int64) {
			if begun >= 0 && begun < min(to, size) {
				segs = append(segs, segment{file: f, from: begun, to: min(to, size)})
			}
			begun = -1
		}
		_ = f.eachMark(func(t model.TaskID, from int64) bool { // without an index, nothing is found
			end(from)
			if t == task {
				begun = from
			}
			return true
		}, &identity)
		end(size)
	}
	return segs
}
