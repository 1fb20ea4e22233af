// Package atomicfile replaces files atomically, and syncs them so that they survive a power failure.
package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
)

// Write replaces a file so that a reader sees the old or the new one whole. The new file has mode
// 0600. It is not synced, so it may not survive a loss of power.
func Write(path string, b []byte) error { return write(path, b, false) }

// WriteSynced is Write for a file that must survive a loss of power.
func WriteSynced(path string, b []byte) error {
	if err := write(path, b, true); err != nil {
		return err
	}
	return Sync(filepath.Dir(path))
}

func write(path string, b []byte, sync bool) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	if err == nil && sync {
		err = unlessUnsupported(f.Sync())
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
