package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	raygo "github.com/raygo/raygo"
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

// proc is an attached process: a driver, a worker, or a command.
type proc struct {
	n       *Node
	id      raygo.ProcID
	conn    *ipc.Conn
	pid     int
	job     *job
	worker  msg.WorkerID
	self    *worker // the worker it is
	hello   ipc.Hello
	version uint16 // of the protocol, as agreed

	classes map[uint32]msg.ClassID // by the process's own numbers; only the reader uses it
	keeps   map[uint32]bool        // classes whose results the job keeps, for a script that starts again
	defined int                    // classes so far, also under one number; the reader's
	batch   batch                  // likewise

	undrained bool // its batch has a result, and its output was not read since; the reader's
	unshown   int  // lines of output that it missed and was not told of; the loop guards it

	halted   atomic.Bool // it was told to make no calls
	heedless int         // bytes of calls made while halted; only the reader uses it

	asking  atomic.Int32  // questions under way
	listing chan struct{} // semaphore: one long answer at a time
	hungUp  atomic.Bool   // the connection has ended

	goodbye *ipc.Goodbye // its Goodbye, or nil; only the reader uses it

	// The loop guards the rest.
	dirty   bool
	sent    map[msg.ClassID]bool
	pins    map[raygo.ObjectID]int
	allocs  map[raygo.ObjectID]room               // given, not sealed yet
	part    raygo.ObjectID                        // the object of its last alloc
	waiting map[raygo.ObjectID]context.CancelFunc // requests for room that wait, by draft
	missed  []missed                              // notices and answers that wait until it reads
	leaving leaving                               // its wait for the safety of a detached job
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

// send appends a frame and marks the connection for flushing. A nil process is one that has
// gone or not registered yet, and gets nothing. The loop is held.
func (p *proc) send(fn func([]byte) []byte) {
	if p == nil {
		return
	}
	_ = p.conn.Append(fn) // the reader will notice a broken connection
	if !p.dirty {
		p.dirty = true
		p.n.dirty = append(p.n.dirty, p)
	}
}

// signal sends a frame without a payload.
func (p *proc) signal(t ipc.Type) {
	p.send(func(b []byte) []byte { return ipc.End(ipc.Begin(b, t)) })
}

// read handles frames until the connection ends. Frames are decoded outside the
// loop; all that have arrived are then stepped in one hold of it.
func (p *proc) read() error {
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
		p.batch.do(p.n)
		if err != nil {
			return err
		}
		p.waitForOwner()
		p.waitForJob()
		// A process that has died has no backlog, and is read to its end.
		if turns++; turns%unreadLook == 0 && p.conn.Backlog() > unreadMost && !p.reads(unreadMost) {
			return ipc.ErrClosed
		}
	}
}

// serve reads to the end and says why it ended if that was the process's fault.
func (p *proc) serve() {
	err := p.read()
	if !errors.Is(err, io.EOF) && errors.Is(err, ipc.ErrFrame) {
		p.n.log.Warn("connection refused", "proc", p.id, "pid", p.pid, "err", err)
		p.hangUp(raygo.Fail(raygo.CodeRefused, "%v", err))
	}
	p.hungUp.Store(true)
	_ = p.conn.Close()
	n := p.n
	n.mu.Lock()
	p.forget()
	n.mu.Unlock()
}

// hangUp tells the process why, and closes.
func (p *proc) hangUp(f *raygo.Failure) {
	_ = p.conn.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeRefused, f) })
	_ = p.conn.Close()
}

// forget releases the process's pins and drafts. The loop is held.
func (p *proc) forget() {
	p.gone = true
	delete(p.n.procs, p.id)
	delete(p.n.late, p)
	for _, r := range p.allocs {
		p.n.store.Abort(r.draft)
	}
	for id, k := range p.pins {
		for range k {
			p.n.store.Unpin(id)
		}
	}
	for _, giveUp := range p.waiting {
		giveUp()
	}
	p.allocs, p.pins = nil, nil
}

func (p *proc) bad(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ipc.ErrFrame, fmt.Sprintf(format, args...))
}

// decode turns a frame into an event, copying what outlives the frame. Frames
// that are not the core's business are handled here and give none.
func (p *proc) decode(t ipc.Type, b []byte) (msg.Event, error) {
	if p.hello.Role == ipc.RoleCommand && t != ipc.TypeQuery {
		return nil, p.bad("a command may only ask questions, this is a frame of type %d", t)
	}
	switch t {
	case ipc.TypeSubmit:
		return p.decodeSubmit(b)
	case ipc.TypeResult:
		return p.decodeResult(b)
	case ipc.TypeYield:
		return p.decodeYield(b)
	case ipc.TypePut:
		return p.decodePut(b)
	case ipc.TypeRelease, ipc.TypeBorrow, ipc.TypeUnpin, ipc.TypeAbandon, ipc.TypeKeep, ipc.TypeLetGo:
		return p.decodeIDs(t, b)
	case ipc.TypeWant:
		mode, ids, err := ipc.ParseWant(b)
		return &msg.Want{Proc: p.id, Mode: mode, Objects: ids}, err
	case ipc.TypeBlocked, ipc.TypeUnblocked, ipc.TypeStarted:
		return p.decodeMark(t, b)
	case ipc.TypeReturned:
		return p.decodeReturned(b)
	case ipc.TypeStreamOpen, ipc.TypeStreamTaken, ipc.TypeStreamClose:
		return p.decodeStream(t, b)
	case ipc.TypeReplicate:
		id, copies, err := ipc.ParseReplicate(b)
		return &msg.Replicate{Proc: p.id, Object: id, Copies: int(copies)}, err
	case ipc.TypeCancel:
		r, err := ipc.ParseCancel(b)
		return &msg.Cancel{Request: r.Request, Proc: p.id, Task: r.Task, Force: r.Force, Recursive: r.Recursive}, err
	case ipc.TypeAlloc:
		p.batch.do(p.n) // a release before it frees memory that is quicker to fill than fresh pages
		return nil, p.alloc(b)
	case ipc.TypeClass:
		return nil, p.defineClass(b)
	case ipc.TypeNote:
		return nil, p.note(b)
	case ipc.TypeContextOver:
		return p.contextOver(b)
	case ipc.TypeGoodbye:
		return nil, p.farewell(b)
	case ipc.TypeQuery:
		return nil, p.query(b)
	case ipc.TypeStack, ipc.TypeDebug:
		if p.self == nil {
			return nil, p.bad("a frame of type %d from a process that is no worker", t)
		}
		return nil, p.self.probe.Handle(t, b)
	case ipc.TypeHello:
		return nil, p.bad("a second hello")
	}
	return nil, nil // of a later minor version
}

func (p *proc) decodeSubmit(b []byte) (msg.Event, error) {
	s := &p.batch.submitFrame
	if err := s.Parse(b); err != nil {
		return nil, err
	}
	if p.halted.Load() {
		p.heedless += len(b)
	}
	cl, ok := p.classes[s.Class]
	if !ok {
		return nil, p.bad("submit of class %d, which was not defined", s.Class)
	}
	if s.Task.Job() != p.job.id || s.Task.Proc() != p.id {
		return nil, p.bad("submit of task %s, whose ID is not this process's to give", s.Task)
	}
	ev := p.batch.submit()
	*ev = msg.Submit{
		Task: s.Task, Class: cl, Proc: p.id, Parent: s.Parent, Args: bytes.Clone(s.Args.Raw), Nested: s.Args.Nested,
	}
	for i := range s.Args.List {
		switch a := &s.Args.List[i]; a.Kind {
		case ipc.ArgRef, ipc.ArgGather:
			ev.Deps = append(ev.Deps, a.Refs...)
		case ipc.ArgStream:
			ev.Streams = append(ev.Streams, a.Stream)
		}
	}
	if p.keeps[s.Class] {
		p.batch.events = append(p.batch.events, ev)
		return &msg.Borrow{Proc: p.id, Objects: []raygo.ObjectID{s.Task.Object(0)}, ForJob: true}, nil
	}
	return ev, nil
}

func (p *proc) decodeResult(b []byte) (msg.Event, error) {
	r := &p.batch.resultFrame
	err := r.Parse(b)
	if err != nil {
		return nil, err
	}
	if p.worker == 0 {
		return nil, p.bad("a result from a process that is no worker")
	}
	if r.Status != ipc.StatusOK {
		p.self.keepStack(r)
	}
	ev := p.batch.result(len(r.Outcomes))
	ev.Worker, ev.Task, ev.Award, ev.Status = p.worker, r.Task, r.Award, r.Status
	ev.Run, ev.Items = time.Duration(r.RunNanos), r.Items
	for i := range r.Outcomes {
		if ev.Outcomes[i], err = p.outcome(r.Task, &r.Outcomes[i]); err != nil {
			return nil, err
		}
	}
	if failed := r.Status == ipc.StatusFailed || r.Status == ipc.StatusRetry; failed && len(r.Outcomes) > 0 {
		ev.Refusal = ipc.RefusalOf(r.Outcomes[0].Value.Bytes)
	}
	return ev, nil
}

func (p *proc) decodeYield(b []byte) (msg.Event, error) {
	y, err := ipc.ParseYield(b)
	if err != nil {
		return nil, err
	}
	if p.worker == 0 {
		return nil, p.bad("an item from a process that is no worker")
	}
	out, err := p.outcome(y.Task, &y.Outcome)
	return &msg.Yield{Worker: p.worker, Task: y.Task, Award: y.Award, Outcome: out}, err
}

func (p *proc) outcome(task raygo.TaskID, o *ipc.Outcome) (msg.Outcome, error) {
	if o.Value.Kind == ipc.ValueFailed {
		p.self.explainDenial(&o.Value)
	}
	v, err := p.take(task.Object(o.Index), &o.Value)
	return msg.Outcome{Index: o.Index, Value: v, Nested: o.Nested}, err
}

func (p *proc) decodePut(b []byte) (msg.Event, error) {
	r, nested, err := ipc.ParsePut(b)
	if err != nil {
		return nil, err
	}
	if r.ID.Job() != p.job.id || r.ID.Task().Proc() != p.id {
		return nil, p.bad("put of object %s, whose ID is not this process's to give", r.ID)
	}
	v, err := p.take(r.ID, &r.Value)
	return &msg.Put{Object: r.ID, Proc: p.id, Value: v, Nested: nested}, err
}

// take copies a value out of a frame; a stored one is sealed.
func (p *proc) take(id raygo.ObjectID, v *ipc.Value) (msg.Value, error) {
	switch v.Kind {
	case ipc.ValueInline:
		return msg.Value{
			Kind: msg.Inline, Format: v.Format, Bytes: bytes.Clone(v.Bytes), Size: uint64(len(v.Bytes)),
		}, nil
	case ipc.ValueFailed:
		return msg.Value{Kind: msg.Failed, Code: v.Code, Bytes: bytes.Clone(v.Bytes)}, nil
	case ipc.ValueComposite:
		return msg.Value{Kind: msg.Composite, Parts: v.Parts}, nil
	case ipc.ValueStored:
		return p.seal(id, v)
	}
	return msg.Value{}, p.bad("object %s: a value of kind %d where one is given", id, v.Kind)
}

func (p *proc) decodeIDs(t ipc.Type, b []byte) (msg.Event, error) {
	ids, err := ipc.ParseIDs(b)
	if err != nil {
		return nil, err
	}
	switch t {
	case ipc.TypeRelease:
		return &msg.Release{Proc: p.id, Objects: ids}, nil
	case ipc.TypeBorrow:
		return &msg.Borrow{Proc: p.id, Objects: ids}, nil
	case ipc.TypeKeep:
		return &msg.Borrow{Proc: p.id, Objects: ids, ForJob: true}, nil
	case ipc.TypeLetGo:
		return &msg.Release{Proc: p.id, Objects: ids, ForJob: true}, nil
	}
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	for _, id := range ids {
		if t == ipc.TypeAbandon {
			if r, ok := p.allocs[id]; ok {
				delete(p.allocs, id)
				p.n.store.Abort(r.draft)
			}
		} else if p.pins[id] > 0 {
			if p.pins[id]--; p.pins[id] == 0 {
				delete(p.pins, id)
			}
			p.n.store.Unpin(id)
		}
	}
	return nil, nil
}

func (p *proc) decodeMark(t ipc.Type, b []byte) (msg.Event, error) {
	m, err := ipc.ParseMark(b)
	if err != nil || p.worker == 0 {
		return nil, err
	}
	switch t {
	case ipc.TypeBlocked:
		p.self.waitsSince.Store(time.Now().UnixNano())
		kind := ipc.BlockKind(m.Arg)
		return &msg.Blocked{
			Worker: p.worker, Task: m.Task, Award: m.Award, InWait: kind == ipc.BlockWait,
			InRoom: kind == ipc.BlockRoom,
		}, nil
	case ipc.TypeUnblocked:
		return &msg.Unblocked{Worker: p.worker, Task: m.Task, Award: m.Award}, nil
	default:
		return &msg.Started{Worker: p.worker, Task: m.Task, Award: m.Award}, nil
	}
}

func (p *proc) decodeReturned(b []byte) (msg.Event, error) {
	ms, err := ipc.ParseReturned(b)
	ev := &msg.Returned{Worker: p.worker}
	for _, m := range ms {
		ev.Tasks = append(ev.Tasks, msg.Mark{Task: m.Task, Award: m.Award})
	}
	return ev, err
}

func (p *proc) decodeStream(t ipc.Type, b []byte) (msg.Event, error) {
	task, k, err := ipc.ParseStreamMark(b)
	switch t {
	case ipc.TypeStreamOpen:
		return &msg.StreamOpen{Proc: p.id, Task: task}, err
	case ipc.TypeStreamTaken:
		return &msg.StreamTaken{Proc: p.id, Task: task, N: k}, err
	default:
		return &msg.StreamClose{Proc: p.id, Task: task}, err
	}
}

func (p *proc) defineClass(b []byte) error {
	var def ipc.Class
	local, err := ipc.ParseNumbered(b, &def)
	if err != nil {
		return err
	}
	if !def.Options.InRange() {
		return p.bad("%.100s asks for a negative amount, or for a number of results outside 0 to %d",
			def.Function, raygo.MaxReturns)
	}
	if p.defined++; p.defined > maxClasses {
		return p.bad("more than %d classes: define one per function and set of options, not per call", maxClasses)
	}
	p.n.turn(func() { p.classes[local] = p.job.internClass(&def) })
	if def.Options.Memoize && p.job.mayRestart() {
		p.keeps[local] = true
	}
	return nil
}

// note decodes what a worker says of its task.
func (p *proc) note(b []byte) error {
	var n ipc.Note
	if err := ipc.Unmarshal(b, &n); err != nil {
		return err
	}
	if p.self != nil && p.self.quiet.Load() {
		return nil
	}
	if len(n.Span) > 256 {
		n.Span = n.Span[:256]
	}
	p.n.book.Note(p.pid, &n)
	if p.n.spans != nil && n.Span != "" && n.In != nil {
		p.n.spans.Part(&n)
	}
	return nil
}

// contextOver makes the event that cancels calls whose context has ended.
func (p *proc) contextOver(b []byte) (msg.Event, error) {
	var m ipc.ContextOver
	if err := ipc.Unmarshal(b, &m); err != nil {
		return nil, err
	}
	if m.Why == nil || m.Why.Code != raygo.CodeCancelled || len(m.Calls)%2 != 0 {
		return nil, p.bad("the end of a context without a reason, or with half a range of calls")
	}
	if n := len(ipc.Marshal(m.Why)); n > ipc.MaxWhy {
		return nil, p.bad("the end of a context for a reason of %d bytes, the limit is %d", n, ipc.MaxWhy)
	}
	ev := &msg.Cancel{Proc: p.id, Why: m.Why}
	for i := 0; i < len(m.Calls); i += 2 {
		ev.Calls = append(ev.Calls, msg.Span{From: m.Calls[i], To: m.Calls[i+1]})
	}
	return ev, nil
}
