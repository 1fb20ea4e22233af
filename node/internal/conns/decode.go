package conns

import (
	"bytes"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/jobs"
)

// decode turns a frame into an event, copying what outlives the frame. Frames
// that are not the core's business are handled here and give none.
func (p *Proc) decode(t ipc.Type, b []byte) (msg.Event, error) {
	if p.hello.Role == ipc.RoleCommand && t != ipc.TypeQuery {
		return nil, p.bad("a command may only ask questions, this is a frame of type %d", t)
	}
	switch t {
	case ipc.TypeSubmit:
		return p.decodeSubmit(b)
	case ipc.TypeResult:
		return p.decodeResult(b)
	case ipc.TypeMemoNote:
		return nil, p.noteMemo(b)
	case ipc.TypeYield:
		return p.decodeYield(b)
	case ipc.TypePut:
		return nil, p.decodePut(b)
	case ipc.TypeArgument:
		return nil, p.decodeArgument(b)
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
		delete(p.equal.puts, id) // Its calls are to read this object, which has the copies.
		return &msg.Replicate{Proc: p.id, Object: id, Copies: int(copies)}, err
	case ipc.TypeCancel:
		r, err := ipc.ParseCancel(b)
		return &msg.Cancel{
			Request: r.Request, Proc: p.id, Task: r.Task, Force: r.Force, Recursive: r.Recursive,
			IfWaiting: r.IfWaiting,
		}, err
	case ipc.TypeAlloc:
		p.batch.do(p.table.Loop) // a release before it frees memory that is quicker to fill than fresh pages
		return nil, p.alloc(b)
	case ipc.TypeClass:
		return nil, p.defineClass(b)
	case ipc.TypeForget:
		return nil, p.decodeForget(b)
	case ipc.TypeContinue:
		return p.decodeContinue(b)
	case ipc.TypeVisit:
		return p.decodeVisit(b)
	case ipc.TypeNote:
		return nil, p.note(b)
	case ipc.TypeContextOver:
		return p.contextOver(b)
	case ipc.TypeGoodbye:
		return nil, p.farewell(b)
	case ipc.TypeQuery:
		return nil, p.query(b)
	case ipc.TypeStack, ipc.TypeDebug:
		if p.probe != nil {
			return nil, p.probe.Handle(t, b)
		}
		if p.self == nil {
			return nil, p.bad("a frame of type %d from a process that is not a worker", t)
		}
		return nil, p.self.Probed(t, b)
	case ipc.TypeHello:
		return nil, p.bad("a second hello")
	}
	return nil, nil // of a later minor version
}

// decodeSubmit decodes a call. It returns no event if this peer takes the call over: see beyondJob.
func (p *Proc) decodeSubmit(b []byte) (msg.Event, error) {
	s := &p.batch.submitFrame
	if err := s.Parse(b); err != nil {
		return nil, err
	}
	if p.joined {
		s.Parent = p.parent.Task
	}
	if p.halted.Load() {
		p.haltedBytes += len(b)
	}
	cl, ok := p.classes[s.Class]
	if !ok {
		return nil, p.bad("submit of class %d, which was not defined", s.Class)
	}
	if s.Task.Job() != p.job.ID || !p.mayGive(s.Task) {
		return nil, p.bad("submit of task %s, whose ID is not this process's to give", s.Task)
	}
	p.useReplacements(&s.Args)
	// A proxy that passes a call on to another job needs the refs inside each argument.
	staysInJob := len(s.Args.Nested) == 0 || s.Args.Nested[0].Job() == p.job.ID
	if o := p.actorClasses[s.Class]; o != nil && p.beyondJob(s, o) {
		return nil, nil
	}
	var held []model.ObjectID
	if staysInJob && !p.keeps[s.Class] {
		held = append(p.useOriginals(&s.Args), p.storeArguments(&s.Args, cl)...)
	}
	ev := p.batch.submit()
	p.fillSubmit(ev, s, cl)
	if len(held) > 0 {
		p.batch.events = append(p.batch.events, ev)
		return &msg.Release{Proc: p.id, Objects: held}, nil
	}
	if _, onDisk := ipc.CutMemoCall(s.Args.List); p.keeps[s.Class] && onDisk == nil {
		p.batch.events = append(p.batch.events, ev)
		return &msg.Borrow{Proc: p.id, Objects: []model.ObjectID{s.Task.Object(0)}, ForJob: true}, nil
	}
	return ev, nil
}

// fillSubmit makes the core's event of a frame.
func (p *Proc) fillSubmit(ev *msg.Submit, s *ipc.Submit, cl msg.ClassID) {
	*ev = msg.Submit{
		Task: s.Task, Class: cl, Proc: p.id, Parent: s.Parent, Args: bytes.Clone(s.Args.Raw),
		Nested: p.counted(s.Args.Nested),
	}
	for i := range s.Args.List {
		switch a := &s.Args.List[i]; a.Kind {
		case ipc.ArgRef, ipc.ArgGather:
			ev.Deps = append(ev.Deps, a.Refs...)
		case ipc.ArgStream:
			ev.Streams = append(ev.Streams, a.Stream)
		}
	}
	if len(s.Args.List) == 1 && p.requests[s.Class] { // the core reads this argument, and knows no frames
		ev.Args = bytes.Clone(s.Args.List[0].Bytes)
	}
}

func (p *Proc) decodeResult(b []byte) (msg.Event, error) {
	r := &p.batch.resultFrame
	err := r.Parse(b)
	if err != nil {
		return nil, err
	}
	if p.worker == 0 {
		return nil, p.bad("a result from a process that is not a worker")
	}
	if r.Status != ipc.StatusOK {
		p.self.KeepStack(r)
	}
	ev := p.batch.result(len(r.Outcomes))
	ev.Worker, ev.Task, ev.Award, ev.Status = p.worker, r.Task, r.Award, r.Status
	ev.Run, ev.Items = time.Duration(r.RunNanos), r.Items
	stores := r.Status == ipc.StatusOK && p.storesResults(r.Task, r.Outcomes...)
	for i := range r.Outcomes {
		if ev.Outcomes[i], err = p.outcome(r.Task, &r.Outcomes[i], stores); err != nil {
			return nil, err
		}
	}
	if failed := r.Status == ipc.StatusFailed || r.Status == ipc.StatusRetry; failed && len(r.Outcomes) > 0 {
		ev.Refusal = ipc.RefusalOf(r.Outcomes[0].Value.Bytes)
	}
	p.self.Finished(ev)
	return ev, nil
}

func (p *Proc) noteMemo(b []byte) error {
	note, err := ipc.ParseMemoNote(b)
	if err == nil && p.self != nil {
		p.self.NoteMemo(&note)
	}
	return err
}

func (p *Proc) decodeYield(b []byte) (msg.Event, error) {
	y, err := ipc.ParseYield(b)
	if err != nil {
		return nil, err
	}
	if p.worker == 0 {
		return nil, p.bad("an item from a process that is not a worker")
	}
	if y.Outcome.Index == 0 {
		p.self.Yielded(y.Task, y.Outcome.Value.Bytes)
	}
	out, err := p.outcome(y.Task, &y.Outcome, p.storesResults(y.Task, y.Outcome))
	return &msg.Yield{
		Worker: p.worker, Task: y.Task, Award: y.Award, Outcome: out, Digest: y.Digest, Lenient: y.Lenient,
	}, err
}

// outcome converts one result of a worker's task for the core.
func (p *Proc) outcome(task model.TaskID, o *ipc.Outcome, stores bool) (msg.Outcome, error) {
	if o.Value.Kind == ipc.ValueFailed {
		o.Value.Bytes = p.self.Explain(o.Value.Code, o.Value.Bytes)
	}
	v, err := p.take(task.Object(o.Index), &o.Value, stores && o.Index < model.MaxYields)
	return msg.Outcome{Index: o.Index, Value: v, Nested: p.counted(o.Nested)}, err
}

func (p *Proc) decodePut(b []byte) error {
	r, nested, err := ipc.ParsePut(b)
	if err != nil {
		return err
	}
	if r.ID.Job() != p.job.ID || !p.mayGive(r.ID.Task()) && !p.copies {
		return p.bad("put of object %s, whose ID is not this process's to give", r.ID)
	}
	v, err := p.take(r.ID, &r.Value, p.storesPut(&r.Value))
	if err != nil {
		return err
	}
	p.takePut(&msg.Put{Object: r.ID, Proc: p.id, Value: v, Nested: p.counted(nested)})
	return nil
}

func (p *Proc) decodeArgument(b []byte) error {
	ids, err := ipc.ParseIDs(b)
	if err != nil {
		return err
	}
	if len(ids) != 1 {
		return p.bad("an argument frame with %d objects, where one is given", len(ids))
	}
	p.equal.announced = ids[0]
	return nil
}

// take copies a value out of a frame; a stored one is sealed. With stores, a medium one goes into the store.
func (p *Proc) take(id model.ObjectID, v *ipc.Value, stores bool) (msg.Value, error) {
	if stores && isMediumValue(v) {
		if stored, ok := p.store(id, v.Format, v.Bytes); ok {
			return stored, nil
		}
	}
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

// decodeIDs handles the frames that are a list of object IDs. Changes of reference counts become events. Unpins and
// abandoned allocations concern only the store, and are carried out here.
func (p *Proc) decodeIDs(t ipc.Type, b []byte) (msg.Event, error) {
	ids, err := ipc.ParseIDs(b)
	if err != nil {
		return nil, err
	}
	ids = p.counted(ids)
	switch t {
	case ipc.TypeRelease:
		p.forgetPuts(ids)
		return &msg.Release{Proc: p.id, Objects: ids}, nil
	case ipc.TypeBorrow:
		return &msg.Borrow{Proc: p.id, Objects: ids}, nil
	case ipc.TypeKeep:
		return &msg.Borrow{Proc: p.id, Objects: ids, ForJob: true}, nil
	case ipc.TypeLetGo:
		return &msg.Release{Proc: p.id, Objects: ids, ForJob: true}, nil
	}
	p.table.Loop.Lock()
	defer p.table.Loop.Unlock()
	for _, id := range ids {
		if t == ipc.TypeAbandon {
			if r, ok := p.allocs[id]; ok {
				delete(p.allocs, id)
				p.table.Store.Abort(r.draft)
			}
		} else if p.pins[id] > 0 {
			p.pins[id]--
			if p.pins[id] == 0 {
				delete(p.pins, id)
			}
			p.table.Store.Unpin(id)
		}
	}
	return nil, nil
}

// decodeMark decodes a worker's notice that a task has started, has blocked or goes on.
func (p *Proc) decodeMark(t ipc.Type, b []byte) (msg.Event, error) {
	m, err := ipc.ParseMark(b)
	if err != nil || p.worker == 0 {
		return nil, err
	}
	switch t {
	case ipc.TypeBlocked:
		p.self.Blocked()
		kind := ipc.BlockKind(m.Arg)
		return &msg.Blocked{
			Worker: p.worker, Task: m.Task, Award: m.Award, InWait: kind == ipc.BlockWait,
			InRoom: kind == ipc.BlockRoom, Paused: kind == ipc.BlockItem, Ahead: kind == ipc.BlockAhead,
		}, nil
	case ipc.TypeUnblocked:
		return &msg.Unblocked{Worker: p.worker, Task: m.Task, Award: m.Award}, nil
	default:
		return &msg.Started{Worker: p.worker, Task: m.Task, Award: m.Award}, nil
	}
}

// decodeReturned decodes the list of tasks that a worker gives back without having begun them.
func (p *Proc) decodeReturned(b []byte) (msg.Event, error) {
	ms, err := ipc.ParseReturned(b)
	ev := &msg.Returned{Worker: p.worker}
	for _, m := range ms {
		ev.Tasks = append(ev.Tasks, msg.Mark{Task: m.Task, Award: m.Award})
	}
	return ev, err
}

func (p *Proc) decodeStream(t ipc.Type, b []byte) (msg.Event, error) {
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

// defineClass records a class under the number that the process has chosen, replacing any class with that number.
func (p *Proc) defineClass(b []byte) error {
	var def ipc.Class
	local, err := ipc.ParseNumbered(b, &def)
	if err != nil {
		return err
	}
	if p.hello.Script != nil && def.Options.Name == ipc.ScriptName {
		p.table.Loop.Turn(func() { p.table.Jobs.PlaceScript(p.hello.Script, &def.Options) })
	}
	if !def.Options.InRange() {
		return p.bad("%.100s requests a negative amount, or a number of results outside 0 to %d",
			def.Function, model.MaxReturns)
	}
	jobs.NoteDevices(&def.Options)
	p.forgetClass(local)
	p.defined++
	p.requests[local] = def.Options.Request != nil
	var inJob int
	p.table.Loop.Turn(func() {
		p.classes[local] = p.job.InternClass(&def)
		inJob = p.job.ClassCount()
		if m := def.Options.Method; m != nil && m.AllOutput && p.guest != nil {
			p.readAllOutput()
		}
	})
	if len(p.classes) > maxClasses || min(p.defined, inJob) > maxClasses {
		return p.bad("more than %d classes are in use at once: each combination of a function and its options is a "+
			"class, so reuse names and options, or wait for some calls to finish", maxClasses)
	}
	if !def.Options.Plain() && p.guest == nil {
		p.actorClasses[local] = &def.Options
	}
	if def.Options.Memoize && p.job.MayRestart() {
		p.keeps[local] = true
	}
	return nil
}

// note records what a worker reports about its task, such as a span, in the history and for tracing.
func (p *Proc) note(b []byte) error {
	var note ipc.Note
	if err := ipc.Unmarshal(b, &note); err != nil {
		return err
	}
	if p.self != nil && p.self.Quiet() {
		return nil
	}
	if len(note.Span) > 256 {
		note.Span = note.Span[:256]
	}
	p.table.Book.Note(p.pid, &note)
	if p.table.Spans != nil && note.Span != "" && note.In != nil {
		p.table.Spans.Part(&note)
	}
	return nil
}

// contextOver makes the event that cancels calls whose context has ended.
func (p *Proc) contextOver(b []byte) (msg.Event, error) {
	var m ipc.ContextOver
	if err := ipc.Unmarshal(b, &m); err != nil {
		return nil, err
	}
	if m.Why == nil || m.Why.Code != model.CodeCancelled || len(m.Calls)%2 != 0 {
		return nil, p.bad("the end of a context without a reason, or with half a range of calls")
	}
	if n := len(ipc.Marshal(m.Why)); n > ipc.MaxWhy {
		return nil, p.bad("the end of a context for a reason of %d bytes, the limit is %d", n, ipc.MaxWhy)
	}
	ev := &msg.Cancel{Proc: p.id, Why: m.Why}
	if m.Proc != 0 {
		ev.Task = model.NewTaskID(p.job.ID, m.Proc, 0)
	}
	for i := 0; i < len(m.Calls); i += 2 {
		ev.Calls = append(ev.Calls, msg.Span{From: m.Calls[i], To: m.Calls[i+1]})
	}
	return ev, nil
}

// decodeContinue tells the core that a driver continues an earlier connection to its job. That is ignored for a
// submitted script: it starts anew when its peer is lost, and what it held must not wait for it.
func (p *Proc) decodeContinue(b []byte) (msg.Event, error) {
	var c ipc.Continue
	if err := ipc.Unmarshal(b, &c); err != nil || p.worker != 0 || p.job.Script != nil {
		return nil, err
	}
	p.resumable = true
	p.resends = c.First != p.id && !c.Done
	return &msg.Borrow{Proc: p.id, Resumes: new(msg.Resumption(c))}, nil
}

// mayGive reports whether the process may use an ID for a call or a put. It may use IDs made from its own process ID,
// or from its visitor's, and any while it resends what earlier connections had sent.
func (p *Proc) mayGive(id model.TaskID) bool { return p.gave(id) || p.resends }

// farewell keeps a driver's Goodbye, which says how its job ends once the connection closes.
func (p *Proc) farewell(b []byte) error {
	var g ipc.Goodbye
	if err := ipc.Unmarshal(b, &g); err != nil {
		return err
	}
	switch g.State {
	case ipc.JobFinished, ipc.JobFailed, ipc.JobStopped:
	default:
		return p.bad("a goodbye of a job that is %.20q", g.State)
	}
	if len(g.Reason) > ipc.MaxReason {
		g.Reason = strings.ToValidUTF8(g.Reason[:ipc.MaxReason], "")
	}
	p.goodbye = &g
	return nil
}
