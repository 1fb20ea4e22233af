// Package lockdir creates temporary directories that do not accumulate when their process is killed. A lock shows
// that a directory is in use, and the next process removes those without one.
package lockdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Kind names the directories of one use.
type Kind struct {
	Prefix string // of a directory's name
	Lock   string // the name of the lock file in it
}

// Make sweeps parent and makes a directory there, with mode 0700. It is in use until lock is closed.
func (k Kind) Make(parent string) (path string, lock *os.File, err error) {
	k.Sweep(parent)
	if path, err = os.MkdirTemp(parent, NamesIn(parent, k.Prefix).Prefix()); err != nil {
		return "", nil, err
	}
	if lock, err = Hold(path, k.Lock); err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(path))
	}
	return path, lock, nil
}

// Hold marks a new directory as in use, by a locked file of that name, until the result is closed.
func Hold(dir, name string) (*os.File, error) {
	// Lock the file before giving it its name, or another's sweep could take the directory.
	early := filepath.Join(dir, ".locking")
	lock, err := os.OpenFile(early, os.O_CREATE|os.O_RDWR, 0o600)
	if err == nil {
		if err = unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err == nil || Unsupported(err) {
			err = os.Rename(early, filepath.Join(dir, name))
		}
	}
	if err != nil {
		_ = lock.Close()
		return nil, fmt.Errorf("lock %s: %w", dir, err)
	}
	return lock, nil
}

// TakeAbandoned takes the lock that Hold has made, if its process is gone. Otherwise it returns nil.
func TakeAbandoned(dir, name string) *os.File {
	// Anybody may have made this file, so do not follow links or block.
	lock, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	if unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil {
		_ = lock.Close()
		return nil
	}
	return lock
}

// Sweep removes directories of processes that are gone. Those of other users and hosts stay, and
// so do those in use. Where there are no locks, all stay.
func (k Kind) Sweep(parent string) {
	entries, _ := os.ReadDir(parent) // what cannot be listed cannot be swept
	names := NamesIn(parent, k.Prefix)
	for _, e := range entries {
		if !names.Own(e.Name()) {
			continue
		}
		dir := filepath.Join(parent, e.Name())
		if lock := TakeAbandoned(dir, k.Lock); lock != nil {
			_ = os.RemoveAll(dir) // what cannot be removed is tried again by the next sweep
			_ = lock.Close()
		}
	}
}

// Spare keeps systemd-tmpfiles from removing old files below dir, until release is called. It passes
// over a directory that is locked. Where that lock cannot be had, the directory goes without.
func Spare(dir string) (release func()) {
	f, err := os.Open(dir)
	if err != nil {
		return func() {}
	}
	_ = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
	return func() { f.Close() }
}
