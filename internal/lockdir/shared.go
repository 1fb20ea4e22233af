package lockdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Shared is a directory with a fixed name that the processes of one user share. It stays while one
// of them holds it, and the last one removes it if it is empty.
type Shared struct{ dir *os.File }

// shareTries and shareWait limit the wait for a process that is just removing the directory.
const (
	shareTries = 1000
	shareWait  = time.Millisecond
)

// Share makes the directory if it is missing, and holds it until Release. Anybody may have taken
// the name, so it refuses a link, and a directory that is another user's or open to others.
func Share(path string) (*Shared, error) {
	for try := 1; ; try++ {
		if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
		dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
		if err == nil {
			s := &Shared{dir}
			if err = s.hold(); err == nil {
				return s, nil
			}
			_ = dir.Close()
		}
		if try == shareTries || !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("use %s: %w", path, err)
		}
		time.Sleep(shareWait)
	}
}

// hold checks that the open directory is private to this user, and takes a shared lock on it. It
// returns fs.ErrNotExist if another process has removed the directory meanwhile.
func (s *Shared) hold() error {
	var st unix.Stat_t
	if err := unix.Fstat(int(s.dir.Fd()), &st); err != nil {
		return err
	}
	if int(st.Uid) != os.Geteuid() || st.Mode&0o077 != 0 {
		return fmt.Errorf("it has owner %d and mode %o, want %d and 700", st.Uid, st.Mode&0o777, os.Geteuid())
	}
	if err := unix.Flock(int(s.dir.Fd()), unix.LOCK_SH|unix.LOCK_NB); err != nil && !Unsupported(err) {
		return err
	}
	if !s.There() {
		return fs.ErrNotExist
	}
	return nil
}

// Path is the directory's name.
func (s *Shared) Path() string { return s.dir.Name() }

// There reports whether the directory still has its name. It is false for nil.
func (s *Shared) There() bool {
	if s == nil {
		return false
	}
	held, err := s.dir.Stat()
	named, missing := os.Lstat(s.Path())
	return err == nil && missing == nil && os.SameFile(held, named)
}

// Release lets go of the directory. It does nothing for nil.
func (s *Shared) Release() {
	if s == nil {
		return
	}
	if unix.Flock(int(s.dir.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil && s.There() {
		_ = unix.Rmdir(s.Path()) // what a killed process left in it waits for a sweep
	}
	_ = s.dir.Close()
}
