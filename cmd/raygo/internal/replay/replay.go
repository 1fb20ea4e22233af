// Package replay runs one attempt of a task again. It starts a worker of the same program, acts as
// its peer, sends it the call with the same arguments, and prints the result.
//
// The worker runs the same code as under a real peer. But there is no cluster, so any tasks that
// the call submits are refused.
package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node"
)

// ErrFailed is returned when the call ended with a failure, which has been
// printed.
var ErrFailed = errors.New("the call failed again")

// Run runs the call of spec and prints its result on out. What the task itself
// writes goes to out and errOut, too, and it reads from in.
func Run(ctx context.Context, spec *ipc.ReplaySpec, in io.Reader, out, errOut io.Writer) error {
	out, errOut = serial(out), serial(errOut)
	task, err := model.ParseTaskID(spec.Task)
	if err != nil {
		return err
	}
	a, err := newArena()
	if err != nil {
		return err
	}
	defer a.file.Close()
	call, err := newCall(spec, task, a)
	if err != nil {
		return err
	}
	dir, remove, err := node.TempDir()
	if err != nil {
		return err
	}
	defer func() { _ = remove() }()
	cmd, err := workerCommand(ctx, spec, dir, errOut)
	if err != nil {
		return fmt.Errorf("prepare the program: %w", err)
	}
	defer keepTerminal(in)()
	cmd.Stdin = in
	p, err := startProcess(cmd, out, errOut)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = p.conn.Close() })
	defer stop()
	s := &session{
		spec: spec, task: task, arena: a, p: p, out: out, values: map[model.ObjectID]ipc.Value{},
		calls: map[uint32]model.Options{},
	}
	err = s.run(call)
	_ = p.end()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// newCall builds the message that asks the worker to run the attempt. It writes large arguments
// into a.
func newCall(spec *ipc.ReplaySpec, task model.TaskID, a *arena) (*ipc.Execute, error) {
	args, err := ipc.ParseArgs(spec.Args)
	if err != nil {
		return nil, err
	}
	e := &ipc.Execute{Task: task, Attempt: spec.Attempt, Award: award, Class: class, Args: args}
	for hex, b := range spec.Values {
		id, err := model.ParseObjectID(hex)
		if err != nil {
			return nil, err
		}
		v, err := a.value(id, b)
		if err != nil {
			return nil, err
		}
		e.Values = append(e.Values, ipc.Resolved{ID: id, Value: v})
	}
	return e, nil
}

// A replay has one task, so the numbers that identify its placement (award) and its function with
// options (class) are fixed.
const (
	award = 1
	class = 1
)

// session plays the part of the peer towards the worker, for one call.
type session struct {
	spec *ipc.ReplaySpec
	task model.TaskID
	// arena is the memory that is shared with the worker.
	arena *arena
	p     *process
	out   io.Writer
	// values has the objects that the call has stored with Put. It can get no others.
	values map[model.ObjectID]ipc.Value
	// calls has the options of each class that the worker has declared, by the class's number. They
	// say which results a submitted task would have, all of which must be failed.
	calls map[uint32]model.Options
	// items counts the items that a generator has yielded.
	items uint32
}

// run sends the call to the worker, and answers its messages until the call or the process ends.
func (s *session) run(call *ipc.Execute) error {
	if err := s.welcome(); err != nil {
		return err
	}
	err := s.p.conn.Send(func(b []byte) []byte {
		b = ipc.AppendNumbered(b, ipc.TypeClass, class, &s.spec.Class)
		return ipc.AppendExecute(b, call)
	})
	if err != nil {
		return fmt.Errorf("hand the call over: %w", err)
	}
	for {
		t, payload, err := s.p.conn.Read()
		if err != nil {
			return s.p.exited()
		}
		done, err := s.handle(t, payload)
		if done || err != nil {
			return err
		}
	}
}

// welcome performs the peer's side of the handshake. It fails if a Go program lacks the task's
// function, or has it with another signature.
func (s *session) welcome() error {
	t, payload, err := s.p.conn.Read()
	if err != nil {
		return fmt.Errorf("the program did not register; does its main call raygo.Main or raygo.Init? %w", s.p.exited())
	}
	if t != ipc.TypeHello {
		return fmt.Errorf("%w: the program's first frame is of type %d, not hello", ipc.ErrFrame, t)
	}
	h, version, err := ipc.ParseHello(payload)
	if err != nil {
		return err
	}
	switch want, have := s.spec.Class.Signature, h.Functions[s.spec.Class.Function]; {
	case s.spec.Env[ipc.PythonVariable] != "": // Python registers nothing
	case have == "":
		return fmt.Errorf("the program has no function %s", s.spec.Class.Function)
	case want != "" && have != want:
		return fmt.Errorf("function %s has another signature in the program than in the task", s.spec.Class.Function)
	default:
		s.spec.Class.Signature, s.spec.Class.Code = have, nil // It then answers in CBOR, which can be printed.
	}
	return s.p.conn.SendWelcome(&ipc.Welcome{
		Version: version, Job: s.task.Job(), Proc: 1, Peer: "replay", ArenaSize: arenaSize,
		InlineLimit: model.InlineLimit, PID: s.p.cmd.Process.Pid, ViewBudget: 1 << 30, FirstSeq: 1,
	}, s.arena.file)
}

// handle answers one frame; done is true when the call has ended.
func (s *session) handle(t ipc.Type, payload []byte) (done bool, err error) {
	switch t {
	case ipc.TypeAlloc:
		id, size, err := ipc.ParseAlloc(payload)
		if err != nil {
			return false, err
		}
		v, err := s.arena.room(id, ipc.FormatRaw, size)
		if err != nil {
			return false, err
		}
		return false, s.send(func(b []byte) []byte { return ipc.AppendAlloced(b, id, &v) })
	case ipc.TypePut:
		r, _, err := ipc.ParsePut(payload)
		if err != nil {
			return false, err
		}
		r.Value.Bytes = append([]byte(nil), r.Value.Bytes...)
		s.values[r.ID] = r.Value
	case ipc.TypeWant:
		_, ids, err := ipc.ParseWant(payload)
		if err != nil {
			return false, err
		}
		return false, s.send(func(b []byte) []byte { return s.appendReady(b, ids) })
	case ipc.TypeClass:
		var c ipc.Class
		n, err := ipc.ParseNumbered(payload, &c)
		if err != nil {
			return false, err
		}
		s.calls[n] = c.Options
	case ipc.TypeSubmit:
		sub, err := ipc.ParseSubmit(payload)
		if err != nil {
			return false, err
		}
		return false, s.send(func(b []byte) []byte { return s.refuse(b, sub.Task, s.calls[sub.Class]) })
	case ipc.TypeUnblocked:
		m, err := ipc.ParseMark(payload)
		if err != nil {
			return false, err
		}
		return false, s.send(func(b []byte) []byte {
			return ipc.AppendMark(b, ipc.TypeResume, ipc.Mark{Task: m.Task, Award: award})
		})
	case ipc.TypeQuery:
		return false, s.answer(payload)
	case ipc.TypeYield:
		return false, s.yielded(payload)
	case ipc.TypeResult:
		return true, s.result(payload)
	}
	return false, nil
}

// answer answers a query. Without a cluster, the call can only read the archives of its job.
func (s *session) answer(payload []byte) error {
	var q ipc.Query
	n, err := ipc.ParseNumbered(payload, &q)
	if err != nil {
		return err
	}
	a := &ipc.Answer{Failure: model.Fail(model.CodeRefused, "a replay runs one call alone, without a cluster to ask")}
	if q.Op == ipc.QueryArchive && q.ID != "" && q.Archive != nil {
		part, err := ipc.ReadArchivePart(archiveOf(s.spec, q.ID), q.Archive.Offset)
		if err != nil {
			return fmt.Errorf("read the job's files: %w", err)
		}
		a = &ipc.Answer{Body: ipc.Marshal(part)}
	}
	return s.send(func(b []byte) []byte { return ipc.AppendNumbered(b, ipc.TypeAnswer, n, a) })
}

// appendReady answers a request for objects. Only those that the call put are available; the others
// fail.
func (s *session) appendReady(b []byte, ids []model.ObjectID) []byte {
	for _, id := range ids {
		v, ok := s.values[id]
		if !ok {
			v = refusal(id.Task())
		}
		b = ipc.AppendReady(b, id, &v)
	}
	return b
}

// refuse fails all results of a task that the call submitted.
func (s *session) refuse(b []byte, task model.TaskID, o model.Options) []byte {
	if o.Generator {
		b = ipc.AppendStreamState(b, &ipc.StreamState{Task: task, Ended: true, Failure: refusal(task)})
		return s.appendReady(b, []model.ObjectID{task.Object(model.CompletedIndex)})
	}
	ids := []model.ObjectID{task.Object(0)}
	for i := range o.Parts() {
		ids = append(ids, task.Object(uint32(i+1)))
	}
	return s.appendReady(b, ids)
}

// refusal returns the failure that stands for any result of another task.
func refusal(task model.TaskID) ipc.Value {
	f := model.Fail(model.CodeRefused, "a replay runs one call alone; task %s is another, which is not run here", task)
	return ipc.Value{Kind: ipc.ValueFailed, Code: f.Code, Bytes: ipc.Marshal(f)}
}

func (s *session) send(fn func([]byte) []byte) error {
	if err := s.p.conn.Send(fn); err != nil {
		return fmt.Errorf("answer the process: %w", err)
	}
	return nil
}

// yielded prints an item and lets the generator go on.
func (s *session) yielded(payload []byte) error {
	y, err := ipc.ParseYield(payload)
	if err != nil {
		return err
	}
	s.items++
	fmt.Fprintf(s.out, "item %d: ", y.Outcome.Index)
	if err := s.arena.show(s.out, &y.Outcome.Value); err != nil {
		return err
	}
	return s.send(func(b []byte) []byte { return ipc.AppendStreamMark(b, ipc.TypeCredit, s.task, s.items) })
}

// result prints how the call ended.
func (s *session) result(payload []byte) error {
	r, err := ipc.ParseResult(payload)
	if err != nil {
		return err
	}
	for i := range r.Outcomes {
		v := &r.Outcomes[i].Value
		if v.Kind == ipc.ValueFailed {
			var f model.Failure
			if err := ipc.Unmarshal(v.Bytes, &f); err != nil {
				return err
			}
			printFailure(s.out, &f)
			return ErrFailed
		}
		fmt.Fprintf(s.out, "result %d: ", r.Outcomes[i].Index)
		if err := s.arena.show(s.out, v); err != nil {
			return err
		}
	}
	if r.Status != ipc.StatusOK {
		return ErrFailed
	}
	if s.spec.Class.Options.Generator {
		fmt.Fprintf(s.out, "ended after %d items\n", r.Items)
	}
	return nil
}

func printFailure(w io.Writer, f *model.Failure) {
	fmt.Fprintf(w, "failed with %s: %s\n", f.Code, f.Error())
	if f.Stack != "" {
		fmt.Fprintln(w, f.Stack)
	}
}

// Kept returns an error unless the program of spec is still stored on this machine.
func Kept(spec *ipc.ReplaySpec) error {
	if _, err := os.Stat(spec.Program); err != nil {
		return fmt.Errorf("the program is no longer stored on this machine: %w", err)
	}
	return nil
}
