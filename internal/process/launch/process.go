package launch

import (
	"fmt"
	"net"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform/meter"
	"github.com/raygo/raygo/internal/process/cgroup"
	"github.com/raygo/raygo/internal/process/launch/cell"
)

// drainWait is how long to keep reading a dead worker's output if one of its children still holds
// the pipe.
const drainWait = 2 * time.Second

// Process is one worker.
type Process struct {
	l       *Launcher
	sandbox *sandbox
	started *cell.Started
	script  *Script // nil for a worker of tasks
	moved   bool    // isolation keeps it out of the driver's directory
	conn    *net.UnixConn
	out     *output
	err     *output
	limit   *cgroup.Limit // nil: its memory is not bounded
	done    chan struct{}
	exit    Exit // set before done is closed
}

func newProcess(l *Launcher, box *sandbox, s *Spec, started *cell.Started, w *wires) *Process {
	p := &Process{l: l, sandbox: box, started: started, conn: w.conn, done: make(chan struct{})}
	base := ""
	if l.cfg.LogDir != "" {
		base = filepath.Join(l.cfg.LogDir, fmt.Sprintf("worker-%s-%d", s.Job, started.PID))
	}
	p.out = newOutput(w.out, false, s.Output, base, ".out", l.log)
	p.err = newOutput(w.err, true, s.Output, base, ".err", l.log)
	p.out.part, p.err.part = s.OutputPart, s.OutputPart
	p.out.before, p.err.before = s.BeforeOutput, s.BeforeOutput
	return p
}

// workerNeeds is what a worker may use besides the memory that its tasks asked for: the program
// itself, and its page tables for the store.
const workerNeeds = 64 << 20

// limitMemory puts a worker that has just started, and has no task yet, into a control group with a memory limit.
func (p *Process) limitMemory(bytes int64) {
	if bytes <= 0 || p.l.cfg.Groups == nil {
		return
	}
	var err error
	if p.limit, err = p.l.cfg.Groups.Limit(p.started.PID, bytes+workerNeeds); err != nil {
		p.l.log.Warn("the memory limit of a worker is not enforced", "pid", p.started.PID, "err", err)
	}
}

// removeLimit removes the process's control group, and reports whether it was killed for exceeding its limit.
func (p *Process) removeLimit() (exceeded bool) {
	if p.limit == nil {
		return false
	}
	exceeded = p.limit.Exceeded()
	if err := p.limit.Remove(); err != nil {
		p.l.log.Warn("cannot remove a worker's control group", "err", err)
	}
	return exceeded
}

// begin reads and watches the process until it has ended.
func (p *Process) begin() {
	go p.out.run()
	go p.err.run()
	go p.watch()
}

// PID is the process's ID as the peer sees it. It may have another in its own namespace.
func (p *Process) PID() int { return p.started.PID }

// Conn is the peer's end of the worker's connection. The caller closes it; what
// the worker wrote before its end can still be read afterwards.
func (p *Process) Conn() *net.UnixConn { return p.conn }

// Done is closed when the process is reaped, its group dead and its output read.
func (p *Process) Done() <-chan struct{} { return p.done }

// Exit says how the process ended. It waits for Done.
func (p *Process) Exit() Exit {
	<-p.done
	return p.exit
}

// Kill ends the process and its process group, at once. It does not wait. Processes that have left
// the group end with the job, and those of a script at once too.
func (p *Process) Kill() {
	if p.script != nil {
		p.script.cell.End()
		return
	}
	p.sandbox.cell.Kill(p.started)
}

// TieDescendants has all that the process starts end with it, also outside its process group.
func (p *Process) TieDescendants() { p.sandbox.cell.TieDescendants(p.started) }

// DrainOutput passes on, to Spec.Output, what the worker has written so far. When
// it returns, every whole line written before the call was passed on.
func (p *Process) DrainOutput() {
	p.out.drain()
	p.err.drain()
}

// RSS is the memory the process has in use, in bytes; 0 when it has ended.
func (p *Process) RSS() int64 {
	m, _ := meter.MemoryOf(p.started.PID)
	return m.Resident
}

// watch waits for the process and clears up after it.
func (p *Process) watch() {
	defer p.l.watchers.Done()
	var status unix.WaitStatus
	select {
	case status = <-p.started.Ended:
	case <-p.sandbox.cell.Done(): // a script is not in that cell, but has its files in the sandbox
		p.Kill()
		status = <-p.started.Ended
	}
	p.script.close()
	until := time.Now().Add(drainWait)
	p.out.endBy(until)
	p.err.endBy(until)
	p.exit = exitOf(status)
	p.exit.OutOfMemory = p.removeLimit()
	p.exit.StderrTail = p.err.tail.lines()
	pruneLogs(p.l.cfg.LogDir, MaxLogFiles)
	close(p.done)
}

func exitOf(status unix.WaitStatus) Exit {
	if status.Signaled() {
		return Exit{Code: -1, Signal: status.Signal().String()}
	}
	return Exit{Code: status.ExitStatus()}
}
