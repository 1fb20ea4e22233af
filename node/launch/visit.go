package launch

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/node/launch/cell"
)

// Visit keeps a job's room open, so that the caller can put files there for the workers.
type Visit struct {
	l    *Launcher
	room *room
	spec Spec
}

// Visit opens the room of the job of s. The room stays until Leave.
func (l *Launcher) Visit(ctx context.Context, s Spec) (*Visit, error) {
	l.mu.Lock()
	if l.stopping {
		l.mu.Unlock()
		return nil, ErrStopped
	}
	l.starting.Add(1)
	l.mu.Unlock()
	defer l.starting.Done()
	r, err := l.enter(ctx, &s)
	if err != nil {
		return nil, err
	}
	return &Visit{l, r, s}, nil
}

// Leave ends the visit.
func (v *Visit) Leave() { v.l.leave(v.room) }

// Dir is a directory that the job's workers see. It is removed with the job.
func (v *Visit) Dir() string { return v.room.dir }

// User is the workers' user and group ID. As for os.Chown, -1 means no change from the peer's.
func (v *Visit) User() int { return v.room.user }

// Sees reports whether the job's workers can enter a directory.
func (v *Visit) Sees(dir string) bool {
	if _, err := os.Stat(dir); err != nil {
		return false
	}
	if v.spec.Trusted || v.l.report.Tier == TierProcessGroup {
		return true
	}
	if within(dir, v.l.shown(v.spec.Show)) {
		return v.l.CanShow(dir)
	}
	return !within(dir, v.l.hidden()) && (v.room.user == cell.Same || passable(dir))
}

// CanShow reports whether Spec.Show makes a directory readable for workers. That fails if they run
// as other users, cannot enter its parents, and have no mount namespace.
func (l *Launcher) CanShow(dir string) bool {
	return l.report.Tier != TierUser || l.report.Namespaces || passable(dir)
}

// shown returns those of dirs that workers may see, each as given and with links resolved. A
// directory that contains something hidden is left out.
func (l *Launcher) shown(dirs []string) []string {
	var out []string
	hidden := l.hidden()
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
	p.Show = l.shown(dirs)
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
