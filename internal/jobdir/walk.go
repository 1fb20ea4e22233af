package jobdir

import (
	"errors"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/ipc"
)

// maxPath bounds the paths that are looked at, and so the depth of a walk.
const maxPath = 4096

// A tree is a job's directory, open for one walk.
type tree struct {
	root  *os.Root
	given stamps
	// closed says that the folder's record counts what is left. Release 0.4.0 left some Python environments.
	closed bool
	// inOldWork says that a program ran in oldWork. The files there that have not changed since began came with it.
	inOldWork bool
	began     time.Time
}

func openTree(f *Folder) (*tree, error) {
	root, err := os.OpenRoot(f.Held.Dir)
	if err != nil {
		return nil, err
	}
	if !f.InUse() { // it has nothing but what was written
		return &tree{root: root, inOldWork: true, closed: true}, nil
	}
	t := &tree{root: root, given: readGiven(root)}
	ranIn, _, _ := readSmall(root, ipc.ScriptMarker, maxPath) // there is none unless a submitted program ran here
	if strings.HasSuffix(string(ranIn), "/"+oldWork) {
		t.inOldWork = true
		t.began = t.changed(ipc.ScriptMarker)
	}
	return t, nil
}

// changed is when a file last changed. Unlike the time of modification, tar and cp -p cannot set it.
func (t *tree) changed(file string) time.Time {
	var st unix.Stat_t
	if unix.Lstat(filepath.Join(t.root.Name(), file), &st) != nil {
		return t.began
	}
	return time.Unix(st.Ctim.Unix())
}

func (t *tree) classOf(file string, info fs.FileInfo) class {
	switch {
	case file == oldWork && !t.inOldWork:
		return scratch
	case file == ipc.ScriptMarker && t.inOldWork: // the folder may have to be closed once more
		return unlisted
	case info.IsDir() && !t.closed && t.isVirtualEnv(file):
		return scratch
	case info.IsDir():
	case !info.Mode().IsRegular() && info.Mode().Type() != fs.ModeSymlink:
		return scratch // a socket or a pipe has no content
	case t.given[stampOf(file, info.Size(), info.ModTime().UnixNano())]:
		return scratch
	case strings.HasPrefix(file, oldWork+"/") && t.changed(file).Before(t.began):
		return scratch
	}
	return classOf(file)
}

// ofVirtualEnv are the names that venv, uv and packages put at the top of a Python environment.
var ofVirtualEnv = []string{
	"pyvenv.cfg", "bin", "etc", "include", "lib", "lib64", "man", "share", ".gitignore", ".lock", "CACHEDIR.TAG",
}

// isVirtualEnv reports whether a directory is a Python environment and nothing else. After "python -m venv ." it
// may have results too.
func (t *tree) isVirtualEnv(dir string) bool {
	if _, err := t.root.Lstat(path.Join(dir, "pyvenv.cfg")); err != nil {
		return false
	}
	if path.Base(dir) == ".venv" {
		return true
	}
	d, err := openDir(t.root, dir)
	if err != nil {
		return false
	}
	defer d.Close()
	return !slices.ContainsFunc(d.names, func(name string) bool { return !slices.Contains(ofVirtualEnv, name) })
}

// A directory is open, with its names in order. A file is looked up in it with one system call, where the tree's root
// would need two more for each directory on the way.
type directory struct {
	*os.Root
	names []string
}

// openDir opens and lists a directory. Package fs would refuse names that are not UTF-8.
func openDir(root *os.Root, dir string) (directory, error) {
	if len(dir) > maxPath {
		return directory{}, syscall.ENAMETOOLONG
	}
	f, err := root.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return directory{}, err
	}
	defer f.Close()
	names, err := f.Readdirnames(0)
	if err != nil {
		return directory{}, err
	}
	slices.Sort(names)
	opened, err := root.OpenRoot(dir + "/.") // without the dot, this would block if a named pipe had taken its place
	return directory{opened, names}, err
}

// entries yields the written files in a fixed order, from the one that follows the path after.
func (t *tree) entries(after string) iter.Seq[ipc.FileEntry] {
	return func(yield func(ipc.FileEntry) bool) { t.walk(".", after, yield) }
}

// walk is entries for one directory, to which after is relative. It reports whether to go on.
func (t *tree) walk(dir, after string, yield func(ipc.FileEntry) bool) bool {
	d, err := openDir(t.root, dir)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist) || yield(ipc.FileEntry{Path: dir, Unreadable: err.Error()})
	}
	defer d.Close()
	last, below, _ := strings.Cut(after, "/")
	for _, name := range d.names {
		more := true
		switch {
		case name > last:
			more = t.visit(d, path.Join(dir, name), "", yield)
		case name == last && below != "":
			more = t.visit(d, path.Join(dir, name), below, yield)
		}
		if !more {
			return false
		}
	}
	return true
}

func (t *tree) visit(parent directory, file, after string, yield func(ipc.FileEntry) bool) bool {
	if classOf(file) != written {
		return true
	}
	info, err := parent.Lstat(path.Base(file))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return true
	case err != nil:
		return yield(ipc.FileEntry{Path: file, Unreadable: err.Error()})
	case t.classOf(file, info) != written:
		return true
	case info.IsDir():
		return t.walk(file, after, yield)
	case info.Mode().Type() == fs.ModeSymlink:
		return yield(t.link(file))
	}
	return yield(ipc.FileEntry{
		Path: file, Size: info.Size(), Modified: info.ModTime().UnixNano(), Executable: info.Mode()&0o100 != 0,
	})
}

// link describes a symbolic link. A target in the job's directory becomes relative, so that it holds in a copy.
func (t *tree) link(file string) ipc.FileEntry {
	target, err := t.root.Readlink(file)
	if err != nil {
		return ipc.FileEntry{Path: file, Unreadable: err.Error()}
	}
	if strings.HasPrefix(target, t.root.Name()+"/") {
		target, _ = filepath.Rel(path.Join(t.root.Name(), path.Dir(file)), target) // both are absolute
	}
	return ipc.FileEntry{Path: file, Link: target}
}

// clear tidies the whole directory. The lists of given files go last, since a walk may begin meanwhile.
func (t *tree) clear() error {
	if err := t.tidy("."); err != nil {
		return err
	}
	for _, file := range []string{givenByPeer, givenByWorker, Tmp} {
		_ = t.root.Remove(file) // it may be missing, or not empty
	}
	return nil
}

// RemoveGiven removes from one directory of a running job all that the job has not written.
func RemoveGiven(jobDir, dir string) error {
	root, err := os.OpenRoot(jobDir)
	if err != nil {
		return err
	}
	defer root.Close()
	t := &tree{root: root, given: readGiven(root)}
	err = t.tidy(dir)
	_ = root.Remove(dir) // it fails unless the directory is empty
	return err
}

// tidy removes the scratch files below dir, and the directories that are empty then. What it cannot look at stays.
func (t *tree) tidy(dir string) (failed error) {
	d, err := openDir(t.root, dir)
	if err != nil {
		return nil
	}
	defer d.Close()
	for _, name := range d.names {
		file := path.Join(dir, name)
		info, err := d.Lstat(name)
		switch {
		case err != nil, file == givenByPeer, file == givenByWorker:
		case t.classOf(file, info) == scratch:
			if err := removeAll(t.root, file); failed == nil {
				failed = err
			}
		case info.IsDir():
			if err := t.tidy(file); failed == nil {
				failed = err
			}
			_ = t.root.Remove(file) // it fails unless the directory is empty
		}
	}
	return failed
}

// RemoveAll is os.RemoveAll, also for a tree with read-only directories, such as Go's module cache.
func RemoveAll(dir string) error {
	err := os.RemoveAll(dir)
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	makeWritable(root, ".")
	return os.RemoveAll(dir)
}

func removeAll(root *os.Root, file string) error {
	if err := root.RemoveAll(file); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	makeWritable(root, file)
	return root.RemoveAll(file)
}

// makeWritable opens all directories of a tree to their owner. If that fails, so does the removal that follows.
func makeWritable(root *os.Root, dir string) {
	if info, err := root.Lstat(dir); err != nil || !info.IsDir() {
		return
	}
	_ = root.Chmod(dir, 0o700)
	d, err := openDir(root, dir)
	if err != nil {
		return
	}
	defer d.Close()
	for _, name := range d.names {
		makeWritable(root, path.Join(dir, name))
	}
}
