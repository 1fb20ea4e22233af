package launch

import (
	"context"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/node/launch/cell"
)

// room holds the workers of one job: its cell, and its directory.
type room struct {
	job raygo.JobID
	// temporary is a directory that goes with the room.
	temporary string
	tier      Tier
	user      int           // of the workers; cell.Same for the peer's
	ready     chan struct{} // closed when the fields below are set
	dir       string        // the job's directory: that of Spec.JobDir, or else temporary
	release   func()        // gives dir back; may be nil
	tmp       string        // the workers' TMPDIR
	hide      []string      // what its workers do not see
	show      []string      // what they may read all the same
	// landlock says that Landlock denies what is hidden, rather than mounts.
	landlock bool
	// plan is what the room's cell was opened with. A script's cell gets the same.
	plan cell.Plan
	cell *cell.Cell
	// socket is the path of the room's socket. If it is empty, socketErr may say why. Workers run all the same.
	socket    string
	socketErr error
	// err is why the room could not be set up. cell is nil then.
	err error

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
			job: s.Job, tier: l.TierOf(s), user: cell.Same, ready: make(chan struct{}),
			temporary: filepath.Join(l.dir.path, fmt.Sprint(l.serial)),
		}
		if r.tier == TierUser {
			r.user = l.userFor(s.Job)
		}
		l.rooms[s.Job] = r
		l.watchers.Add(1)
	}
	r.workers++
	l.mu.Unlock()
	if fresh {
		r.cell, r.err = l.furnish(ctx, r, s)
		if r.err == nil && s.Serve != nil {
			r.socket, r.socketErr = l.openSocket(r, s.Serve)
		}
		if r.socketErr != nil {
			l.log.Warn("processes that tasks start cannot join their job", "job", r.job, "err", r.socketErr)
		}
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
	if !from.mapped() {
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

// furnish makes the room's directories and its cell.
func (l *Launcher) furnish(ctx context.Context, r *room, s *Spec) (*cell.Cell, error) {
	if err := l.makeDirs(r, s); err != nil {
		return nil, err
	}
	r.plan = l.plan(r, s)
	r.landlock = !l.report.Namespaces && len(r.plan.Hide) > 0 && r.plan.Landlock > 0
	return l.openCell(ctx, r.plan)
}

// kindFor chooses the namespaces of a cell. Programs name files, locks and shared memory by their process ID, so a job
// that shares those with the machine must share its process IDs too.
func (l *Launcher) kindFor(p *cell.Plan) cell.Kind {
	switch {
	case !p.Confined || !l.report.Namespaces:
		return cell.Plain
	case p.SharesIPC && platform.SeesOwnProcesses(): // such a cell finds the job's processes in /proc
		return cell.OwnMounts
	}
	return cell.OwnProcesses
}

func (l *Launcher) openCell(ctx context.Context, p cell.Plan) (*cell.Cell, error) {
	kind := l.kindFor(&p)
	if b := l.takeSpare(kind); b != nil {
		if c, err := b.Open(ctx, p); err == nil || ctx.Err() != nil {
			return c, err
		} // otherwise the spare may have been killed: start a new one
	}
	b, err := kind.Begin()
	if err != nil {
		return nil, err
	}
	return b.Open(ctx, p)
}

// spareWait delays the next spare cell after a job starts, because the job's first workers need the
// CPUs more.
const spareWait = 100 * time.Millisecond

// takeSpare takes the spare cell if it is of the right kind. Otherwise it returns nil. The next spare is of that kind.
func (l *Launcher) takeSpare(kind cell.Kind) *cell.Blank {
	if kind == cell.Plain && l.report.Namespaces {
		return nil // a peer has one trusted job, which starts its own cell
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case l.wanted <- kind:
	default: // the last one is not replaced yet
	}
	b := l.spare
	if b == nil || b.Kind() != kind {
		return nil
	}
	l.spare = nil
	return b
}

// keepSpare keeps one cell started in advance, until ctx ends.
func (l *Launcher) keepSpare(ctx context.Context) {
	defer l.Close()
	var err error
	if !l.report.Namespaces { // otherwise the probe has left the first
		err = l.renewSpare(cell.Plain)
	}
	for err == nil {
		select {
		case <-ctx.Done():
			return
		case kind := <-l.wanted:
			if beat.Sleep(ctx, spareWait) {
				err = l.renewSpare(kind)
			}
		}
	}
	l.log.Warn("sandboxes are no longer started in advance", "err", err)
}

// renewSpare starts a spare cell, unless there is one of that kind.
func (l *Launcher) renewSpare(kind cell.Kind) error {
	l.mu.Lock()
	fits := l.spare != nil && l.spare.Kind() == kind
	l.mu.Unlock()
	if fits {
		return nil
	}
	l.Close()
	b, err := kind.Begin()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.spare = b
	return err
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
	l.templates.forgetRoom(r)
	if l.cfg.Groups != nil {
		l.cfg.Groups.Sweep() // processes that workers left behind have kept their groups until now
	}
	if err := r.removeDirs(); err != nil {
		l.log.Warn("cannot remove the temporary directory of a job", "job", r.job, "err", err)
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
