package conns

import (
	"maps"
	"net"
	"os"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/probe"
)

// A child is a process that came by the socket of a job, as an ordinary driver or command: a submitted program, or
// one that such a program, a task or an actor has started.

// Parent is what a child descends from.
type Parent struct {
	Job *jobs.Job
	// Task counts as the caller of the child's calls, so they end with an attempt of it. It is zero for a child that
	// has outlived its task.
	Task model.TaskID
	// GPUs and Accelerators are the task's devices.
	GPUs         []string
	Accelerators map[string][]string
	// Script is nil unless the task is a submitted program.
	Script *Script
}

// Script is a submitted program that runs here.
type Script struct {
	Probes *probe.Counts
	// Inspect is told which of its drivers answers raygo stack and raygo debug. The loop is held.
	Inspect func(*probe.Worker)

	drivers []*Proc // the oldest first; the loop guards it
}

// actsAsUser reports whether children may do what the peer's user may. Others have the rights of a task.
func (p *Parent) actsAsUser() bool { return p.Script != nil && p.Job.Own }

// AcceptChild serves a process that has connected to the socket of a job, to its end. parentOf returns nil for a
// process that is not of that job.
func (t *Table) AcceptChild(c *net.UnixConn, parentOf func(pid int) *Parent) {
	p := t.NewProc(ipc.NewConn(c, 0))
	pid, _, err := p.conn.PeerCred()
	if err == nil {
		p.parent = parentOf(pid)
	}
	if p.parent == nil {
		p.turnAway(model.Fail(model.CodeRefused, "this socket is only for the processes that its job has started"))
		return
	}
	p.socket = c.LocalAddr().String()
	p.pid = pid
	p.serveDriver()
	p.probe.Close()
}

// admitChild checks a child, and welcomes it. A driver with the code of its parent's job joins that job.
func (p *Proc) admitChild(program *os.File) (err error) {
	h, own := &p.hello, p.parent.Job
	var j *jobs.Job
	switch {
	case h.Role == ipc.RoleCommand:
	case h.Role != ipc.RoleDriver:
		return model.Fail(model.CodeRefused, "a process of role %q may not connect here", h.Role)
	case h.Attach != "" && h.Attach != own.ID.String():
		return model.Fail(model.CodeRefused, "this program has a job of its own, and cannot attach to another")
	case h.Script == nil && hasCodeOf(own, h):
		return p.joinParentsJob()
	case h.Python == nil && p.parent.actsAsUser():
		// Another Go program needs a job of its own. The peer must read no path that an isolated process names.
		if h.WorkingDir != nil {
			return model.Fail(model.CodeRefused, "%s cannot begin a job with a working directory from inside job %s: "+
				"submit that program itself", h.Program, own.ID)
		}
		h.Attach, h.Binaries = "", nil
		if j, err = p.table.Jobs.NewJob(h, program, p.pid, os.Getuid()); err != nil {
			return err
		}
		j.BelongsTo, j.ByKey, j.FormerUser, j.Isolation = own.BelongsTo, own.ByKey, own.FormerUser, own.Isolation
		j.Login = own.Login
	default:
		return model.Fail(model.CodeRefused, "job %s does not have the code of %s, and cannot begin a job for it: "+
			"submit that program itself", own.ID, h.Program)
	}
	p.table.Loop.Turn(func() { err = p.enter(j) })
	return err
}

// hasCodeOf reports whether a job's workers can run the functions of a driver.
func hasCodeOf(j *jobs.Job, h *ipc.Hello) bool {
	switch {
	case h.Python != nil && j.PythonCode == nil:
		return false
	case h.Python != nil && h.Python.Version == "": // It brings no bundle, and counts on the job's.
		return true
	}
	return maps.Equal(h.Functions, j.Functions)
}

// joinParentsJob attaches the child to its parent's job as a driver.
func (p *Proc) joinParentsJob() (err error) {
	j, s := p.parent.Job, p.parent.Script
	p.joined = true
	p.hello.Attach = j.ID.String()
	if s == nil {
		p.hello.LogToDriver = false // what it showed would become its task's output, and come back to it
		p.table.Loop.Turn(func() { err = p.enter(j) })
		return err
	}
	if p.probe, err = probe.New(p.conn, p.hello.Dumps, s.Probes); err != nil {
		return err
	}
	defer p.probe.Welcomed()
	p.table.Loop.Turn(func() {
		err = p.enter(j)
		if err == nil {
			s.drivers = append(s.drivers, p)
			s.Inspect(s.drivers[0].probe)
		}
	})
	return err
}

// isFor reports whether a driver of the script is to show lines. What it shows goes to the job's output. That has
// the lines of tasks already, and needs each warning once. The loop is held.
func (s *Script) isFor(p *Proc, l *ipc.Log) bool {
	if s == nil {
		return false
	}
	first := slices.IndexFunc(s.drivers, (*Proc).WantsOutput)
	return (l.Warning || l.Hint) && first >= 0 && s.drivers[first] == p
}

// welcomeChild amends the Welcome of a child. It ends with its peer, so it need not take the care of a driver of a
// detached job.
func (p *Proc) welcomeChild(w *ipc.Welcome) {
	w.Socket, w.GPUIDs, w.Detached = p.socket, p.parent.GPUs, p.hello.Detached
	maps.Copy(w.Accelerators, p.parent.Accelerators)
}

// forget removes a driver, and does nothing for nil. The driver's calls go on, since some may be those of a detached
// actor. The loop is held.
func (s *Script) forget(p *Proc) {
	if s == nil {
		return
	}
	s.drivers = slices.DeleteFunc(s.drivers, func(other *Proc) bool { return other == p })
	if len(s.drivers) > 0 {
		s.Inspect(s.drivers[0].probe)
	}
}
