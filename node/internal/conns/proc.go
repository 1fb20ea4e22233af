package conns

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/detached"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/probe"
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
	table *Table
	id    model.ProcID
	conn  *ipc.Conn
	pid   int
	job   *jobs.Job
	// worker is the core's ID of the worker, or 0 if the process is no worker.
	worker msg.WorkerID
	// self is the worker's side in package workers, or nil if the process is no worker.
	self    Worker
	hello   ipc.Hello
	version uint16 // of the protocol, as agreed

	// classes maps the numbers that the process has chosen for its classes to the peer's. Only the goroutine that reads
	// the connection, the reader, uses it and the other maps by class number.
	classes map[uint32]msg.ClassID
	// keeps has the classes whose results the job keeps, for a script that may start again.
	keeps map[uint32]bool
	// requests has the classes whose calls run no task: the job's owner answers them itself.
	requests map[uint32]bool
	// defined counts the classes that the process has defined, including those that replaced another.
	defined int
	// batch has the decoded events that the core has not got yet. Only the reader uses it.
	batch batch
	// medium is for medium.go. Only the reader uses it.
	medium mediumValues
	// equal is for equal.go. Only the reader uses it.
	equal equalValues

	// actorClasses has the options of the classes about actors or placement groups, whose calls may concern other jobs.
	actorClasses map[uint32]*model.Options
	proxies      proxies
	// guest is set if the process is another job's proxy that calls an actor of this job.
	guest *guest
	// copies says that the process is one end of a proxy, which copies objects between jobs. It may put objects under
	// IDs that are not its own, and is told of the refs inside values.
	copies bool

	// parent is set if the process came by the socket of a job (children.go), and socket is then the path of that.
	parent *Parent
	socket string
	// joined says that the process is a driver of its parent's job.
	joined bool
	// probe asks a driver of a submitted program for its stacks, or is nil.
	probe *probe.Worker

	// undrained says that the batch has a result, and the worker's output was not read since. Only the reader uses it.
	undrained bool
	// unshown counts the lines of output that were dropped, and that the process was not told of. The loop guards it.
	unshown int
	// summary is the latest ipc.Log.Summary, if the process was too far behind for it. The loop guards it.
	summary *ipc.Log

	// halted says that the process was told to stop making calls, because its job is at its limit.
	halted atomic.Bool
	// haltedBytes counts the bytes of the calls that it has made nevertheless. Only the reader uses it.
	haltedBytes int

	asking  atomic.Int32  // questions under way
	listing chan struct{} // semaphore: one long answer at a time
	hungUp  atomic.Bool   // the connection has ended

	goodbye *ipc.Goodbye // its Goodbye, or nil; only the reader uses it
	// resends says that the driver sends again what its earlier connections had sent. Only the reader uses it.
	resends bool
	// resumable says that the driver may do so in a later connection. Only the reader uses it.
	resumable bool

	// parked has the calls that wait for a lookup of a name, and some that have ended. Only the reader uses it.
	parked map[model.TaskID]*parkedCall

	// The loop guards the rest.
	outbox loop.Outbox
	// pins counts, for each stored object, the pins that the process holds. A pinned object stays in place in the
	// arena.
	pins map[model.ObjectID]int
	// allocs has the room that the process was given and has not sealed yet, by object.
	allocs map[model.ObjectID]allocation
	// part is the object for which the process last asked for room.
	part    model.ObjectID
	waiting map[model.ObjectID]context.CancelFunc // requests for room that wait, by draft
	missed  []missed                              // notices and answers that wait until it reads
	// claims has a function that ends the reservation of a name, under the result of the call that has reserved it.
	claims map[model.ObjectID]func()
	// leaving is the progress of a driver's wait until its detached job can go on without it.
	leaving detached.Progress
	// archive is the one that the process is sending.
	archive archiveDraft
	// deaf says that the process has missed too many notices, and is being disconnected.
	deaf bool
	// gone says that the connection has ended, and the process has left the table.
	gone bool
	// killed says that the process gets no more frames: see MarkKilled.
	killed bool
}

// missed is a notice, or an answer to a Want, that its process was too slow for.
type missed struct {
	id     model.ObjectID
	wanted bool
	mode   model.WantMode
	note   *msg.Notify // kept whole for another peer's job, which sends it only once
}

// Worker is what the connection of a worker process needs of that process. Only the connection's reader
// calls it, without the loop, unless a method says otherwise.
type Worker interface {
	// GPUs and Accelerators are the devices that it was given. The loop is held.
	GPUs() []string
	Accelerators() map[string][]string
	// HasMemoryLimit reports whether the kernel limits its memory. Any goroutine may call it.
	HasMemoryLimit() bool
	// Quiet reports whether its task leaves no events.
	Quiet() bool
	// Talks reports whether it has written any output.
	Talks() bool
	// DrainOutput passes on what it has written. results counts those that the core has yet to get.
	DrainOutput(results int)
	// Yielded shows it the inline bytes of an item, before the core gets that.
	Yielded(task model.TaskID, item []byte)
	// Blocked notes that its task has begun to wait.
	Blocked()
	// NoteMemo is given what it says of the next result of a memoized call.
	NoteMemo(*ipc.MemoNote)
	// Finished is given each result before the core, and may write it to disk. The loop is not held.
	Finished(*msg.Result)
	// KeepStack is given each result that is no success.
	KeepStack(*ipc.Result)
	// Explain returns the encoded failure of its task, with what only the peer knows of the cause.
	Explain(code model.Code, failure []byte) []byte
	// Probed takes its answer to a request for stacks or a debugger.
	Probed(t ipc.Type, payload []byte) error
}

// NewProc makes the process at the other end of a connection. It is not attached yet.
func (t *Table) NewProc(c *ipc.Conn) *Proc {
	p := &Proc{
		table: t, conn: c, listing: make(chan struct{}, 1), classes: map[uint32]msg.ClassID{},
		requests: map[uint32]bool{},
		pins:     map[model.ObjectID]int{}, allocs: map[model.ObjectID]allocation{},
		waiting: map[model.ObjectID]context.CancelFunc{}, keeps: map[uint32]bool{},
		actorClasses: map[uint32]*model.Options{}, claims: map[model.ObjectID]func(){},
		equal: equalValues{originals: map[fingerprint]*original{}, puts: map[model.ObjectID]*put{}},
	}
	p.outbox.Flush = func() { _ = c.Flush() } // its reader sees the end of a broken connection
	return p
}

// Send appends a frame and marks the connection for flushing. A nil process is one that has
// gone or not registered yet, and gets nothing. The loop is held.
func (p *Proc) Send(fn func([]byte) []byte) {
	if p == nil || p.killed {
		return
	}
	_ = p.conn.Append(fn) // the reader will notice a broken connection
	p.table.Loop.FlushConn(&p.outbox)
}

// MaxExecute is the size in bytes of the longest call that the process can read.
func (p *Proc) MaxExecute() int {
	if p.hello.Parts {
		return ipc.MaxJoined
	}
	return ipc.MaxFrame
}

// MarkKilled stops all frames to a process, which may be nil, whose kill has been ordered. Others hear of its death at
// once, but on a busy machine it runs on for a moment, and must not act on what they do next. The loop is held.
func (p *Proc) MarkKilled() {
	if p != nil {
		p.killed = true
	}
}

// Signal sends a frame without a payload. The loop is held.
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
		if turns%unreadCheckEvery == 0 && p.conn.Backlog() > unreadMost && !p.awaitReader(unreadMost) {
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

// Serve reads the connection to its end, and then releases what the process held. A process that broke the protocol is
// told why it is disconnected.
func (p *Proc) Serve() {
	defer p.archive.close()
	err := p.read()
	if !errors.Is(err, io.EOF) && errors.Is(err, ipc.ErrFrame) {
		p.table.Logger.Warn("connection refused", "proc", p.id, "pid", p.pid, "err", err)
		p.hangUp(model.Fail(model.CodeRefused, "%v", err))
	}
	p.hungUp.Store(true)
	_ = p.conn.Close()
	p.unparkAll()
	p.releaseClasses()
	t := p.table
	t.Loop.Turn(func() {
		t.endHolds(func(h *hold) bool { return h.proc == p }) // or a detached job would keep them
		p.forget()
	})
}

// hangUp tells the process why, and closes.
func (p *Proc) hangUp(f *model.Failure) {
	_ = p.conn.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeRefused, f) })
	_ = p.conn.Close()
}

// forget releases the process's pins and drafts. The loop is held.
func (p *Proc) forget() {
	p.gone = true
	delete(p.table.procs, p.id)
	delete(p.table.late, p)
	if p.guest != nil && p.table.allOutput[p.guest.jobPair] == p {
		delete(p.table.allOutput, p.guest.jobPair)
	}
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

// bad returns the error for a frame that breaks the protocol, which ends the connection.
func (p *Proc) bad(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ipc.ErrFrame, fmt.Sprintf(format, args...))
}
