package jobdir

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/lockdir"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
)

// A Shelf is a directory with folders, whose names begin with their job's ID. Several peers of one user may share
// it, and it may have other things too.
type Shelf struct {
	Dir string
	// Retention is for the folders that are opened here, or found without a record. With 0 they never expire.
	Retention time.Duration
}

// Open makes a folder for a job to run in. Its directory is below elsewhere, unless that is empty. The caller saves
// its record, and closes it.
func (s Shelf) Open(about ipc.JobFolder, elsewhere string) (Folder, error) {
	f, err := s.add(about, elsewhere)
	if err != nil {
		return f, err
	}
	f.ID = rand.Text()
	f.Written = f.Held
	f.Open = true
	f.Boot = platform.BootID()
	f.Retention = s.Retention
	if f.lock, err = lockdir.Hold(f.path, lockName); err != nil {
		return f, errors.Join(err, os.Remove(f.Held.Dir), os.RemoveAll(f.path))
	}
	return f, nil
}

// AddCopy makes an empty folder for a copy.
func (s Shelf) AddCopy(about ipc.JobFolder) (Folder, error) {
	f, err := s.add(about, "")
	if err != nil {
		return f, err
	}
	if err := f.Save(); err != nil {
		return f, errors.Join(err, os.RemoveAll(f.path))
	}
	return f, nil
}

func (s Shelf) add(about ipc.JobFolder, elsewhere string) (f Folder, err error) {
	f.JobFolder = about
	if _, err := model.ParseJobID(about.Job); err != nil {
		return f, err
	}
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return f, err
	}
	if f.path, err = os.MkdirTemp(s.Dir, s.namesOf(about.Job).Prefix()); err != nil {
		return f, err
	}
	if err := makeDir(filepath.Join(f.path, dirName), elsewhere); err != nil {
		return f, errors.Join(err, os.RemoveAll(f.path))
	}
	f.Held.Host = lockdir.Host()
	f.Held.Dir = dirOf(f.path)
	return f, nil
}

// Holds reports whether a folder is on this shelf with its files, and not only with a link to them.
func (s Shelf) Holds(f *Folder) bool {
	_, noLink := os.Readlink(filepath.Join(f.path, dirName))
	return filepath.Dir(f.path) == s.Dir && noLink != nil
}

func (s Shelf) namesOf(job string) lockdir.Names { return lockdir.NamesIn(s.Dir, job+"-") }

func makeDir(dir, elsewhere string) error {
	if elsewhere == "" {
		return os.Mkdir(dir, 0o700)
	}
	target, err := os.MkdirTemp(elsewhere, "raygo-job-")
	if err != nil {
		return err
	}
	if err := os.Symlink(target, dir); err != nil {
		return errors.Join(err, os.Remove(target))
	}
	return nil
}

// dirOf returns the job's directory of a folder, as the job's processes name it. It is empty if that is gone.
func dirOf(folder string) string {
	dir := filepath.Join(folder, dirName)
	if target, err := os.Readlink(dir); err == nil {
		// Once a cleaner has removed it from /tmp, anybody can take its name.
		var st unix.Stat_t
		if unix.Lstat(target, &st) != nil || int(st.Uid) != os.Geteuid() {
			return ""
		}
	}
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		return resolved
	}
	return dir
}

// Folders yields the folders on the shelf, or why one cannot be read. It first closes one whose peer has died.
func (s Shelf) Folders() iter.Seq2[Folder, error] {
	return func(yield func(Folder, error) bool) {
		entries, err := os.ReadDir(s.Dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			yield(Folder{}, err)
			return
		}
		for _, e := range entries {
			job, _, _ := strings.Cut(e.Name(), "-")
			if _, err := model.ParseJobID(job); err != nil || !e.IsDir() {
				continue
			}
			f, err := s.read(job, filepath.Join(s.Dir, e.Name()))
			if errors.Is(err, fs.ErrNotExist) {
				continue // its peer is making or removing it
			}
			if !yield(f, err) {
				return
			}
		}
	}
}

func (s Shelf) read(job, path string) (Folder, error) {
	f := Folder{path: path}
	if s.namesOf(job).Own(filepath.Base(path)) { // another host's lock proves nothing
		f.lock = lockdir.TakeAbandoned(path, lockName)
		defer f.lock.Close()
	}
	_, unlocked := os.Stat(filepath.Join(path, lockName))
	file := filepath.Join(path, recordName)
	record, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	hasRecord, isFirstVersion := err == nil, bytes.HasPrefix(record, format.Header(recordKind, 1))
	if record, err = format.Body(file, record, recordKind, recordVersion); err != nil {
		return f, err
	}
	isUnreadable := ipc.Unmarshal(record, &f.JobFolder) != nil
	if isFirstVersion && (f.Retention == 0 || f.Retention == formerRetention) {
		f.Retention, f.Expires = 0, time.Time{}
	}
	if isUnreadable {
		if err := s.describeAnew(&f, job); err != nil {
			return f, fmt.Errorf("read the files of job %s in %s: %w", job, path, err)
		}
	}
	f.locate()
	halfClosed := f.InUse() && errors.Is(unlocked, fs.ErrNotExist) && isSettled(path) // by a power cut
	if f.lock != nil || halfClosed {
		if f.InUse() && (f.hasRebooted() || hasRecord && isUnreadable) {
			f.checkAfterReboot()
		}
		_ = f.Close() // its files can be read all the same, and the next sweep tries again
	}
	return f, nil
}

// locate sets the folder's directory by where it was found, since a data directory may be moved.
func (f *Folder) locate() {
	dir := f.path
	if !f.isPack() {
		dir = dirOf(f.path)
	}
	if !f.IsCopy() {
		f.Written.Dir = dir
	}
	f.Held.Dir = dir
}

// makingTime is far more than a peer takes from making a folder to locking it or saving its record.
const makingTime = time.Minute

func isSettled(folder string) bool {
	info, err := os.Stat(folder)
	return err == nil && time.Since(info.ModTime()) > makingTime
}

// describeAnew describes a folder without a record: one of release 0.3.0, or one whose record fell to a full disk
// or a power cut.
func (s Shelf) describeAnew(f *Folder, job string) error {
	here := ipc.FolderPlace{Host: lockdir.Host(), Dir: dirOf(f.path)}
	f.JobFolder = ipc.JobFolder{ID: filepath.Base(f.path), Job: job, Written: here, Held: here}
	f.Retention = s.Retention
	if _, err := os.Stat(filepath.Join(f.path, lockName)); err == nil {
		f.Open = true
		return nil
	}
	if f.isPack() {
		pack, err := f.pack()
		if err != nil {
			return err
		}
		f.JobFolder = pack.Describe(job, here)
	} else {
		if !isSettled(f.path) {
			return fs.ErrNotExist
		}
		f.count(math.MaxInt)
	}
	f.Expires = ExpiryAfter(s.Retention)
	_ = f.Save() // without a record, the time to its expiry begins anew
	return nil
}

// maxReserve bounds the part of a disk that copies leave free.
const maxReserve = 10 << 30

// Room returns the free bytes of the shelf's disk, and how many of them are spare: more than a twentieth of the disk,
// or maxReserve. A disk that does not tell counts as endless.
func (s Shelf) Room() (free, spare int64) {
	var st unix.Statfs_t
	err := unix.Statfs(s.Dir, &st)
	if err != nil { // a shelf is made with its first folder
		err = unix.Statfs(filepath.Dir(s.Dir), &st)
	}
	if err != nil || st.Blocks == 0 {
		return math.MaxInt64, math.MaxInt64
	}
	block := uint64(st.Bsize)
	free = int64(st.Bavail * block)
	return free, free - int64(min(st.Blocks*block/20, maxReserve))
}
