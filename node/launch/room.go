package launch

import (
	"context"
	"encoding/binary"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/launch/cell"
)

// room holds the workers of one job: its cell, and the parent of their temporary directories.
type room struct {
	job   raygo.JobID
	dir   string
	user  int           // of the workers; cell.Same for the peer's
	ready chan struct{} // closed when the three below are set
	hide  []string      // what its workers do not see
	cell  *cell.Cell
	err   error

	// Launcher.mu guards the rest.
	workers int  // running or starting
	over    bool // the job has ended
}

// enter finds the room of a worker's job, or makes it, and counts the worker in.
func (l *Launcher) enter(ctx context.Context, s *Spec) (*room, error) {
	l.mu.Lock()
	r := l.rooms[s.Job]
	fresh := r == nil
	if fresh {
		l.serial++
		r = &room{
			job: s.Job, user: cell.Same, ready: make(chan struct{}),
			dir: filepath.Join(l.dir.path, fmt.Sprint("job-", l.serial)),
		}
		if !s.Trusted && l.report.Tier == TierUser {
			r.user = l.userFor(s.Job)
		}
		l.rooms[s.Job] = r
		l.watchers.Add(1)
	}
	r.workers++
	l.mu.Unlock()
	if fresh {
		r.cell, r.err = l.furnish(ctx, r, s)
		close(r.ready)
		go l.clear(r)
	}
	select {
	case <-r.ready:
	case <-ctx.Done():
		l.leave(r)
		return nil, ctx.Err()
	}
	if r.err != nil {
		l.leave(r)
		return nil, r.err
	}
	return r, nil
}

// userFor draws a user that no other job here has. l.mu is held.
func (l *Launcher) userFor(job raygo.JobID) int {
	from := jobUsers[0]
	if !mapped("/proc/self/uid_map", from) || !mapped("/proc/self/gid_map", from) {
		from = jobUsers[1]
	}
	n := int(binary.BigEndian.Uint32(job[:]) >> 1)
	for try := range from.count {
		user, taken := from.first+(n+try)%from.count, false
		for _, r := range l.rooms {
			taken = taken || r.user == user
		}
		if !taken {
			return user
		}
	}
	return from.first // there are more jobs than users
}

// furnish makes the room's directory and its cell.
func (l *Launcher) furnish(ctx context.Context, r *room, s *Spec) (*cell.Cell, error) {
	// The workers must not own this directory, or they could replace the next worker's directory in
	// it.
	if err := os.Mkdir(r.dir, 0o711); err != nil {
		return nil, err
	}
	p := cell.Plan{User: r.user, DataLimit: uint64(l.cfg.DataLimit), Patience: s.Cleanup}
	if l.cfg.MaxTier.AtLeast(TierLandlock) {
		p.Landlock = l.report.LandlockABI
	}
	if !s.Trusted && l.cfg.MaxTier.AtLeast(TierLandlock) {
		p.Confined = true
		r.hide = l.hidden()
		p.Hide, p.Keep = r.hide, []string{r.dir}
		if len(s.Show) > 0 {
			l.show(&p, s.Show)
		} else if _, err := os.Stat(s.Program.Name()); err == nil {
			p.Keep = append(p.Keep, s.Program.Name()) // programs that start themselves do so by name
		}
		if s.PeerHasGPUs { // the cell also serves the job's later workers, which may be given one
			p.Groups = deviceGroups()
		}
	}
	namespaces := p.Confined && l.report.Namespaces
	if b := l.takeSpare(namespaces); b != nil {
		if c, err := b.Open(ctx, p); err == nil || ctx.Err() != nil {
			return c, err
		} // otherwise the spare may have been killed: start a new one
	}
	b, err := cell.Begin(namespaces)
	if err != nil {
		return nil, err
	}
	return b.Open(ctx, p)
}

// covers reports whether dir is hidden from the room's workers, and not shown to them again.
func (r *room) covers(dir string) bool {
	real, err := filepath.EvalSymlinks(dir)
	return err == nil && (within(dir, r.hide) || within(real, r.hide)) && !within(dir, []string{r.dir})
}

// spareWait delays the next spare cell after a job starts, because the job's first workers need the
// CPUs more.
const spareWait = 100 * time.Millisecond

// takeSpare takes the spare cell if it is of the right kind. Otherwise it returns nil.
func (l *Launcher) takeSpare(namespaces bool) *cell.Blank {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.spare
	if b == nil || b.Namespaces() != namespaces {
		return nil
	}
	l.spare = nil
	select {
	case l.taken <- struct{}{}:
	default: // the last one is not replaced yet
	}
	return b
}

// keepSpare keeps one cell started in advance, until ctx ends.
func (l *Launcher) keepSpare(ctx context.Context) {
	defer l.Close()
	for need := !l.report.Namespaces; ctx.Err() == nil; need = true { // the probe may have left the first
		if need {
			// The spare has namespaces if they are available. Trusted jobs then start their own cell.
			b, err := cell.Begin(l.report.Namespaces)
			if err != nil {
				l.log.Warn("no cell is begun ahead of need any more", "err", err)
				return
			}
			l.mu.Lock()
			l.spare = b
			l.mu.Unlock()
		}
		select {
		case <-l.taken:
		case <-ctx.Done():
		}
		select {
		case <-time.After(spareWait):
		case <-ctx.Done():
		}
	}
}

// hidden is what workers do not see.
func (l *Launcher) hidden() []string {
	hide := append([]string{l.dir.path}, l.cfg.Hide...)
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
	if os.Getuid() == 0 && l.report.Tier == TierUser {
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

// leave counts a worker out. The last one of a job that has ended closes its room.
func (l *Launcher) leave(r *room) {
	l.mu.Lock()
	r.workers--
	end := r.over && r.workers == 0
	l.mu.Unlock()
	if end {
		r.end()
	}
}

// EndJob kills the processes that a job's workers left behind, once the workers have ended. It does
// not wait.
func (l *Launcher) EndJob(job raygo.JobID) {
	l.mu.Lock()
	r := l.rooms[job]
	end := r != nil && r.workers == 0
	if r != nil {
		r.over = true
	}
	l.mu.Unlock()
	if end {
		r.end()
	}
}

// end waits until the room is set up, then kills all its processes.
func (r *room) end() {
	<-r.ready
	if r.cell != nil {
		r.cell.End()
	}
}

// clear waits for a room's cell to end, then removes the room.
func (l *Launcher) clear(r *room) {
	defer l.watchers.Done()
	if r.cell != nil {
		<-r.cell.Done()
	}
	l.forget(r)
	if l.cfg.Groups != nil {
		l.cfg.Groups.Sweep() // processes that workers left behind have kept their groups until now
	}
	if err := os.RemoveAll(r.dir); err != nil {
		l.log.Warn("the temporary directory of a job stays", "job", r.job, "err", err)
	}
}

// IsWorker reports whether a process is a worker of any peer, or a descendant of one.
func IsWorker(pid int) (bool, error) { return cell.Holds(pid) }

// forget unregisters a room, so that the job's next worker gets a new one.
func (l *Launcher) forget(r *room) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rooms[r.job] == r {
		delete(l.rooms, r.job)
	}
}

// open returns the first of dirs that every user can enter, along with all its parents.
func open(dirs ...string) (string, error) {
	for _, dir := range dirs {
		if passable(dir) {
			return dir, nil
		}
	}
	return "", fmt.Errorf("none of %s can be entered by other users, as workers are: "+
		"set TMPDIR to a directory that can", strings.Join(dirs, ", "))
}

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
