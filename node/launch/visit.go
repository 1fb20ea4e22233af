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
	return &Visit{l, r}, nil
}

// Leave ends the visit.
func (v *Visit) Leave() { v.l.leave(v.room) }

// Dir is the job's directory, which its workers see. Package jobdir says what stays of it.
func (v *Visit) Dir() string { return v.room.dir }

// User is the workers' user and group ID. As for os.Chown, -1 means no change from the peer's.
func (v *Visit) User() int { return v.room.user }

// Sees reports whether the job's workers can enter a directory, or reach a file.
func (v *Visit) Sees(path string) bool {
	st, err := os.Stat(path)
	if err != nil {
		return false
	}
	dir := path
	if !st.IsDir() {
		dir = filepath.Dir(path)
	}
	r := v.room
	if within(dir, r.show) {
		return r.user == cell.Same || v.l.CanShow(dir)
	}
	return !r.covers(path) && (r.user == cell.Same || passable(dir))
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
