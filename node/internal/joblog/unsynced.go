package joblog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/model"
)

// A write that is not synced outlives its process, but not its machine. So while a log has such writes,
// a symbolic link beside it names the machine's current boot. A link of another boot proves that the
// machine stopped before the log was synced.
const unsyncedSuffix = ".unsynced"

// mark returns the path of the link that marks a job's log as having unsynced writes.
func (d *Dir) mark(job model.JobID) string { return filepath.Join(d.path, job.String()+unsyncedSuffix) }

// findMark notes what an earlier run has left unsynced.
func (d *Dir) findMark(job model.JobID) {
	switch boot, err := os.Readlink(d.mark(job)); {
	case errors.Is(err, fs.ErrNotExist):
	case boot == d.device.Boot():
		d.unsynced[job] = time.Now()
	default:
		d.short[job] = true
	}
}

// MayBeShort reports whether a log may have lost its last records with its machine. That lasts, also
// across restarts, until Whole is called.
func (d *Dir) MayBeShort(job model.JobID) bool { return d.short[job] }

// Whole says that a log has all that it may have lost. Its last write must have been synced.
func (d *Dir) Whole(job model.JobID) error {
	if !d.short[job] {
		return nil
	}
	return d.unmark(job)
}

// beforeUnsynced must succeed before a write that is not synced.
func (d *Dir) beforeUnsynced(job model.JobID) error {
	if _, marked := d.unsynced[job]; !marked && !d.short[job] {
		if err := os.Symlink(d.device.Boot(), d.mark(job)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		if err := d.syncPath(d.path); err != nil {
			return err
		}
	}
	d.unsynced[job] = time.Now()
	return nil
}

// unmark forgets that a job's log has unsynced writes and removes the link that says so.
func (d *Dir) unmark(job model.JobID) error {
	delete(d.unsynced, job)
	delete(d.short, job)
	if err := os.Remove(d.mark(job)); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, d.syncPath(d.path))
	}
	return nil
}

// Settle syncs the logs that have not been written for a while, so that they are whole after a reboot.
// It reports whether others are left, or some that it could not sync.
func (d *Dir) Settle(idle time.Duration) (more bool, err error) {
	for job, written := range d.unsynced {
		if time.Since(written) < idle {
			continue
		}
		err = errors.Join(err, d.settle(job))
	}
	return len(d.unsynced) > 0, err
}

func (d *Dir) settle(job model.JobID) error {
	if err := d.mend(job); err != nil {
		return err
	}
	if err := d.syncPath(d.file(job)); err != nil {
		d.flaws[job] = flaw{rewrite: true}
		return err
	}
	delete(d.unsynced, job)
	if d.short[job] {
		return nil
	}
	return d.unmark(job)
}

func (d *Dir) syncPath(path string) error { return disk.SyncPath(d.device, path) }
