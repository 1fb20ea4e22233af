package launch

import (
	"context"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/launch/cell"
)

// sandbox holds the workers of one job: its cell, and its directory.
type sandbox struct {
	job model.JobID
	// temporary is a directory that goes with the sandbox.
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
	// plan is what the sandbox's cell was opened with. A script's cell gets the same.
	plan cell.Plan
	cell *cell.Cell
	// hasHome says that the workers cannot use the home of the peer's user, so $HOME is in the job's directory.
	hasHome bool
	// socket is the path of the sandbox's socket. If it is empty, socketErr may say why. Workers run all the same.
	socket    string
	socketErr error
	// err is why the sandbox could not be set up. cell is nil then.
	err error
	// unshared has the reasons that sayUnshared has given, which are a few constants.
	unshared sync.Map

	// Launcher.mu guards the rest.
	workers int  // running or starting
	over    bool // the job has ended
}

// enter finds the sandbox of a worker's job, or makes it, and counts the worker in.
func (l *Launcher) enter(ctx context.Context, s *Spec) (*sandbox, error) {
	l.mu.Lock()
	box := l.sandboxes[s.Job]
	fresh := box == nil
	if fresh {
		l.serial++
		box = &sandbox{
			job: s.Job, tier: l.TierOf(s), user: cell.Same, ready: make(chan struct{}),
			temporary: filepath.Join(l.dir.path, fmt.Sprint(l.serial)),
		}
		if box.tier == TierUser {
			box.user = l.userFor(s.Job)
		}
		box.hasHome = box.tier == TierUser || box.tier != TierProcessGroup && !s.Own
		l.sandboxes[s.Job] = box
		l.watchers.Add(1)
	}
	box.workers++
	l.mu.Unlock()
	if fresh {
		box.cell, box.err = l.furnish(ctx, box, s)
		if box.err == nil && s.Serve != nil {
			box.socket, box.socketErr = l.openSocket(box, s.Serve)
		}
		if box.socketErr != nil {
			l.log.Warn("processes that tasks start cannot join their job", "job", box.job, "err", box.socketErr)
		}
		close(box.ready)
		go l.clear(box)
	}
	select {
	case <-box.ready:
	case <-ctx.Done():
		l.leave(box)
		return nil, ctx.Err()
	}
	if box.err != nil {
		l.leave(box)
		return nil, box.err
	}
	return box, nil
}

// userFor draws a user that no other job here has. l.mu is held.
func (l *Launcher) userFor(job model.JobID) int {
	from := jobUsers[0]
	if !from.mapped() {
		from = jobUsers[1]
	}
	n := int(binary.BigEndian.Uint32(job[:]) >> 1)
	for try := range from.count {
		user, taken := from.first+(n+try)%from.count, false
		for _, box := range l.sandboxes {
			taken = taken || box.user == user
		}
		if !taken {
			return user
		}
	}
	return from.first // there are more jobs than users
}

// furnish makes the sandbox's directories and its cell.
func (l *Launcher) furnish(ctx context.Context, box *sandbox, s *Spec) (*cell.Cell, error) {
	if err := l.makeDirs(box, s); err != nil {
		return nil, err
	}
	box.plan = l.plan(box, s)
	box.landlock = !l.report.Namespaces && len(box.plan.Hide) > 0 && box.plan.Landlock > 0
	return l.openCell(ctx, box.plan)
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

// leave counts a worker out. The last one of a job that has ended closes its sandbox.
func (l *Launcher) leave(box *sandbox) {
	l.mu.Lock()
	box.workers--
	end := box.over && box.workers == 0
	l.mu.Unlock()
	if end {
		box.end()
	}
}

// EndJob kills the processes that a job's workers left behind, once the workers have ended. It does
// not wait.
func (l *Launcher) EndJob(job model.JobID) {
	l.mu.Lock()
	box := l.sandboxes[job]
	end := box != nil && box.workers == 0
	if box != nil {
		box.over = true
	}
	l.mu.Unlock()
	if end {
		box.end()
	}
}

// end waits until the sandbox is set up, then kills all its processes.
func (box *sandbox) end() {
	<-box.ready
	if box.cell != nil {
		box.cell.End()
	}
}

// clear waits for a sandbox's cell to end, then removes the sandbox.
func (l *Launcher) clear(box *sandbox) {
	defer l.watchers.Done()
	if box.cell != nil {
		<-box.cell.Done()
	}
	l.forget(box)
	l.forkServers.forgetSandbox(box)
	if l.cfg.Groups != nil {
		l.cfg.Groups.Sweep() // processes that workers left behind have kept their groups until now
	}
	if err := box.removeDirs(); err != nil {
		l.log.Warn("cannot remove the temporary directory of a job", "job", box.job, "err", err)
	}
}

// IsWorker reports whether a process is a worker of any peer, or a descendant of one.
func IsWorker(pid int) (bool, error) { return cell.Holds(pid) }

// forget unregisters a sandbox, so that the job's next worker gets a new one.
func (l *Launcher) forget(box *sandbox) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sandboxes[box.job] == box {
		delete(l.sandboxes, box.job)
	}
}
