package joblog

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	raygo "github.com/raygo/raygo"
)

// A write that is not synced outlives its process, but not its machine. So while a log has such writes,
// a symbolic link beside it names the machine's current boot. A link of another boot proves that the
// machine stopped before the log was synced.
const unsyncedSuffix = ".unsynced"

// thisBoot names the time from the machine's start to its stop. Without a name from the kernel, every
// start of a peer counts as a boot.
var thisBoot = sync.OnceValue(func() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || len(bytes.TrimSpace(id)) == 0 {
		return rand.Text()
	}
	return string(bytes.TrimSpace(id))
})

// mark returns the path of the link that marks a job's log as having unsynced writes.
func (d *Dir) mark(job raygo.JobID) string { return filepath.Join(d.path, job.String()+unsyncedSuffix) }

// findMark notes what an earlier run has left unsynced.
func (d *Dir) findMark(job raygo.JobID) {
	switch boot, err := os.Readlink(d.mark(job)); {
	case errors.Is(err, fs.ErrNotExist):
	case boot == thisBoot():
		d.unsynced[job] = time.Now()
	default:
		d.short[job] = true
	}
}

// MayBeShort reports whether a log may have lost its last records with its machine. That lasts, also
// across restarts, until Whole is called.
func (d *Dir) MayBeShort(job raygo.JobID) bool { return d.short[job] }

// Whole says that a log has all that it may have lost. Its last write must have been synced.
func (d *Dir) Whole(job raygo.JobID) error {
	if !d.short[job] {
		return nil
	}
	return d.unmark(job)
}

// beforeUnsynced must succeed before a write that is not synced.
func (d *Dir) beforeUnsynced(job raygo.JobID) error {
	if _, marked := d.unsynced[job]; !marked && !d.short[job] {
		if err := os.Symlink(thisBoot(), d.mark(job)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		if err := syncPath(d.path); err != nil {
			return err
		}
	}
	d.unsynced[job] = time.Now()
	return nil
}

// unmark forgets that a job's log has unsynced writes and removes the link that says so.
func (d *Dir) unmark(job raygo.JobID) error {
	delete(d.unsynced, job)
	delete(d.short, job)
	if err := os.Remove(d.mark(job)); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, syncPath(d.path))
	}
	return nil
}

// Settle syncs the logs that have not been written for a while, so that they are whole after a reboot.
// It reports whether others are left.
func (d *Dir) Settle(idle time.Duration) (more bool, err error) {
	for job, written := range d.unsynced {
		if time.Since(written) < idle {
			continue
		}
		delete(d.unsynced, job) // after a failed sync the mark stays
		syncErr := syncPath(d.file(job))
		if syncErr == nil && !d.short[job] {
			syncErr = d.unmark(job)
		}
		err = errors.Join(err, syncErr)
	}
	return len(d.unsynced) > 0, err
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
