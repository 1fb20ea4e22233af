package conns

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/internal/detached"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/probe"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// Bounds on what one process can make the peer keep for it.
const (
	batchFrames = 256      // frames handled in one hold of the loop
	softBacklog = 16 << 20 // unread bytes after which notices wait
	maxMissed   = 4 << 20  // notices and answers that wait with them
	maxClasses  = 131_072
)

// Proc is an attached process: a driver, a worker, or a command.
type Proc struct {
	table   *Table
	id      raygo.ProcID
	conn    *ipc.Conn
	pid     int
	job     *jobs.Job
	worker  msg.WorkerID
	self    Worker // nil unless it is one
	hello   ipc.Hello
	version uint16 // of the protocol, as agreed

	classes  map[uint32]msg.ClassID // by the process's own numbers; only the reader uses it
	keeps    map[uint32]bool        // classes whose results the job keeps, for a script that starts again
	requests map[uint32]bool        // classes whose calls the owner answers itself
	defined  int                    // classes so far, also under one number; the reader's
	batch    batch                  // likewise

	actorClasses map[uint32]*raygo.Options // of the classes that are not plain; the reader's
	proxies      proxies
	guest        *guest // nil unless it is one
	copies       bool   // it is a proxy, as a worker or as a guest

	// These are set if it came by the socket of a submitted program: see script.go.
	script *Script
	socket string
	parent raygo.TaskID // of its calls, if it has joined the script's job
	probe  *probe.Worker

	undrained bool // its batch has a result, and its output was not read since; the reader's
	unshown   int  // lines of output that it missed and was not told of; the loop guards it

	halted   atomic.Bool // it was told to make no calls
	heedless int         // bytes of calls made while halted; only the reader uses it

	asking  atomic.Int32  // questions under way
	listing chan struct{} // semaphore: one long answer at a time
	hungUp  atomic.Bool   // the connection has ended

	goodbye *ipc.Goodbye // its Goodbye, or nil; only the reader uses it
	resends bool         // it sends what earlier attachments had sent; likewise

	parked map[raygo.TaskID]*parkedCall // likewise

	// The loop guards the rest.
	outbox  loop.Outbox
	pins    map[raygo.ObjectID]int
	allocs  map[raygo.ObjectID]room               // given, not sealed yet
	part    raygo.ObjectID                        // the object of its last alloc
	waiting map[raygo.ObjectID]context.CancelFunc // requests for room that wait, by draft
	missed  []missed                              // notices and answers that wait until it reads
	claims  map[raygo.ObjectID]func()             // ends the reservation of a name, by the answer that is awaited
	leaving detached.Progress                     // its wait for the safety of a detached job
	deaf    bool                                  // it missed too many and is being cut off
	gone    bool
}

// missed is a notice, or an answer to a Want, that its process was too slow for.
type missed struct {
	id     raygo.ObjectID
	wanted bool
	mode   raygo.WantMode
	note   *msg.Notify // kept whole for another peer's job, which sends it only once
}

// Worker is what the connection of a worker process needs of that process. Only the connection's reader
// calls it, without the loop, unless a method says otherwise.
type Worker interface {
	// GPUs are those that it was given. The loop is held.
	GPUs() []string
	// HasMemoryLimit reports whether the kernel limits its memory. Any goroutine may call it.
	HasMemoryLimit() bool
	// Quiet reports whether its task leaves no events.
	Quiet() bool
	// Talks reports whether it has written any output.
	Talks() bool
	// DrainOutput passes on what it has written. results counts those that the core has yet to get.
	DrainOutput(results int)
	// Yielded shows it the inline bytes of an item, before the core gets that.
	Yielded(task raygo.TaskID, item []byte)
	// Blocked notes that its task has begun to wait.
	Blocked()
	// KeepStack is given each result that is no success.
	KeepStack(*ipc.Result)
	// Explain returns the encoded failure of its task, with what only the peer knows of the cause.
	Explain(code raygo.Code, failure []byte) []byte
	// Probed takes its answer to a request for stacks or a debugger.
	Probed(t ipc.Type, payload []byte) error
}

// NewProc makes the process at the other end of a connection. It is not attached yet.
func (t *Table) NewProc(c *ipc.Conn) *Proc {
	p := &Proc{
		table: t, conn: c, listing: make(chan struct{}, 1), classes: map[uint32]msg.ClassID{},
		requests: map[uint32]bool{},
		pins:     map[raygo.ObjectID]int{}, allocs: map[raygo.ObjectID]room{},
		waiting: map[raygo.ObjectID]context.CancelFunc{}, keeps: map[uint32]bool{},
		actorClasses: map[uint32]*raygo.Options{}, claims: map[raygo.ObjectID]func(){},
	}
	p.outbox.Flush = func() { _ = c.Flush() } // its reader sees the end of a broken connection
	return p
}

// Send appends a frame and marks the connection for flushing. A nil process is one that has
// gone or not registered yet, and gets nothing. The loop is held.
func (p *Proc) Send(fn func([]byte) []byte) {
	if p == nil {
		return
	}
	_ = p.conn.Append(fn) // the reader will notice a broken connection
	p.table.Loop.FlushConn(&p.outbox)
}

// Signal sends a frame without a payload.
func (p *Proc) Signal(t ipc.Type) {
	p.Send(func(b []byte) []byte { return ipc.End(ipc.Begin(b, t)) })
}

// Mark tells a worker about one of its tasks.
func (p *Proc) Mark(t ipc.Type, m ipc.Mark) {
	p.Send(func(b []byte) []byte { return ipc.AppendMark(b, t, m) })
}

// read handles frames until the connection ends. Frames are decoded outside the
// loop; all that have arrived are then stepped in one hold of it.
func (p *Proc) read() error {
	for turns := 1; ; {
		t, payload, err := p.conn.Read()
		for n := 0; err == nil; n++ {
			if t == ipc.TypeResult {
				p.beforeResult()
			}
			var ev msg.Event
			if ev, err = p.decode(t, payload); err != nil {
				break
			}
			if len(p.parked) > 0 {
				ev = p.besideParked(ev)
			}
			if ev != nil {
				p.batch.events = append(p.batch.events, ev)
			}
			if n >= batchFrames || !p.conn.Buffered() {
				break
			}
			t, payload, err = p.conn.Read()
		}
		if p.undrained {
			p.drainOutput(0)
		}
		p.batch.do(p.table.Loop)
		if err != nil {
			return err
		}
		p.waitForOwner()
		p.waitForJob()
		// A process that has died has no backlog, and is read to its end.
		turns++
		if turns%unreadCheckEvery == 0 && p.conn.Backlog() > unreadMost && !p.reads(unreadMost) {
			return ipc.ErrClosed
		}
	}
}

// beforeResult drains a worker's pipes before its result is handled. If the worker writes output,
// it steps the pending events first. Otherwise lines could be attributed to the wrong task.
func (p *Proc) beforeResult() {
	switch w := p.self; {
	case w == nil:
	case w.Talks():
		p.batch.do(p.table.Loop)
		p.drainOutput(1)
	default:
		p.undrained = true // once for the whole batch
	}
}

// drainOutput passes on what a worker has written. coming counts results that are not in the batch yet.
func (p *Proc) drainOutput(coming int) {
	p.undrained = false
	p.self.DrainOutput(len(p.batch.results) + coming)
}

// Serve reads to the end and says why it ended if that was the process's fault.
func (p *Proc) Serve() {
	err := p.read()
	if !errors.Is(err, io.EOF) && errors.Is(err, ipc.ErrFrame) {
		p.table.Logger.Warn("connection refused", "proc", p.id, "pid", p.pid, "err", err)
		p.hangUp(raygo.Fail(raygo.CodeRefused, "%v", err))
	}
	p.hungUp.Store(true)
	_ = p.conn.Close()
	p.unparkAll()
	p.releaseClasses()
	t := p.table
	t.Loop.Lock()
	p.forget()
	t.Loop.Unlock()
}

// hangUp tells the process why, and closes.
func (p *Proc) hangUp(f *raygo.Failure) {
	_ = p.conn.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeRefused, f) })
	_ = p.conn.Close()
}

// forget releases the process's pins and drafts. The loop is held.
func (p *Proc) forget() {
	p.gone = true
	delete(p.table.procs, p.id)
	delete(p.table.late, p)
	for _, r := range p.allocs {
		p.table.Store.Abort(r.draft)
	}
	for id, k := range p.pins {
		for range k {
			p.table.Store.Unpin(id)
		}
	}
	for _, giveUp := range p.waiting {
		giveUp()
	}
	p.allocs, p.pins = nil, nil
}

func (p *Proc) bad(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ipc.ErrFrame, fmt.Sprintf(format, args...))
}
