package cell

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform"
)

// Cell is a cell as the peer sees it.
type Cell struct {
	conn  *net.UnixConn
	proc  *os.Process
	alone bool          // it is process 1 of a namespace, so killing it kills all
	done  chan struct{} // closed when every process of it is dead
	// mounts is the namespace of an OwnMounts cell, or nil. While it is open, no other namespace gets its identity.
	mounts *os.File

	sending sync.Mutex // one message at a time

	mu sync.Mutex // guards the fields below
	// serial is the ID of the latest worker.
	serial  uint64
	asked   map[uint64]chan *answer         // for each worker's start
	workers map[uint64]chan unix.WaitStatus // for each worker's end; buffered
	over    bool                            // the cell has ended
}

// answer is a Report with the descriptors that came with it.
type answer struct {
	Report
	fds []int
}

// Worker describes a worker to start.
type Worker struct {
	Dir  string
	Args []string // including argv[0]
	Env  []string
	// Program and Files are the worker's executable, and its descriptors from 0 on.
	Program *os.File
	Files   []*os.File
	// Path names Program on the POSIX side, which cannot execute a descriptor.
	Path string
}

// Started is a worker that runs.
type Started struct {
	// PID is the process's ID in the peer's namespace.
	PID int
	// Ended receives the status once the process has ended and its group was killed.
	Ended <-chan unix.WaitStatus

	id uint64
}

// ErrOver is wrapped by errors of a cell that has ended.
var ErrOver = errors.New("the job's sandbox has ended")

// ErrNeedsLinux is why the POSIX side has no isolation.
var ErrNeedsLinux = errors.New("it needs Linux")

// Blank is a cell's process that has no plan yet. Starting the process is the slow part, so it can
// be done in advance.
type Blank struct {
	proc *os.Process
	conn *net.UnixConn
	kind Kind
	// ready is set once Ready has been called.
	ready bool
}

// Kind says which namespaces a cell has. Only a new process can get them, so they are chosen before the plan is known.
type Kind int

const (
	// Plain cells have no namespaces.
	Plain Kind = iota
	// OwnMounts cells can hide paths, and keep the machine's process IDs.
	OwnMounts
	// OwnProcesses cells have their own process IDs as well.
	OwnProcesses
)

// mountsArgument tells a cell's process that it has a mount namespace of its own.
const mountsArgument = "--own-mounts"

// Begin starts the process of a cell, with all namespaces or none.
func Begin(namespaces bool) (*Blank, error) {
	if namespaces {
		return OwnProcesses.Begin()
	}
	return Plain.Begin()
}

// Begin starts the process of a cell of this kind.
func (k Kind) Begin() (*Blank, error) {
	b := &Blank{kind: k}
	if err := b.begin(); err != nil {
		return nil, fmt.Errorf("start the process of a job's workers: %w", err)
	}
	return b, nil
}

// Namespaces reports whether the process was started with its own namespaces.
func (b *Blank) Namespaces() bool { return b.kind != Plain }

// Kind returns the kind that the process was started as.
func (b *Blank) Kind() Kind { return b.kind }

// End kills an unused process and waits for it.
func (b *Blank) End() {
	_ = b.proc.Kill()
	_, _ = b.proc.Wait()
	_ = b.conn.Close()
}

// Ready waits until the process can take a plan. With namespaces it has made its first mounts by then,
// which shows that the machine allows them. On an error the process is killed.
func (b *Blank) Ready(ctx context.Context) error {
	if b.ready {
		return nil
	}
	b.ready = true
	return b.hear(ctx, nil)
}

// hear sends p unless it is nil, and waits for the process's report on itself.
func (b *Blank) hear(ctx context.Context, p *Plan) (err error) {
	stop := context.AfterFunc(ctx, func() { _ = b.proc.Kill() })
	var r Report
	if p != nil {
		err = send(b.conn, p)
	}
	if err == nil {
		_, err = receive(b.conn, &r)
	}
	switch {
	case !stop():
		err = ctx.Err()
	case r.Error != "":
		err = errors.New(r.Error)
	}
	if err != nil {
		b.End()
		return fmt.Errorf("confine a job's workers: %w", err)
	}
	return nil
}

// Open sends the plan and waits until the cell is set up. On an error the process is killed.
func (b *Blank) Open(ctx context.Context, p Plan) (*Cell, error) {
	if err := b.Ready(ctx); err != nil {
		return nil, err
	}
	p.Namespaces = b.Namespaces()
	if err := b.hear(ctx, &p); err != nil {
		return nil, err
	}
	c := &Cell{
		conn: b.conn, proc: b.proc, alone: b.kind == OwnProcesses, done: make(chan struct{}),
		asked: map[uint64]chan *answer{}, workers: map[uint64]chan unix.WaitStatus{},
	}
	if b.kind == OwnMounts {
		c.mounts, _ = os.Open(mountsOf(b.proc.Pid)) // without it, a killed cell takes only its workers' groups along
	}
	go c.listen() // ends with the process, and closes done
	return c, nil
}

// begin forks and executes.
func (b *Blank) begin() error {
	attributes, err := b.process()
	if err != nil {
		return err
	}
	conn, theirs, err := platform.SocketPair()
	if err != nil {
		return err
	}
	defer theirs.Close()
	b.conn = conn
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return errors.Join(err, b.conn.Close())
	}
	defer null.Close()
	args := []string{Name}
	if b.kind == OwnMounts {
		args = append(args, mountsArgument)
	}
	// Some packages are initialised before this one, so they get the peer's environment and their
	// output is discarded. Workers cannot read that environment.
	b.proc, err = os.StartProcess(platform.Self(), args, &os.ProcAttr{
		Env: append([]string{"GOMAXPROCS=2"}, os.Environ()...), Files: []*os.File{null, null, null, theirs, stderr},
		Sys: attributes,
	})
	if err != nil {
		return errors.Join(err, b.conn.Close())
	}
	return nil
}

// listen dispatches the cell's reports, and cleans up when the cell ends.
func (c *Cell) listen() {
	groups := map[uint64]int{} // process groups of the running workers
	for {
		a := &answer{}
		var err error
		if a.fds, err = receive(c.conn, &a.Report); err != nil {
			break
		}
		c.mu.Lock()
		asked, ended := c.asked[a.ID], c.workers[a.ID]
		if a.Ended {
			delete(c.workers, a.ID)
			delete(groups, a.ID)
		} else {
			delete(c.asked, a.ID)
			groups[a.ID] = a.PID
		}
		c.mu.Unlock()
		switch {
		case a.Ended && ended != nil:
			ended <- a.Status
		case !a.Ended && asked != nil:
			asked <- a
		default:
			closeAll(a.fds)
		}
	}
	c.End()
	state, err := c.proc.Wait()
	if c.mounts != nil {
		if err != nil || !state.Success() {
			killSurvivors(c.mounts)
		}
		_ = c.mounts.Close()
	}
	for _, pid := range groups {
		if !c.alone && pid > 1 { // a killed cell could not kill its workers
			_ = unix.Kill(-pid, unix.SIGKILL)
		}
	}
	_ = c.conn.Close()
	c.mu.Lock()
	c.over = true
	for _, asked := range c.asked {
		close(asked)
	}
	for _, ended := range c.workers {
		ended <- unix.WaitStatus(unix.SIGKILL)
	}
	c.mu.Unlock()
	close(c.done)
}

// Start starts a worker, and returns as soon as the exec has succeeded. If the exec fails, the
// error wraps its errno.
func (c *Cell) Start(w *Worker) (*Started, error) {
	fds := []int{int(w.Program.Fd())}
	for _, f := range w.Files {
		fds = append(fds, int(f.Fd()))
	}
	return c.begin(&Order{ID: c.newID(), Path: w.Path, Dir: w.Dir, Args: w.Args, Env: w.Env}, fds...)
}

func (c *Cell) newID() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.serial++
	return c.serial
}

// begin sends an order for a new worker, and waits for the answer.
func (c *Cell) begin(o *Order, fds ...int) (*Started, error) {
	asked, ended := make(chan *answer, 1), make(chan unix.WaitStatus, 1)
	c.mu.Lock()
	if c.over {
		c.mu.Unlock()
		return nil, ErrOver
	}
	id := o.ID
	c.asked[id], c.workers[id] = asked, ended
	c.mu.Unlock()
	c.sending.Lock()
	err := send(c.conn, o, fds...)
	c.sending.Unlock()
	if err != nil {
		c.End() // the order may have been sent in part
	}
	a := <-asked // closed when the cell ends
	if a != nil && a.Started {
		return &Started{PID: a.pid(), Ended: ended, id: id}, nil
	}
	c.mu.Lock()
	delete(c.workers, id)
	c.mu.Unlock()
	switch {
	case a == nil:
		return nil, errors.Join(ErrOver, err)
	case a.Errno != 0:
		return nil, fmt.Errorf("execute: %w", unix.Errno(a.Errno))
	}
	return nil, errors.New(a.Error)
}

// Kill ends a worker and its process group, at once. It does not wait.
func (c *Cell) Kill(s *Started) { c.order(&Order{ID: s.id, Kill: true}) }

func (c *Cell) order(o *Order) {
	c.sending.Lock()
	defer c.sending.Unlock()
	_ = send(c.conn, o) // a cell that has ended has no workers
}

// End kills every process in the cell. It does not wait; see Done.
func (c *Cell) End() {
	if c.alone {
		_ = c.proc.Kill()
		return
	}
	c.sending.Lock()
	defer c.sending.Unlock()
	_ = send(c.conn, &Order{End: true}) // or the cell would assume that the peer died, and wait
	_ = c.conn.CloseWrite()
}

// PID is the ID of the cell's process, which is an ancestor of all others in it.
func (c *Cell) PID() int { return c.proc.Pid }

// Done is closed when nothing of the cell is left.
func (c *Cell) Done() <-chan struct{} { return c.done }

// stderr is read once, because a program that carries a peer may set os.Stderr while that runs.
var stderr = os.Stderr

// Adopt makes a worker of a process that another one in the cell has forked and left behind. fork gets the
// soft RLIMIT_LOCKS that the process must take, and returns its ID in the cell's namespace.
func (c *Cell) Adopt(fork func(mark uint64) (pid int, err error)) (*Started, error) {
	id := c.newID()
	pid, err := fork(firstMark + id)
	if err != nil {
		return nil, err
	}
	return c.begin(&Order{ID: id, Adopt: pid})
}
