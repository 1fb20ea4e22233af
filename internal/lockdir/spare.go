package lockdir

import (
	"os"

	"golang.org/x/sys/unix"
)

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
