package atomicfile

import (
	"errors"
	"io/fs"
	"iter"
	"os"
	"path"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// maxSyncs is how many files are synced at once, which lets a file system join their commits.
const maxSyncs = 64

// manyFiles is the number of files from which one sync of their whole file system takes the place of one for each.
const manyFiles = 1000

// Sync makes existing files or directories survive a loss of power.
func Sync(paths ...string) error {
	for _, name := range paths {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		if err := errors.Join(unlessUnsupported(f.Sync()), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// SyncTree is Sync for files below root, with the directories that lead to them. It skips a file that is gone or may
// not be read.
func SyncTree(root *os.Root, files iter.Seq[string]) error {
	var syncing errgroup.Group
	syncing.SetLimit(maxSyncs)
	dirs, count := map[string]bool{}, 0
	for file := range files {
		count++
		if count == manyFiles && canSyncFileSystem {
			return errors.Join(syncFileSystem(root), syncing.Wait())
		}
		syncing.Go(func() error { return syncIn(root, file) })
		for dir := path.Dir(file); !dirs[dir]; dir = path.Dir(dir) {
			dirs[dir] = true
			syncing.Go(func() error { return syncIn(root, dir) })
		}
	}
	if err := syncing.Wait(); err != nil || len(dirs) == 0 {
		return err
	}
	return Sync(root.Name())
}

// syncIn calls fsync itself. On macOS, File.Sync also empties the drive's cache, which is needed only once for a tree.
func syncIn(root *os.Root, name string) error {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe would block
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	for {
		if err := syscall.Fsync(int(f.Fd())); !errors.Is(err, syscall.EINTR) {
			return unlessUnsupported(os.NewSyscallError("sync "+f.Name(), err))
		}
	}
}

// unlessUnsupported drops the error of a file system that cannot sync, as some cannot for directories.
func unlessUnsupported(err error) error {
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
