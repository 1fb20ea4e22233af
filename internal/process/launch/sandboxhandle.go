package launch

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/process/launch/cell"
)

// SandboxHandle keeps a job's sandbox open, so that the caller can put files there for the workers.
type SandboxHandle struct {
	l       *Launcher
	sandbox *sandbox
}

// OpenSandbox opens the sandbox of the job of s. The sandbox stays until Leave.
func (l *Launcher) OpenSandbox(ctx context.Context, s Spec) (*SandboxHandle, error) {
	l.mu.Lock()
	if l.stopping {
		l.mu.Unlock()
		return nil, ErrStopped
	}
	l.starting.Add(1)
	l.mu.Unlock()
	defer l.starting.Done()
	box, err := l.enter(ctx, &s)
	if err != nil {
		return nil, err
	}
	return &SandboxHandle{l, box}, nil
}

// Leave releases the handle.
func (h *SandboxHandle) Leave() { h.l.leave(h.sandbox) }

// Dir is the job's directory, which its workers see. Package jobdir says what stays of it.
func (h *SandboxHandle) Dir() string { return h.sandbox.dir }

// User is the workers' user and group ID. As for os.Chown, -1 means no change from the peer's.
func (h *SandboxHandle) User() int { return h.sandbox.user }

// Sees reports whether the job's workers can enter a directory, or reach a file.
func (h *SandboxHandle) Sees(path string) bool {
	st, err := os.Stat(path)
	if err != nil {
		return false
	}
	dir := path
	if !st.IsDir() {
		dir = filepath.Dir(path)
	}
	box := h.sandbox
	if within(dir, box.show) {
		return box.user == cell.Same || h.l.CanShow(dir)
	}
	return !box.covers(path) && (box.user == cell.Same || passable(dir))
}

// CanShow reports whether Spec.Show makes a directory readable for the workers of any job. That
// fails if they run as other users, cannot enter its parents, and have no mount namespace.
func (l *Launcher) CanShow(dir string) bool {
	return l.report.Tier != TierUser || l.report.Namespaces || passable(dir)
}

// shown returns those of dirs that workers may see, each as given and with links resolved. A
// directory that contains something hidden is left out.
func shown(dirs, hidden []string) []string {
	var out []string
	for _, dir := range dirs {
		real, err := filepath.EvalSymlinks(dir)
		holds := func(secret string) bool {
			target, _ := filepath.EvalSymlinks(secret) // "" if it is not there
			return within(secret, []string{dir, real}) || target != "" && within(target, []string{real})
		}
		if err == nil && !slices.ContainsFunc(hidden, holds) {
			out = append(out, dir, real)
		}
	}
	return out
}

// show adds directories to a plan. Other users cannot pass a directory such as /root, so that is
// replaced by an empty one which has nothing but the way to what is shown.
func (l *Launcher) show(p *cell.Plan, dirs []string) {
	p.Show = dirs
	if p.User == cell.Same || !l.report.Namespaces {
		return
	}
	for _, dir := range p.Show {
		for up := filepath.Dir(dir); up != filepath.Dir(up); up = filepath.Dir(up) {
			if st, err := os.Stat(up); err == nil && st.Mode()&fs.FileMode(0o001) == 0 {
				p.Hide = append(p.Hide, up)
			}
		}
	}
}

// within reports whether path is one of dirs or lies below one.
func within(path string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(d string) bool {
		return strings.HasPrefix(path+"/", strings.TrimSuffix(d, "/")+"/")
	})
}
