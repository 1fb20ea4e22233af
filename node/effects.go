package node

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// carry does what the core decided. Nothing here blocks; the loop is held.
func (n *Node) carry(e msg.Effect) {
	switch e := e.(type) {
	case *msg.Execute:
		n.execute(e)
	case *msg.Notify:
		n.notify(e)
	case *msg.Send:
		n.sendTo(e)
	case *msg.Ended:
		n.ended(e)
	case *msg.Limits:
		if p := n.procs[e.Proc]; p != nil {
			p.halted.Store(e.Halt)
			limits := ipc.Limits{Halt: e.Halt, Inline: e.Inline, Full: e.Full}
			p.send(func(b []byte) []byte { return ipc.AppendLimits(b, limits) })
		}
	case *msg.Delete:
		n.store.Delete(e.Object)
		n.mesh.Withdraw(e.Object)
	case *msg.StreamState:
		n.streamState(e)
	case *msg.Credit:
		n.procOf(e.Worker).send(func(b []byte) []byte { return ipc.AppendStreamMark(b, ipc.TypeCredit, e.Task, e.N) })
	case *msg.Fetch:
		n.fetcher.Arguments(e)
	case *msg.Unpin:
		n.fetcher.Unpin(e)
	case *msg.Resume:
		if w := n.workers[e.Worker]; w != nil && w.proc != nil {
			if since := w.waitsSince.Swap(0); since != 0 && !w.quiet.Load() {
				n.book.Waited(e.Task, w.proc.pid, since)
			}
		}
		n.procOf(e.Worker).mark(ipc.TypeResume, ipc.Mark{Task: e.Task, Award: e.Award})
	case *msg.Stop:
		n.procOf(e.Worker).mark(ipc.TypeStop, ipc.Mark{Task: e.Task, Award: e.Award})
	case *msg.Recall:
		n.procOf(e.Worker).signal(ipc.TypeRecall)
	default:
		n.carryRare(e)
	}
}

func (n *Node) carryRare(e msg.Effect) {
	switch e := e.(type) {
	case *msg.StartWorker:
		n.startWorker(e)
	case *msg.StopWorker:
		n.stopWorker(e)
	case *msg.Memo:
		n.memoLookup(e)
	case *msg.MemoKeep:
		n.memoKeep(e)
	case *msg.Cancelled:
		n.cancelled(e)
	case *msg.Warn:
		n.warn(e.Job, e.Text, e.Hint)
	case *msg.OOMKill:
		if e.Worker == 0 {
			n.log.Debug("short of memory, and no task runs", "why", e.Reason)
			return
		}
		n.log.Warn("killed for memory", "worker", e.Worker, "task", e.Task, "function", e.Function, "why", e.Reason)
	case *msg.JobDone:
		n.jobDone(e)
	case *msg.JobOpened:
		n.jobOpened(e)
	case *msg.ClassKnown:
		n.classKnown(e)
	case *msg.CopyHere:
		n.fetcher.CopyHere(e)
	case *msg.WriteLog:
		n.jobLogs.add(e)
	case *msg.Save:
		n.jobLogs.save(e)
	case *msg.JobTook:
		n.detached.jobTook(e)
	case *msg.JobLeft:
		n.detached.jobLeft(e)
	case *msg.JobMoved:
		n.detached.jobMoved(e)
	case *msg.JobFollowed:
		n.detached.jobFollowed(e)
	}
}

// procOf returns a worker's process, or nil if it has gone or not registered yet.
func (n *Node) procOf(id msg.WorkerID) *proc {
	if w := n.workers[id]; w != nil {
		return w.proc
	}
	return nil
}

// mark tells a worker about one of its tasks.
func (p *proc) mark(t ipc.Type, m ipc.Mark) {
	p.send(func(b []byte) []byte { return ipc.AppendMark(b, t, m) })
}

func (n *Node) cancelled(e *msg.Cancelled) {
	if e.Proc != 0 {
		n.procs[e.Proc].send(func(b []byte) []byte { return ipc.AppendCancelled(b, e.Request, e.Outcome) })
	} else if ch := n.commands[e.Request]; ch != nil {
		delete(n.commands, e.Request)
		ch <- e.Outcome // buffered by its maker
	}
}

// execute sends a task to its worker, with the class if the worker is new to it.
func (n *Node) execute(e *msg.Execute) {
	w := n.workers[e.Worker]
	if w == nil || w.proc == nil {
		return
	}
	p := w.proc
	cl := n.classes[e.Class]
	if cl != nil && cl.Def.Options.NoEvents != w.quiet.Load() {
		w.quiet.Store(cl.Def.Options.NoEvents)
	}
	if w.job.Script != nil && cl != nil && cl.Def.Options.Name == ipc.ScriptName {
		w.script.Store(&ipc.Mark{Task: e.Task, Award: e.Award})
	}
	if cl != nil && !p.sent[e.Class] {
		p.sent[e.Class] = true
		p.send(func(b []byte) []byte { return ipc.AppendNumbered(b, ipc.TypeClass, uint32(e.Class), &cl.Def) })
	}
	x := ipc.Execute{
		Task: e.Task, Attempt: e.Attempt, Award: e.Award, Class: uint32(e.Class), Args: ipc.Args{Raw: e.Args},
	}
	if len(e.Values) > 0 {
		x.Values = make([]ipc.Resolved, len(e.Values))
		pinned := n.fetcher.Extents(e.Task)
		for i := range e.Values {
			r := &e.Values[i]
			x.Values[i] = ipc.Resolved{ID: r.ID, Value: valueOf(&r.Value)}
			if r.Value.Kind == msg.Stored && pinned != nil {
				x.Values[i].Value = storedAt(&r.Value, pinned[r.Value.Store])
			}
		}
	}
	p.send(func(b []byte) []byte {
		if e.Stream && (e.From > 0 || e.Taken > 0) {
			b = ipc.AppendStreamState(b, &ipc.StreamState{Task: e.Task, Produced: e.From})
			b = ipc.AppendStreamMark(b, ipc.TypeCredit, e.Task, e.Taken)
		}
		return ipc.AppendExecute(b, &x)
	})
}

// valueOf is a value as the protocol carries it. Stored bytes are Elsewhere until
// they are pinned for the reader.
func valueOf(v *msg.Value) ipc.Value {
	switch v.Kind {
	case msg.Inline:
		return ipc.Value{Kind: ipc.ValueInline, Format: v.Format, Bytes: v.Bytes}
	case msg.Failed:
		if v.Bytes == nil && v.Failure != nil {
			v.Bytes = ipc.Marshal(v.Failure)
		}
		return ipc.Value{Kind: ipc.ValueFailed, Code: v.Code, Bytes: v.Bytes}
	case msg.Composite:
		return ipc.Value{Kind: ipc.ValueComposite, Parts: v.Parts}
	default:
		return ipc.Value{Kind: ipc.ValueElsewhere, Format: v.Format, Size: v.Size}
	}
}

func failedValue(f *raygo.Failure) ipc.Value {
	return ipc.Value{Kind: ipc.ValueFailed, Code: f.Code, Bytes: ipc.Marshal(f)}
}

func storedAt(v *msg.Value, x objects.Extent) ipc.Value {
	return ipc.Value{Kind: ipc.ValueStored, Format: v.Format, ID: v.Store, Offset: x.Offset, Size: v.Size}
}

func (n *Node) ended(e *msg.Ended) {
	if e.Failure.Code == raygo.CodeJobEnded {
		if j := n.jobs[e.Job]; j != nil && j.left { // the task goes on with its job
			return
		}
	}
	if e.Peer == "" {
		n.endedHere++
		if e.State == raygo.Failed {
			n.failedHere++
		}
	}
	cl := n.classes[e.Class]
	n.book.Ended(e, cl)
	if n.spans != nil && cl != nil {
		n.spans.Attempt(e, cl)
	}
	if e.Final && e.Function == ipc.ScriptName && e.Parent.IsZero() {
		if j := n.jobs[e.Job]; j != nil && j.Script != nil {
			j.scriptEnded(&e.Failure)
		}
	}
}
