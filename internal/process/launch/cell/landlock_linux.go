//go:build !portable

package cell

import (
	"fmt"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Rights that Landlock denies under hidden directories. Listing stays allowed, or their parents
// could not be listed either.
const (
	fileRights = unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_WRITE_FILE
	dirRights  = unix.LANDLOCK_ACCESS_FS_REMOVE_DIR | unix.LANDLOCK_ACCESS_FS_REMOVE_FILE |
		unix.LANDLOCK_ACCESS_FS_MAKE_DIR | unix.LANDLOCK_ACCESS_FS_MAKE_REG | unix.LANDLOCK_ACCESS_FS_MAKE_SYM |
		unix.LANDLOCK_ACCESS_FS_MAKE_FIFO | unix.LANDLOCK_ACCESS_FS_MAKE_SOCK
	moving     = unix.LANDLOCK_ACCESS_FS_REFER    // since version 2; below it moving is never allowed
	truncating = unix.LANDLOCK_ACCESS_FS_TRUNCATE // since version 3
)

// LandlockABI asks the kernel for its version of Landlock.
func LandlockABI() (int, error) {
	n, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	if errno != 0 {
		return 0, fmt.Errorf("landlock: %w", errno)
	}
	return int(n), nil
}

// landlock gives the calling thread a domain of its own, with the features that the kernel has.
// Processes of one domain cannot trace those of another, nor look into them.
func (p *Plan) landlock() error {
	attr := unix.LandlockRulesetAttr{}
	size := unsafe.Sizeof(attr.Handled_access_fs)
	if p.Landlock >= ScopeABI {
		attr.Scoped = unix.LANDLOCK_SCOPE_SIGNAL
		if !p.SharesSockets {
			attr.Scoped |= unix.LANDLOCK_SCOPE_ABSTRACT_UNIX_SOCKET
		}
		size = unsafe.Offsetof(attr.Scoped) + unsafe.Sizeof(attr.Scoped)
	}
	var hide []string
	if len(p.Hide) > 0 && !p.Namespaces && p.Landlock > 0 {
		hide = resolved(append(p.Hide, groups))
	}
	if len(hide) > 0 {
		attr.Handled_access_fs = fileRights | dirRights
		if p.Landlock >= 2 {
			attr.Handled_access_fs |= moving
		}
		if p.Landlock >= 3 {
			attr.Handled_access_fs |= truncating
		}
	}
	if attr.Handled_access_fs == 0 && attr.Scoped == 0 {
		return nil
	}
	n, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&attr)), size, 0)
	if errno != 0 {
		return fmt.Errorf("landlock: make rules: %w", errno)
	}
	rules := int(n)
	defer unix.Close(rules)
	if len(hide) > 0 {
		for _, path := range append(allowed("/", hide), resolved(p.Keep)...) {
			if err := allow(rules, path, attr.Handled_access_fs); err != nil {
				return err
			}
		}
		for _, path := range append([]string{groups}, p.Show...) {
			if err := allow(rules, path, unix.LANDLOCK_ACCESS_FS_READ_FILE); err != nil {
				return err
			}
		}
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, uintptr(rules), 0, 0); errno != 0 {
		return fmt.Errorf("landlock: restrict: %w", errno)
	}
	return nil
}

// allowed lists what to allow so that everything under dir is, except hide: the
// siblings along the way to each of them.
func allowed(dir string, hide []string) []string {
	if slices.Contains(hide, dir) {
		return nil
	}
	if !slices.ContainsFunc(hide, func(h string) bool { return below(h, dir) }) {
		return []string{dir}
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil
	}
	var out []string
	for _, e := range entries {
		path := dir + "/" + e.Name()
		if dir == "/" {
			path = "/" + e.Name()
		}
		out = append(out, allowed(path, hide)...)
	}
	return out
}

// allow adds a rule for path. Paths that vanished or cannot be opened need none.
func allow(rules int, path string, rights uint64) error {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return fmt.Errorf("landlock: %s: %w", path, err)
	}
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFLNK:
		return nil // a link is checked as what it points to
	case unix.S_IFDIR:
	default:
		rights &= fileRights | truncating
	}
	rule := unix.LandlockPathBeneathAttr{Allowed_access: rights, Parent_fd: int32(fd)}
	_, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, uintptr(rules), unix.LANDLOCK_RULE_PATH_BENEATH,
		uintptr(unsafe.Pointer(&rule)), 0, 0, 0)
	if errno != 0 {
		return fmt.Errorf("landlock: allow %s: %w", path, errno)
	}
	return nil
}
