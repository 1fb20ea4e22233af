package launch

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/process/launch/cell"
)

// TierOf is the tier that the workers of a job get.
func (l *Launcher) TierOf(s *Spec) Tier {
	switch {
	case s.Trusted:
		return TierProcessGroup
	case s.Own:
		return l.report.ForOwn(s.Least)
	}
	return l.report.Tier
}

// isAtHome reports whether the job is the peer's own, and nobody has asked to isolate it. Its workers are then to see
// the machine as any process of the peer's user does, except for keys and other jobs.
func (s *Spec) isAtHome() bool { return s.Own && !s.Least.AtLeast(TierLandlock) }

// plan says what the workers of a sandbox may reach. It sets box.hide.
func (l *Launcher) plan(box *sandbox, s *Spec) cell.Plan {
	p := cell.Plan{User: box.user, DataLimit: uint64(l.cfg.DataLimit), Patience: s.Cleanup}
	if box.tier == TierProcessGroup {
		return p
	}
	p.Confined, p.Landlock = true, l.report.LandlockABI
	p.KeepsRoot = s.Own && box.user == cell.Same && os.Getuid() == 0
	p.SharesIPC = s.Own && !s.Least.AtLeast(TierNamespaces)
	p.SharesSockets = s.isAtHome()
	box.hide = l.hidden(box, s.Own)
	p.Hide, p.Keep = slices.Clone(box.hide), box.dirs()
	if len(s.Show) > 0 {
		box.show = shown(s.Show, box.hide)
		l.show(&p, box.show)
	} else if _, err := os.Stat(s.Program.Name()); err == nil {
		p.Keep = append(p.Keep, s.Program.Name()) // programs that start themselves do so by name
	}
	if s.PeerHasGPUs { // the cell also serves the job's later workers, which may be given one
		p.Groups = deviceGroups()
	}
	if box.user != cell.Same && !l.report.Namespaces {
		// Landlock would also deny new files beside a hidden path, as in /tmp. So leave to the
		// files' modes what they close already. In the launcher's directories, that is all.
		p.Hide = slices.DeleteFunc(p.Hide, func(path string) bool {
			return slices.Contains(l.ownDirs(), path) || closedToOthers(path, p.Groups)
		})
	}
	return p
}

// closedToOthers reports whether the modes of a path, or of a directory above it, keep out every
// user but its owner who is in no groups but these.
func closedToOthers(path string, groups []int) bool {
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		real = path // it may be made later, in a closed directory
	}
	for ; real != filepath.Dir(real); real = filepath.Dir(real) {
		var st unix.Stat_t
		if unix.Stat(real, &st) == nil && st.Mode&0o007 == 0 && !slices.Contains(groups, int(st.Gid)) {
			return true
		}
	}
	return false
}

// covers reports whether dir is hidden from the sandbox's workers, and not shown to them again.
func (box *sandbox) covers(dir string) bool {
	real, err := filepath.EvalSymlinks(dir)
	return err == nil && (within(dir, box.hide) || within(real, box.hide)) && !within(dir, box.dirs())
}

// hidden is what the workers of a sandbox do not see.
func (l *Launcher) hidden(box *sandbox, isOwn bool) []string {
	hide := slices.Concat(l.ownDirs(), l.cfg.Hide)
	if !isOwn {
		hide = append(hide, l.cfg.HideFromOthers...)
	}
	if l.cfg.HideAlso != nil {
		hide = append(hide, l.cfg.HideAlso()...)
	}
	for _, path := range hide { // a worker can remove a link, so remember where it first led
		if target, ok := l.targets.Load(path); ok {
			hide = append(hide, target.(string))
		} else if target, err := filepath.EvalSymlinks(path); err == nil && target != path {
			l.targets.Store(path, target)
			hide = append(hide, target)
		}
	}
	if box.user != cell.Same {
		return hide
	}
	// These sockets trust any process of this user. A worker could use them to start a program
	// outside its cell.
	id := fmt.Sprint(os.Getuid())
	hide = append(hide, "/run/user/"+id, "/tmp/tmux-"+id, "/run/screen/S-"+os.Getenv("USER"),
		"/run/docker.sock", "/run/podman/podman.sock", "/run/containerd/containerd.sock")
	dir := os.Getenv("XDG_RUNTIME_DIR")
	if st, err := os.Stat(dir); err == nil && filepath.IsAbs(dir) && st.Mode().Perm()&0o077 == 0 {
		hide = append(hide, dir) // only if it is private: in some containers it is /tmp
	}
	return hide
}

// deviceGroups are the groups that may use the machine's GPUs.
func deviceGroups() []int {
	var groups []int
	for _, pattern := range []string{"/dev/nvidia*", "/dev/dri/render*", "/dev/kfd"} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			continue
		}
		for _, f := range files {
			var st unix.Stat_t
			if unix.Stat(f, &st) == nil && st.Mode&0o060 != 0 && st.Gid != 0 {
				groups = append(groups, int(st.Gid))
			}
		}
	}
	return groups
}

// passable reports whether every user can enter a directory, along with all its parents.
func passable(dir string) bool {
	real, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return false
	}
	for ; ; real = filepath.Dir(real) {
		if st, err := os.Stat(real); err != nil || !st.IsDir() || st.Mode()&fs.FileMode(0o001) == 0 {
			return false
		}
		if real == filepath.Dir(real) {
			return true
		}
	}
}
