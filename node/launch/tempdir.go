package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/lockdir"
	"github.com/raygo/raygo/node/launch/cell"
)

var workerDirs = lockdir.Kind{Prefix: "raygo-workers-", Lock: ".lock"}

// maxTempDir is the longest TMPDIR that workers get, in bytes. The path of a Unix socket has at most
// 107, and libraries add about 35 for theirs. A longer one is reached through a link.
const maxTempDir = 66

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
	return errors.Join(removeAll(d.path), d.lock.Close())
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

// makeDirs makes the directory of a room, and the TMPDIR that its workers share. It sets r.tmp.
func (l *Launcher) makeDirs(r *room) error {
	tmp := filepath.Join(r.dir, "tmp")
	r.tmp = tmp
	if l.links != nil {
		r.tmp = filepath.Join(l.links.path, filepath.Base(r.dir), "tmp")
	}
	for _, dir := range r.dirs() {
		// The workers must not own this directory, or they could replace what the peer puts there.
		// Their group lets them in.
		err := os.Mkdir(dir, 0o700)
		if err == nil && r.user != cell.Same {
			err = errors.Join(os.Chown(dir, -1, r.user), os.Chmod(dir, 0o710))
		}
		if err != nil {
			return err
		}
	}
	err := os.Mkdir(tmp, 0o700)
	if err == nil && r.user != cell.Same {
		err = os.Chown(tmp, r.user, r.user)
	}
	if err == nil && r.tmp != tmp {
		err = os.Symlink(tmp, r.tmp)
	}
	return err
}

// dirs are the room's directory, and that of the link to its TMPDIR if there is one.
func (r *room) dirs() []string {
	return slices.Compact([]string{r.dir, filepath.Dir(r.tmp)})
}

func (r *room) removeDirs() (err error) {
	for _, dir := range r.dirs() {
		err = errors.Join(err, removeAll(dir))
	}
	return err
}

// removeAll is os.RemoveAll, also for a tree with read-only directories, such as Go's module cache.
func removeAll(dir string) error {
	err := os.RemoveAll(dir)
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	_ = fs.WalkDir(root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			_ = root.Chmod(name, 0o700) // if that fails, so does the removal
		}
		return nil
	})
	return os.RemoveAll(dir)
}
