//go:build !portable

package cell

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// harmless are the flags of mounts that hold no programs.
const harmless = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC

// groups is where control groups are, if there are any.
const groups = "/sys/fs/cgroup"

// furnish makes the mounts that are the same for every job. Later mounts of the machine still reach
// workers.
func furnish() error {
	if _, err := unix.PidfdOpen(os.Getpid(), 0); err != nil {
		return fmt.Errorf("name processes across namespaces (Linux 5.3): %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_SLAVE|unix.MS_REC, ""); err != nil {
		return fmt.Errorf("part from the mounts of the machine: %w", err)
	}
	if err := mountOwn("/dev/pts", "devpts", "newinstance,ptmxmode=0666,mode=0620"); err != nil { // hides terminals
		return err
	}
	if err := tryOwnIPC(); err != nil {
		return err
	}
	// Users may have control groups of their own, with which a task could end its peer.
	if err := readOnly(groups, unix.AT_RECURSIVE); err != nil && !errors.Is(err, unix.ENOENT) &&
		!errors.Is(err, unix.EINVAL) {
		return fmt.Errorf("close control groups: %w", err)
	}
	if os.Getpid() != 1 {
		return nil // the machine's /proc has the right process IDs
	}
	// This fails for an ordinary user in a container that masks parts of /proc. Workers then see
	// the machine's /proc, but can open only their own entries.
	_ = unix.Mount("proc", "/proc", "proc", harmless, "")
	return nil
}

// mountOwn mounts a new file system over a directory, if the machine has that.
func mountOwn(dir, kind, options string) error {
	err := unix.Mount(kind, dir, kind, unix.MS_NOSUID|unix.MS_NOEXEC, options)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("mount %s: %w", dir, err)
	}
	return nil
}

// kept is a path inside a hidden directory that stays visible.
type kept struct {
	path     string
	fd       int
	dir      bool
	writable bool
}

// hide empties the paths in Hide, except for those in Keep and Show.
func (p *Plan) hide() error {
	defer unix.Umask(unix.Umask(0o022)) // other users must be able to enter the new directories
	hidden := outermost(p.Hide)
	var again []kept
	defer func() {
		for _, k := range again {
			_ = unix.Close(k.fd)
		}
	}()
	for i, path := range append(resolved(p.Keep), tops(slices.Clone(p.Show))...) {
		if !slices.ContainsFunc(hidden, func(h string) bool { return below(path, h) }) {
			continue
		}
		fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue // raygo run removes its program when the driver ends
		} else if err != nil {
			return fmt.Errorf("keep %s: %w", path, err)
		}
		st, err := os.Stat(path)
		dir := err == nil && st.IsDir()
		again = append(again, kept{path, fd, dir, dir && i < len(p.Keep)})
	}
	var dirs []string
	for _, path := range hidden {
		keeps := slices.ContainsFunc(again, func(k kept) bool { return below(k.path, path) })
		if err := cover(path, keeps); err != nil {
			return fmt.Errorf("hide %s: %w", path, err)
		}
		if keeps {
			dirs = append(dirs, path)
		}
	}
	for _, k := range again {
		if err := k.restore(); err != nil && (k.dir || !errors.Is(err, fs.ErrNotExist)) {
			return fmt.Errorf("keep %s: %w", k.path, err)
		}
	}
	for _, dir := range dirs {
		if err := unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY|harmless, ""); err != nil {
			return fmt.Errorf("hide %s: %w", dir, err)
		}
	}
	if p.User == Same {
		return anchor(hidden)
	}
	return nil
}

// anchor mounts the directories above the hidden paths onto themselves, because a mount point cannot
// be renamed. Otherwise a worker could move a key to a name that the next job's cell does not hide.
func anchor(hidden []string) error {
	var dirs []string
	for _, path := range hidden {
		for dir := filepath.Dir(path); dir != "/"; dir = filepath.Dir(dir) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	for _, dir := range slices.Compact(dirs) {
		var st unix.Stat_t
		up := filepath.Dir(dir)
		if unix.Stat(up, &st) == nil && int(st.Uid) != os.Getuid() && st.Mode&0o022 == 0 {
			continue // only another user can rename it
		}
		if err := unlessOutOfReach(dir, unix.Mount(dir, dir, "", unix.MS_BIND|unix.MS_REC, "")); err != nil {
			return fmt.Errorf("keep %s in its place: %w", dir, err)
		}
	}
	return nil
}

// unmapped is the owner that other users' files seem to have inside a user namespace.
const unmapped = 65534

// unlessOutOfReach returns err, or nil if it means that workers cannot get at path either. A closed
// directory of our own does not count: a worker may have closed it, and can open it again.
func unlessOutOfReach(path string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	var st unix.Stat_t
	last := path
	for unix.Stat(last, &st) != nil && last != "/" {
		last = filepath.Dir(last)
	}
	ours := int(st.Uid) == os.Getuid() && (st.Uid != unmapped || st.Mode&unix.S_IXUSR == 0)
	switch {
	case last == path:
		return err
	case ours && !Can(unix.CAP_DAC_OVERRIDE): // no mode stops root, but NFS or FUSE may
		return fmt.Errorf("%w; try chmod u+x %s", err, last)
	}
	return nil
}

// cover mounts /dev/null over a file, or an empty tmpfs over a directory. It skips paths that are
// missing or closed by another user. Another peer's path may also vanish at any moment.
func cover(path string, writable bool) error {
	st, err := os.Stat(path)
	switch {
	case err != nil:
	case !st.IsDir():
		err = unix.Mount(os.DevNull, path, "", unix.MS_BIND, "")
	case writable:
		err = unix.Mount("hidden", path, "tmpfs", harmless, "mode=755,size=64k")
	default:
		err = unix.Mount("hidden", path, "tmpfs", harmless|unix.MS_RDONLY, "mode=755,size=64k")
	}
	return unlessOutOfReach(path, err)
}

// restore mounts a kept path back in its place.
func (k *kept) restore() error {
	if err := os.MkdirAll(filepath.Dir(k.path), 0o755); err != nil {
		return err
	}
	var err error
	if k.dir {
		err = os.Mkdir(k.path, 0o755)
	} else {
		err = os.WriteFile(k.path, nil, 0o444)
	}
	if err != nil {
		return err
	}
	if err := unix.Mount(fmt.Sprintf("/proc/self/fd/%d", k.fd), k.path, "", unix.MS_BIND|unix.MS_REC, ""); err != nil ||
		k.writable {
		return err
	}
	return readOnly(k.path, 0)
}

// readOnly makes a mount read-only. It does nothing on kernels before 5.12.
func readOnly(path string, flags uint) error {
	err := unix.MountSetattr(unix.AT_FDCWD, path, flags, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY})
	if errors.Is(err, unix.ENOSYS) {
		return nil
	}
	return err
}

// program returns the path by which to execute the program at fd. It prefers the read-only mount
// from Keep. Jobs share the file, and a worker could otherwise change it through /proc/self/exe.
func (p *Plan) program(fd int) string {
	link := fmt.Sprintf("/proc/self/fd/%d", fd)
	if !p.Namespaces {
		return link
	}
	given, err := os.Stat(link)
	for _, path := range p.Keep {
		if st, missing := os.Stat(path); err == nil && missing == nil && !st.IsDir() && os.SameFile(st, given) {
			return path
		}
	}
	return link
}

// resolved makes the paths absolute and free of links, so that they compare.
func resolved(paths []string) []string {
	var out []string
	for _, p := range paths {
		if real, err := filepath.EvalSymlinks(p); err == nil {
			p = real
		}
		if abs, err := filepath.Abs(p); err == nil {
			p = abs
		}
		out = append(out, p)
	}
	return out
}

// outermost are the paths that lie in none of the others.
func outermost(paths []string) []string { return tops(resolved(paths)) }

// tops is outermost for paths as they are written. It reorders them.
func tops(paths []string) []string {
	slices.Sort(paths)
	var out []string
	for _, p := range slices.Compact(paths) {
		if !slices.ContainsFunc(out, func(o string) bool { return below(p, o) }) {
			out = append(out, p)
		}
	}
	return out
}

// below reports whether path lies in dir or one of its directories.
func below(path, dir string) bool { return strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/") }
