package launch

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/process/launch/cell"
)

// Script is what the process of a submitted program has beyond a worker. It has a cell to itself, with the
// plan of its job's, so all that it starts can be signalled and ends with it.
type Script struct {
	cell *cell.Cell
	// stopSignal is 0 unless the program's variables name one.
	stopSignal unix.Signal
}

// Script returns nil unless the process was started with Spec.Script.
func (p *Process) Script() *Script { return p.script }

func (l *Launcher) openScript(ctx context.Context, box *sandbox) (*Script, error) {
	if box.socketErr != nil {
		return nil, fmt.Errorf("make the socket of the job: %w", box.socketErr)
	}
	plan := box.plan
	plan.Patience = 0 // the script starts elsewhere as soon as this peer is known to be dead
	c, err := l.openCell(ctx, plan)
	if err != nil {
		return nil, err
	}
	return &Script{cell: c}, nil
}

// stopSignalOf returns the signal that a program's environment asks for by Ray's variable, or 0.
func stopSignalOf(env []string) unix.Signal {
	name := variablesOf(env)["RAY_JOB_STOP_SIGNAL"]
	return map[string]unix.Signal{"SIGINT": unix.SIGINT, "SIGTERM": unix.SIGTERM}[name]
}

// close returns when all processes of the script are dead. It does nothing for nil.
func (s *Script) close() {
	if s != nil {
		s.cell.End()
		<-s.cell.Done()
	}
}

// Interrupt asks the script's processes to end. It has ended only when they all have.
func (s *Script) Interrupt() { s.cell.InterruptWith(s.stopSignal) }

// Lease has the script's processes killed at a deadline, unless it is called again before.
func (s *Script) Lease(deadline time.Time) { s.cell.Lease(deadline) }
