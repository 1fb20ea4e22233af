package conns

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"time"

	"github.com/raygo/raygo/internal/devices"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/node/internal/jobs"
)

// This file decides whether a process may connect, and to which job. A connection has one of four origins:
//
//	origin                entry point  field set  checked by
//	the peer's socket     Accept       none       admit: the user, the protocol version and the role
//	a job's socket        AcceptChild  parent     admitChild: the role and the program's code
//	another job's proxy   GuestFrom    guest      admitGuest: the user of the actor's job
//	a worker's own socket EnterWorker  self       nothing here, since the peer has started the worker
//
// The first three then pass through serveDriver: greet reads the Hello, admit checks it and finds or creates the job,
// and enter registers the process and sends the Welcome. Any error before that is sent to the process as a refusal.
//
// Invariant: at most one of Proc.parent, Proc.guest and Proc.self is set.
// Invariant: Proc.joined implies that parent is set, and that the process's job is parent.Job.
// Invariant: once a process is registered, Proc.job is nil only if it is a command.

const (
	// helloTimeout is how long a new connection may take to send its Hello.
	helloTimeout = 10 * time.Second
	// maxConns is the number of registered processes at which the peer refuses further drivers and commands.
	maxConns = 4096
)

// driverKind is how a process relates to its job, if it has one and is not a worker.
type driverKind int

const (
	// mainDriver has created the job, or has attached to it by its ID. The job is told when this driver ends.
	mainDriver driverKind = iota
	// scriptDriver is a submitted program, or one of its descendants, that has joined the program's job.
	scriptDriver
	// taskDriver was started by a task or an actor, and has joined its job.
	taskDriver
	// guestDriver is a proxy through which another job calls an actor of this one.
	guestDriver
)

func (p *Proc) driverKind() driverKind {
	switch {
	case p.guest != nil:
		return guestDriver
	case !p.joined:
		return mainDriver
	case p.parent.Script != nil:
		return scriptDriver
	}
	return taskDriver
}

// Accept serves a process that connected to the peer's socket, until the connection ends.
func (t *Table) Accept(c *net.UnixConn) {
	conn := ipc.NewConn(c, 0)
	if err := closedToWorkers(conn); err != nil {
		t.Logger.Warn("refused a program", "err", err)
		t.NewProc(conn).turnAway(model.Fail(model.CodeRefused, "%v", err))
		return
	}
	t.Serve(conn)
}

// turnAway refuses a process regardless of its Hello. It still reads the Hello, because the process could otherwise
// see a broken pipe instead of the reason.
func (p *Proc) turnAway(why *model.Failure) {
	program, _ := p.greet()
	_ = program.Close()
	p.hangUp(why)
}

// closedToWorkers returns an error for connections from tasks, because the socket grants the rights of the
// peer's user. It checks at once, before the process ID can be reused.
func closedToWorkers(c *ipc.Conn) error {
	pid, _, err := c.PeerCred()
	if err != nil {
		return err
	}
	within, err := launch.IsWorker(pid)
	if err == nil && within {
		err = fmt.Errorf("process %d belongs to a task: it may not use a peer's socket, but joins the task's job "+
			"if it names no address", pid)
	}
	return err
}

// Serve performs the handshake on a connection, and serves its process until the connection ends.
func (t *Table) Serve(c *ipc.Conn) { t.NewProc(c).serveDriver() }

// serveDriver serves any process but a worker, from the handshake to the end of its connection.
func (p *Proc) serveDriver() {
	t := p.table
	defer func() { _ = p.conn.Close() }()
	program, err := p.greet()
	if err == nil {
		err = p.admit(program)
	}
	_ = program.Close() // a new job has its own descriptor
	if err != nil {
		if !errors.Is(err, io.EOF) {
			t.Logger.Info("refused a program", "pid", p.pid, "err", err)
		}
		p.hangUp(asFailure(err))
		return
	}
	p.Serve()
	if p.job == nil { // a command
		t.Loop.Do(&msg.ProcGone{Proc: p.id})
		return
	}
	t.Loop.Turn(func() {
		if kind := p.driverKind(); kind == scriptDriver {
			p.parent.Script.forget(p)
		} else if kind == mainDriver {
			p.job.DriverEnded(p.goodbye)
		}
		t.Loop.Step(&msg.ProcGone{Proc: p.id})
	})
	t.Loop.Turn(func() { p.job.Detach(p) })
}

// greet reads the Hello. It returns the program's file, if one was sent, even with an error. The caller closes it.
func (p *Proc) greet() (*os.File, error) {
	_ = p.conn.SetReadDeadline(time.Now().Add(helloTimeout))
	defer func() { _ = p.conn.SetReadDeadline(time.Time{}) }()
	program, err := p.conn.ReceiveProgram()
	if err != nil {
		return nil, fmt.Errorf("read hello: %w", err)
	}
	t, b, err := p.conn.Read()
	if err != nil {
		return program, fmt.Errorf("read hello: %w", err)
	}
	_, err = p.ParseHello(t, b)
	return program, err
}

// ParseHello parses the first frame of a connection.
func (p *Proc) ParseHello(t ipc.Type, b []byte) (_ *ipc.Hello, err error) {
	if t != ipc.TypeHello {
		return nil, fmt.Errorf("%w: the first frame is of type %d, not hello", ipc.ErrFrame, t)
	}
	p.hello, p.version, err = ipc.ParseHello(b)
	return &p.hello, err
}

// admit authorizes a process whose Hello has been read, finds its job, and calls enter.
func (p *Proc) admit(program *os.File) error {
	if p.guest != nil {
		return p.admitGuest()
	}
	if p.parent != nil {
		return p.admitChild(program)
	}
	t := p.table
	pid, uid, err := p.conn.PeerCred()
	if err != nil {
		return err
	}
	if uid != os.Getuid() && os.Getuid() != 0 && uid != 0 {
		return model.Fail(model.CodeRefused, "the peer serves user %d, this program runs as user %d", os.Getuid(), uid)
	}
	p.pid = pid
	if p.version != ipc.MaxVersion && p.hello.Attach == "" { // An earlier release may only resume its stored jobs.
		return ipc.OtherVersion(p.version, ipc.MaxVersion)
	}
	switch p.hello.Role {
	case ipc.RoleCommand:
		t.Loop.Turn(func() { err = p.enter(nil) })
		return err
	case ipc.RoleDriver:
		if t.Self.Reads {
			return model.Fail(model.CodeRefused, "this machine has the role read: it cannot run programs; get a new "+
				"invite with 'raygo cluster invite --role client', on a peer that has the cluster key")
		}
		j, err := p.findJob(program, uid)
		if err != nil {
			return err
		}
		t.Loop.Turn(func() { err = p.enter(j) })
		return err
	}
	return model.Fail(model.CodeRefused, "a process of role %q may not connect here", p.hello.Role)
}

// findJob creates a job for a driver that runs as the user uid, or finds the one it attaches to.
func (p *Proc) findJob(program *os.File, uid int) (*jobs.Job, error) {
	if p.hello.Attach != "" {
		return p.table.Detached.JobToAttach(&p.hello)
	}
	return p.table.Jobs.NewJob(&p.hello, program, p.pid, uid)
}

// enter registers a driver of j, or a command if j is nil, and welcomes it. The loop is held.
func (p *Proc) enter(j *jobs.Job) error {
	attaches := j != nil && p.hello.Attach != ""
	f := p.barred(j)
	if f == nil && attaches && !j.IsOpen() {
		f = jobs.NotKnownYet(j.ID, "it has just closed at this peer")
	}
	if f != nil {
		if j != nil && !attaches {
			j.Discard()
		}
		return f
	}
	p.job = j
	p.register()
	if p.driverKind() == taskDriver {
		j.Join(p, p.id)
	} else if j != nil {
		j.Attach(p, p.id, p.hello.Expire)
	}
	err := p.welcome()
	if err != nil {
		p.table.Loop.Step(&msg.ProcGone{Proc: p.id})
	} else if j != nil {
		j.Greet(p)
	}
	return err
}

// EnterWorker registers the process as a worker of j, and welcomes it. The loop is held.
func (p *Proc) EnterWorker(w Worker, id msg.WorkerID, pid int, j *jobs.Job) (model.ProcID, error) {
	p.self, p.worker, p.pid, p.job = w, id, pid, j
	p.register()
	return p.id, p.welcome()
}

// register gives the process its ID. The loop is held.
func (p *Proc) register() {
	t := p.table
	t.nextProc++
	p.id = model.ProcID(uint64(t.Tag)<<32 | uint64(t.nextProc))
	t.procs[p.id] = p
}

// barred returns the reason why the process may not attach now, or nil. j is nil for a command. The loop is held.
func (p *Proc) barred(j *jobs.Job) *model.Failure {
	// The other kinds continue work that a drain waits for: their parent, or the task whose call a guest forwards.
	isNewWork := j != nil && p.driverKind() == mainDriver
	if p.table.Loop.Stopped() || (p.table.Loop.Draining() && isNewWork) {
		return model.Fail(model.CodePeerDied, "the peer is stopping or draining, and takes no new programs")
	}
	if len(p.table.procs) >= maxConns {
		return model.Fail(model.CodeQueueFull, "%d programs are attached to this peer, its limit", maxConns)
	}
	return nil
}

// welcome sends the Welcome to a registered process, and unregisters it if that fails. The loop is held, so that no
// other frame is written first.
func (p *Proc) welcome() error {
	t := p.table
	// The capability flags are always true. The older SDKs inside stored jobs still check them.
	w := &ipc.Welcome{
		Version: p.version, Proc: p.id, Peer: t.Self.ID, Socket: t.Socket, InlineLimit: model.InlineLimit, FirstSeq: 1,
		Reads: t.Self.Reads, Actors: true, Checkpoints: true, LongLived: true, Digests: true, MemoNotes: true,
		PacesStreams: true,
		Accelerators: map[string][]string{},
	}
	for _, kind := range devices.Declared {
		w.Accelerators[kind.Resource] = nil
	}
	if t.Spans != nil {
		w.Spans, w.Sampled = true, t.Spans.Sampled()
	}
	var arena *os.File
	if j := p.job; j != nil {
		arena, w.ArenaSize, w.ViewBudget = j.Arena, j.ArenaSize, t.ViewBudget
		w.Job, w.Detached, w.Namespace = j.ID, j.Detached, ipc.NamespaceOf(j.Env)
		w.MapsRefs, w.Pairs = j.MapsRefs, ipc.PairsOf(j.Functions, j.Env)
		if p.hello.Overflow {
			p.conn.PassOverflow(t.Store.Overflow(j.ID))
		} else {
			t.Store.StopOverflow(j.ID)
		}
	}
	if p.self != nil {
		w.GPUIDs, w.PID, w.Cleanup = p.self.GPUs(), p.pid, p.job.Cleanup
		maps.Copy(w.Accelerators, p.self.Accelerators())
	}
	if p.parent != nil {
		p.welcomeChild(w)
	}
	err := p.conn.SendWelcome(w, arena)
	if err != nil {
		p.forget()
	}
	return err
}
