package joblog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// A job needs its program as well as its log. A symbolic link beside the log says which file it is.
const (
	programSuffix = ".program"
	linkKept      = time.Hour // how long a link without a log stays: the log may follow, or others need the program
)

func (d *Dir) link(job model.JobID) string { return filepath.Join(d.path, job.String()+programSuffix) }

// SetProgram notes the file of a job's program, and makes it outlive a loss of power. This call,
// Has, Program and Programs may overlap with any other.
func (d *Dir) SetProgram(job model.JobID, path string) error {
	if err := os.Symlink(path, d.link(job)); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := d.syncPath(d.path); err != nil {
		return err
	}
	if err := d.syncPath(path); !errors.Is(err, fs.ErrNotExist) { // a file that is gone is fetched again
		return errors.Join(err, d.syncPath(filepath.Dir(path)))
	}
	return nil
}

// Program is the base name of that file. It is empty if none was noted, or d is nil.
func (d *Dir) Program(job model.JobID) string {
	if d == nil {
		return ""
	}
	path, _ := os.Readlink(d.link(job))
	_, name := filepath.Split(path)
	return name
}

// Programs names the programs of all jobs that have a log, and forgets those of old jobs.
func (d *Dir) Programs(now time.Time) (names []string, err error) {
	if d == nil {
		return nil, nil
	}
	files, err := os.ReadDir(d.path)
	for _, f := range files {
		job, bad := model.ParseJobID(strings.TrimSuffix(f.Name(), programSuffix))
		if bad != nil {
			continue
		}
		if d.Has(job) {
			names = append(names, d.Program(job))
		} else if info, err := f.Info(); err == nil && now.Sub(info.ModTime()) > linkKept {
			_ = os.Remove(d.link(job)) // or the next call does
		}
	}
	return names, err
}
