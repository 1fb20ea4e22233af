package launch

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/raygo/raygo/node/launch/cell"
)

// Script is what the process of a submitted program has beyond a worker. It has a cell to itself, with the
// plan of its job's, so all that it starts can be signalled and ends with it.
type Script struct {
	cell     *cell.Cell
	listener *net.UnixListener
	dir      string
}

// Script returns nil unless the process was started with Spec.Script.
func (p *Process) Script() *Script { return p.script }

func (l *Launcher) openScript(ctx context.Context, r *room) (_ *Script, err error) {
	l.mu.Lock()
	l.serial++
	path := filepath.Join(filepath.Dir(r.tmp), fmt.Sprintf("%d.sock", l.serial))
	l.mu.Unlock()
	s := &Script{dir: r.dir}
	if s.listener, err = net.ListenUnix("unix", &net.UnixAddr{Name: path}); err != nil {
		return nil, err
	}
	plan := r.plan
	plan.Patience = 0 // the script starts elsewhere as soon as this peer is known to be dead
	if err = os.Lchown(path, r.user, r.user); err == nil {
		s.cell, err = l.openCell(ctx, plan)
	}
	if err != nil {
		return nil, errors.Join(err, s.listener.Close())
	}
	return s, nil
}

// close returns when all processes of the script are dead. It does nothing for nil.
func (s *Script) close() {
	if s != nil {
		_ = s.listener.Close()
		s.cell.End()
		<-s.cell.Done()
	}
}

// Accept waits for a connection to the script's socket. It fails once the script has ended.
func (s *Script) Accept() (*net.UnixConn, error) { return s.listener.AcceptUnix() }

// Holds reports whether a process is the script or descends from it.
func (s *Script) Holds(pid int) bool { return s.cell.Holds(pid) }

// Interrupt asks the script's processes to end. It has ended only when they all have.
func (s *Script) Interrupt() { s.cell.Interrupt() }

// Lease has the script's processes killed at a deadline, unless it is called again before.
func (s *Script) Lease(deadline time.Time) { s.cell.Lease(deadline) }

// JobDir is the directory of the script's job on this machine. It has the job's TMPDIR as "tmp".
func (s *Script) JobDir() string { return s.dir }
