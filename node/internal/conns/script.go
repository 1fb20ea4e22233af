package conns

import (
	"maps"
	"net"
	"os"
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/probe"
	"github.com/raygo/raygo/sdk/ipc"
)

// Script is a submitted program that runs here. Its processes connect to a socket of their own, as
// ordinary drivers and commands. Their calls are children of its task, and so end with an attempt of it.
type Script struct {
	Job    *jobs.Job
	Task   raygo.TaskID
	GPUs   []string
	Holds  func(pid int) bool // whether a process is the script, or descends from it
	Probes *probe.Counts
	// Inspect is told which of its drivers answers raygo stack and raygo debug. The loop is held.
	Inspect func(*probe.Worker)

	drivers []*Proc // the oldest first; the loop guards it
}

// AcceptScript serves a process that has connected to the socket of a script, to its end.
func (t *Table) AcceptScript(c *net.UnixConn, s *Script) {
	p := t.NewProc(ipc.NewConn(c, 0))
	pid, _, err := p.conn.PeerCred()
	if err != nil || !s.Holds(pid) {
		p.hangUp(raygo.Fail(raygo.CodeRefused, "this socket is only for the submitted program of job %s", s.Job.ID))
		return
	}
	p.script, p.socket, p.pid = s, c.LocalAddr().String(), pid
	p.serveDriver()
	p.probe.Close()
}

// admitForScript checks a process that came by a script's socket, and welcomes it. A driver with the code of the
// script's job joins that job.
func (p *Proc) admitForScript() (err error) {
	h, own := &p.hello, p.script.Job
	var j *jobs.Job
	switch {
	case h.Role == ipc.RoleCommand:
	case h.Role != ipc.RoleDriver:
		return raygo.Fail(raygo.CodeRefused, "a process of role %q may not connect here", h.Role)
	case h.Attach != "" && h.Attach != own.ID.String():
		return raygo.Fail(raygo.CodeRefused, "a submitted program has a job of its own, and cannot attach to another")
	case h.Script == nil && maps.Equal(h.Functions, own.Functions) && (h.Python == nil || own.PythonCode != nil):
		return p.joinScriptsJob()
	case h.Python == nil && own.Own:
		// Another Go program needs a job of its own. The peer must read no path that an isolated process names.
		h.Attach, h.Binaries = "", nil
		if j, err = p.table.Jobs.NewJob(h, p.pid, os.Getuid()); err != nil {
			return err
		}
		j.BelongsTo, j.ByKey, j.FormerUser, j.Isolation = own.BelongsTo, own.ByKey, own.FormerUser, own.Isolation
	default:
		return raygo.Fail(raygo.CodeRefused, "job %s does not have the code of %s, and cannot begin a job for it: "+
			"submit that program itself", own.ID, h.Program)
	}
	p.table.Loop.Turn(func() { err = p.enter(j) })
	return err
}

// joinScriptsJob attaches the process to the script's job as a driver.
func (p *Proc) joinScriptsJob() (err error) {
	s := p.script
	p.parent, p.hello.Attach = s.Task, s.Job.ID.String()
	if p.probe, err = probe.New(p.conn, p.hello.Dumps, s.Probes); err != nil {
		return err
	}
	defer p.probe.Welcomed()
	p.table.Loop.Turn(func() {
		err = p.enter(s.Job)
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
	first := slices.IndexFunc(s.drivers, (*Proc).WantsOutput)
	return (l.Warning || l.Hint) && first >= 0 && s.drivers[first] == p
}

// welcomeForScript amends the Welcome of a script's process. The job ends with the script, so its drivers
// need not take the care of those of a detached job.
func (p *Proc) welcomeForScript(w *ipc.Welcome) {
	w.Socket, w.GPUIDs, w.Detached = p.socket, p.script.GPUs, p.hello.Detached
}

// leaveScriptsJob forgets a driver. Its calls go on, since some may be those of a detached actor. The loop
// is held.
func (p *Proc) leaveScriptsJob() {
	s := p.script
	s.drivers = slices.DeleteFunc(s.drivers, func(other *Proc) bool { return other == p })
	if len(s.drivers) > 0 {
		s.Inspect(s.drivers[0].probe)
	}
}
