package launch

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/process/launch/cell"
)

// The peer's socket is closed to the processes of a job, because it grants the rights of the peer's user. Each sandbox
// has a socket instead, at which a submitted program, and whatever it or a task starts, joins the job.

// acceptPause is the pause after Accept has failed, as for want of descriptors.
const acceptPause = 100 * time.Millisecond

// Caller is a connection to the socket of a job. Nothing is known yet of the process at its other end.
type Caller struct {
	Conn    *net.UnixConn
	sandbox *sandbox
}

// Lineage says where a process comes from.
type Lineage struct {
	pids    []int // its own and those of its ancestors
	sandbox *sandbox
}

// Lineage looks up the process at the other end, which has that ID.
func (c Caller) Lineage(pid int) Lineage { return Lineage{cell.Ancestors(pid), c.sandbox} }

// IsFrom reports whether the process is a worker or a script, or descends from it.
func (l Lineage) IsFrom(p *Process) bool {
	if p.script != nil {
		return slices.Contains(l.pids, p.script.cell.PID())
	}
	return slices.Contains(l.pids, p.PID())
}

// IsFromAnyWorker reports whether a worker of the job has started the process, which may have left that worker since.
func (l Lineage) IsFromAnyWorker() bool { return slices.Contains(l.pids, l.sandbox.cell.PID()) }

// openSocket makes the socket of a sandbox that has its cell, and passes its connections to serve until the cell ends.
// It returns the path.
func (l *Launcher) openSocket(box *sandbox, serve func(Caller)) (string, error) {
	l.mu.Lock()
	l.serial++
	path := filepath.Join(filepath.Dir(box.tmp), fmt.Sprintf("%d.sock", l.serial))
	l.mu.Unlock()
	_ = os.Remove(path) // a peer that was killed may have left one
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	if err != nil {
		return "", err
	}
	if err := os.Lchown(path, box.user, box.user); err != nil {
		return "", errors.Join(err, listener.Close())
	}
	l.watchers.Go(func() {
		<-box.cell.Done()
		_ = listener.Close()
	})
	l.watchers.Go(func() {
		for {
			conn, err := listener.AcceptUnix()
			switch {
			case err == nil:
				serve(Caller{conn, box})
			case errors.Is(err, net.ErrClosed):
				return
			default:
				time.Sleep(acceptPause)
			}
		}
	})
	return path, nil
}
