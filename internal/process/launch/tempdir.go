package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/lockdir"
	"github.com/raygo/raygo/internal/process/launch/cell"
)

var workerDirs = lockdir.Kind{Prefix: "raygo-workers-", Lock: ".lock"}

// maxTempDir is the longest TMPDIR that workers get, in bytes. Libraries add about 35 for their
// Unix sockets. A longer one is reached through a link.
const maxTempDir = ipc.MaxSocketPath - 41

// shortDirs are the places for such links.
var shortDirs = []string{"/tmp", "/var/tmp"}

// ownDir is a launcher's directory. Its lock tells others that it lives; what a
// killed launcher left is removed by the next one.
type ownDir struct {
	path string
	// lock is the open lock file, which is held while the launcher lives.
	lock *os.File
	// release ends the protection against cleaners of temporary directories: see lockdir.Spare.
	release func()
}

func makeDir(parent string, mode fs.FileMode) (*ownDir, error) {
	path, lock, err := workerDirs.Make(parent)
	if err != nil {
		return nil, err
	}
	d := &ownDir{path, lock, lockdir.Spare(path)}
	if err := os.Chmod(path, mode); err != nil {
		return nil, errors.Join(err, d.remove())
	}
	return d, nil
}

// remove does nothing for nil.
func (d *ownDir) remove() error {
	if d == nil {
		return nil
	}
	defer d.release()
	return errors.Join(jobdir.RemoveAll(d.path), d.lock.Close())
}

// makeOwnDirs makes the launcher's directory, and one for links if that has a long path.
func (l *Launcher) makeOwnDirs() (err error) {
	workerDirs.Sweep(l.cfg.TempDir)
	parent, mode := l.cfg.TempDir, fs.FileMode(0o700)
	if l.report.Tier == TierUser {
		if parent, err = open(l.cfg.TempDir, os.TempDir(), "/tmp"); err != nil {
			return err
		}
		mode = 0o711
	}
	if parent, err = filepath.Abs(parent); err != nil {
		return err
	}
	if l.dir, err = makeDir(parent, mode); err != nil || len(l.dir.path+"/9999/tmp") <= maxTempDir {
		return err
	}
	for _, short := range shortDirs {
		if l.links, err = makeDir(short, mode); err == nil {
			return nil
		}
	}
	l.log.Warn("the TMPDIR of tasks may be too long for their Unix sockets: make /tmp writable, or choose a "+
		"shorter --data-dir or TMPDIR", "dir", l.dir.path, "err", err)
	return nil
}

// ownDirs are the paths of the launcher's directories.
func (l *Launcher) ownDirs() []string {
	if l.links == nil {
		return []string{l.dir.path}
	}
	return []string{l.dir.path, l.links.path}
}

// open returns the first of dirs that every user can enter, along with all its parents.
func open(dirs ...string) (string, error) {
	for _, dir := range dirs {
		if passable(dir) {
			return dir, nil
		}
	}
	return "", fmt.Errorf("none of %s can be entered by other users, as workers are: "+
		"set TMPDIR to a directory that can", strings.Join(dirs, ", "))
}

// makeDirs makes the directories of a sandbox, with the TMPDIR that its workers share. It sets box.dir and box.tmp.
func (l *Launcher) makeDirs(box *sandbox, s *Spec) (err error) {
	box.dir = box.temporary
	if s.JobDir != nil {
		elsewhere := ""
		if box.user != cell.Same {
			elsewhere = filepath.Dir(l.dir.path) // other users can enter that
		}
		if box.dir, box.release, err = s.JobDir(elsewhere); err != nil {
			return err
		}
	}
	tmp := filepath.Join(box.dir, jobdir.Tmp)
	switch {
	case len(tmp) <= maxTempDir:
		box.tmp = tmp
	case l.links != nil:
		box.tmp = filepath.Join(l.links.path, filepath.Base(box.temporary), jobdir.Tmp)
	default:
		box.tmp = filepath.Join(box.temporary, jobdir.Tmp)
	}
	for _, dir := range box.dirs() {
		// The workers must not own this directory, or they could replace what the peer puts there.
		// Their group lets them in.
		err := os.MkdirAll(dir, 0o700)
		if err == nil && box.user != cell.Same {
			err = errors.Join(os.Chown(dir, -1, box.user), os.Chmod(dir, 0o710))
		}
		if err != nil {
			return err
		}
	}
	if err := box.makeParts(); err != nil || box.tmp == tmp {
		return err
	}
	return os.Symlink(tmp, box.tmp)
}

// makeParts makes the directories in which workers may write. An earlier sandbox of the job may have left them.
func (box *sandbox) makeParts() error {
	root, err := os.OpenRoot(box.dir)
	if err != nil {
		return err
	}
	defer root.Close()
	parts := []string{jobdir.Tmp, jobdir.Work}
	if box.user != cell.Same { // this user cannot make any
		parts = append(parts, filepath.Dir(jobdir.Work), jobdir.Session)
	}
	if box.hasHome {
		parts = append(parts, jobdir.Home)
	}
	for _, part := range parts {
		if err := errors.Join(root.MkdirAll(part, 0o700), root.Lchown(part, box.user, box.user)); err != nil {
			return err
		}
	}
	return nil
}

// dirs are the job's directory, and that of the link to its TMPDIR if there is one.
func (box *sandbox) dirs() []string {
	return slices.Compact([]string{box.dir, filepath.Dir(box.tmp)})
}

// removeDirs removes what is temporary, and gives the job's directory back.
func (box *sandbox) removeDirs() error {
	if box.release != nil {
		defer box.release()
	}
	err := jobdir.RemoveAll(box.temporary)
	if links := filepath.Dir(box.tmp); box.tmp != "" && links != box.dir {
		err = errors.Join(err, jobdir.RemoveAll(links))
	}
	return err
}
