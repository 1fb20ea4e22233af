package jobdir

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/ipc"
)

// formerRetention is how long releases before 0.8.0 kept a folder, unless its peer's user said otherwise.
const formerRetention = 30 * 24 * time.Hour

// ExpiryAfter returns when a folder expires that is kept for a time from now. For 0 that is never: the zero time.
func ExpiryAfter(retention time.Duration) time.Time {
	if retention == 0 {
		return time.Time{}
	}
	return time.Now().Add(retention)
}

// The files of a folder. The job sees only the first.
const (
	// dirName is the job's directory, or a link to it if the job's user could not reach the shelf.
	dirName = "job"
	// recordName has an ipc.JobFolder in CBOR, after a header.
	recordName = "record"
	// lockName exists until the folder is closed. It is locked while the job's peer lives.
	lockName = "in-use"

	recordKind = "job folder"
	// In version 1, a folder expired even if no user had chosen a time.
	recordVersion = 2
)

// Folder is a folder on this machine. It is a value, which describes the folder at one moment.
type Folder struct {
	ipc.JobFolder

	// path is its place on its shelf.
	path string
	// lock is held from Shelf.Open to Close.
	lock *os.File
}

// Save writes the folder's record. That of a job which has only begun is not synced, since its first call waits.
func (f *Folder) Save() error {
	record := append(format.Header(recordKind, recordVersion), ipc.Marshal(&f.JobFolder)...)
	if f.InUse() && !f.RanScript && f.Synced == 0 {
		return atomicfile.Write(filepath.Join(f.path, recordName), record)
	}
	return atomicfile.WriteSynced(filepath.Join(f.path, recordName), record)
}

// Exists reports whether nobody has removed the folder.
func (f *Folder) Exists() bool {
	_, err := os.Stat(f.Held.Dir)
	return !errors.Is(err, fs.ErrNotExist)
}

// HasExpired reports whether the time that a user has set for the folder is over.
func (f *Folder) HasExpired() bool { return !f.Expires.IsZero() && !time.Now().Before(f.Expires) }

// InUse reports whether a job may still write into this very directory.
func (f *Folder) InUse() bool { return f.Open && !f.IsCopy() }

// maxCounted is how many files Recount looks at, so that a question to all peers is answered in time.
const maxCounted = 20_000

// Recount brings the description of a folder that is in use up to date.
func (f *Folder) Recount() {
	if f.InUse() {
		f.count(maxCounted)
	}
}

func (f *Folder) count(limit int) {
	f.AsOf = max(f.AsOf+1, time.Now().UnixNano())
	t, err := openTree(f)
	if err != nil {
		return // whoever lists the folder gets this error
	}
	defer t.root.Close()
	f.Files = 0
	f.Bytes = 0
	for e := range t.entries("") {
		if NameOf(e.Path) == "" {
			continue
		}
		if f.Files == 0 {
			f.First = e.Path
		}
		f.Files++
		f.Bytes += e.Size
		if f.Files == limit {
			return
		}
	}
}

// Close clears away what the job has not written, once its last process here has ended. A folder
// that has nothing is removed at once.
func (f *Folder) Close() error {
	defer f.lock.Close()
	t, err := openTree(f)
	if err == nil {
		err = errors.Join(t.clear(), t.root.Close())
	}
	f.Open = false
	f.Expires = ExpiryAfter(f.Retention)
	if f.End == nil && f.Unsynced == 0 {
		_ = os.Remove(f.Held.Dir) // it fails unless the directory is empty
	}
	if !f.Exists() {
		return f.Remove()
	}
	f.count(math.MaxInt)
	err = errors.Join(err, f.Sync())
	// A later job may get the user that this one had.
	if unsaved := errors.Join(os.Chmod(f.Held.Dir, 0o700), f.Save()); unsaved != nil {
		return errors.Join(err, unsaved) // the lock's file stays, so the next sweep closes the folder again
	}
	return errors.Join(err, os.Remove(filepath.Join(f.path, lockName)))
}

// Remove deletes the folder with all its files.
func (f *Folder) Remove() error {
	if f.InUse() {
		return fmt.Errorf("job %s still runs in %s: end it first, with 'raygo cancel %[1]s'", f.Job, f.Held)
	}
	if err := RemoveAll(f.Held.Dir); err != nil {
		return err
	}
	return os.RemoveAll(f.path)
}

// KeepOutput stores the end of what a submitted program has printed.
func (f *Folder) KeepOutput(output []byte) error {
	return atomicfile.Write(filepath.Join(f.Held.Dir, Output), output)
}

// RanInPlace returns the directory in which a submitted program has started, if that is not in this folder.
func (f *Folder) RanInPlace() string {
	root, err := os.OpenRoot(f.Held.Dir)
	if err != nil {
		return ""
	}
	defer root.Close()
	ranIn, _, _ := readSmall(root, ipc.ScriptMarker, maxPath) // there is none if the program did not start
	inside, err := filepath.Rel(f.Held.Dir, string(ranIn))
	if err != nil || filepath.IsLocal(inside) {
		return ""
	}
	return string(ranIn)
}

// Count counts the files of a listing and their bytes, as the record of a folder does.
func Count(entries []ipc.FileEntry) (files int, bytes int64) {
	for _, e := range entries {
		if NameOf(e.Path) != "" {
			files++
			bytes += e.Size
		}
	}
	return files, bytes
}
