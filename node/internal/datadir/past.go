package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// A private peer leaves its history and the output of its tasks in the user's data directory, as one *run*: a directory
// named by the time of the peer's end. A run is complete once it has its name, so peers that end at the same time need
// no lock.

const (
	pastDir = "past"
	// maxRuns bounds the runs. The oldest go first.
	maxRuns = 16
	// unfinished ends the name of a run that is being written, or whose peer was killed meanwhile.
	unfinished = ".partial"
)

// pastParts are the directories of a run. They have the same names in a data directory.
var pastParts = []string{historyDir, logsDir}

// PastRuns lists the runs that this user's private peers have left on this machine, the newest first.
func PastRuns() (runs []string) {
	data, err := OfHost()
	if err != nil {
		return nil
	}
	entries, _ := os.ReadDir(filepath.Join(data, pastDir)) // there may be none
	for _, e := range slices.Backward(entries) {
		if e.IsDir() && !strings.HasSuffix(e.Name(), unfinished) {
			runs = append(runs, filepath.Join(data, pastDir, e.Name()))
		}
	}
	return runs
}

// MakeRoomForRun removes the oldest runs, so that one more fits.
func MakeRoomForRun() error {
	data, err := OfHost()
	if err != nil {
		return err
	}
	runs, _ := os.ReadDir(filepath.Join(data, pastDir)) // there may be none
	for _, e := range runs[:max(0, len(runs)-maxRuns+1)] {
		err = errors.Join(err, os.RemoveAll(filepath.Join(data, pastDir, e.Name())))
	}
	return err
}

// SaveRun moves the history and the output, which must be closed, into a new run.
func (d *Dir) SaveRun() error {
	data, err := OfHost()
	if err == nil {
		err = MakeRoomForRun()
	}
	if err != nil {
		return err
	}
	run := filepath.Join(data, pastDir, fmt.Sprintf("%016x-%d", time.Now().UnixNano(), os.Getpid()))
	if err := makeInHome(run + unfinished); err != nil {
		return err
	}
	for _, part := range pastParts {
		from, to := filepath.Join(d.Path, part), filepath.Join(run+unfinished, part)
		err := os.Rename(from, to)
		if errors.Is(err, unix.EXDEV) {
			err = copyFiles(from, to)
		}
		if err != nil {
			return errors.Join(err, os.RemoveAll(run+unfinished))
		}
	}
	return os.Rename(run+unfinished, run)
}

// copyFiles copies the files of a directory into a new one, which only this user may read.
func copyFiles(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for _, e := range entries {
		b, err := os.ReadFile(filepath.Join(from, e.Name()))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(to, e.Name()), b, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// LinkRuns puts links to the files of all runs into the directory, so that its peer takes them for its own. Of a file
// that is not named after a job, the newest counts.
func (d *Dir) LinkRuns() error {
	for _, run := range PastRuns() {
		for _, part := range pastParts {
			if err := os.MkdirAll(filepath.Join(d.Path, part), 0o700); err != nil {
				return err
			}
			entries, _ := os.ReadDir(filepath.Join(run, part)) // a peer that ends may just have removed the run
			for _, e := range entries {
				err := os.Symlink(filepath.Join(run, part, e.Name()), filepath.Join(d.Path, part, e.Name()))
				if err != nil && !errors.Is(err, fs.ErrExist) {
					return err
				}
			}
		}
	}
	return nil
}
