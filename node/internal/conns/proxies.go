package conns

import (
	"math"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/gateway"
)

// maxProxies bounds the actors of other jobs that one process has a proxy for. For one more, it lets go of
// the one that it has not called for the longest time.
const maxProxies = 256

// proxies are the actors through which a process calls those of other jobs: see package gateway. Only the
// process's reader uses them.
type proxies struct {
	// of has each proxy under the ID of the actor that it stands for.
	of map[model.TaskID]*proxy
	// unordered has the actors whose calls need not run in order, as lookups have reported. Unlike the other fields, it
	// is guarded by the loop.
	unordered map[model.TaskID]bool
	// made counts the proxies that were made, and gives each its ID.
	made uint32
	// calls counts the calls through proxies. It is the clock by which the least recently used one is found.
	calls uint64
}

type proxy struct {
	id   model.TaskID
	used uint64 // proxies.calls at its last call
}

// noteUnordered remembers that an actor's calls need not run in order. A full set is emptied first.
func (x *proxies) noteUnordered(actor model.TaskID) {
	if x.unordered == nil || len(x.unordered) >= maxProxies {
		x.unordered = map[model.TaskID]bool{}
	}
	x.unordered[actor] = true
}

// proxyOf returns the ID of the process's proxy for an actor. On the first call it submits the proxy's creation in the
// process's name.
func (p *Proc) proxyOf(actor model.TaskID) model.TaskID {
	x := &p.proxies
	x.calls++
	if have := x.of[actor]; have != nil {
		have.used = x.calls
		return have.id
	}
	if x.of == nil {
		x.of = map[model.TaskID]*proxy{}
	}
	id := model.NewTaskID(p.job.ID, p.id, math.MaxUint32-x.made%(1<<32-model.SeqLimit))
	x.made++
	loop := p.table.Loop
	p.stepEarlier()
	loop.Turn(func() {
		if len(x.of) >= maxProxies {
			loop.Step(&msg.Release{Proc: p.id, Objects: []model.ObjectID{x.evict().Object(model.HandleIndex)}})
		}
		class := p.job.InternClass(gateway.ProxyClass(actor, x.unordered[actor]))
		loop.Step(&msg.Submit{Task: id, Class: class, Proc: p.id, Args: ipc.AppendArgs(nil, nil, nil)})
		p.job.ReleaseClasses(class)
	})
	x.of[actor] = &proxy{id, x.calls}
	return id
}

// evict forgets the proxy that was used longest ago, and returns its ID for the caller to release.
func (x *proxies) evict() model.TaskID {
	var actor model.TaskID
	oldest := &proxy{used: math.MaxUint64}
	for id, candidate := range x.of {
		if candidate.used < oldest.used {
			actor, oldest = id, candidate
		}
	}
	delete(x.of, actor)
	return oldest.id
}

// MarkProxy says that the process is the worker of a proxy. Call it before the process is served.
func (p *Proc) MarkProxy() { p.copies = true }

// tellNested tells a proxy which refs a value contains, before the value is sent. A proxy does not decode values, so it
// cannot find them itself.
func (p *Proc) tellNested(e *msg.Notify) {
	if p.copies && len(e.Nested) > 0 {
		p.Send(func(b []byte) []byte { return ipc.AppendIDs(b, ipc.TypeNested, e.Nested) })
	}
}

// counted replaces each handle of another job's actor by the object that counts its holders in this job.
// The job has that object if a proxy keeps the actor alive for it.
func (p *Proc) counted(ids []model.ObjectID) []model.ObjectID {
	for i := range ids {
		if ids[i].Index() == model.HandleIndex {
			ids[i] = ids[i].In(p.job.ID)
		}
	}
	return ids
}

// jobPair is an actor's job, and the job that calls it. The caller is zero if it is a peer itself.
type jobPair struct{ job, caller model.JobID }

// guest describes a connection by which a proxy has attached to the job of the actor that it stands for.
type guest struct {
	jobPair
	users []string // of the job that calls: its present one, and any former one
	// visitor is the ID in whose name the proxy calls, or zero: see ipc.ProxyAttach.
	// Only the reader writes it, and holds the loop for that.
	visitor model.ProcID
}

// decodeVisit tells the core that a guest calls in the name of a visitor.
func (p *Proc) decodeVisit(b []byte) (msg.Event, error) {
	if p.guest == nil {
		return nil, p.bad("a visit by a process that is not a proxy")
	}
	var v ipc.ProxyAttach
	if err := ipc.Unmarshal(b, &v); err != nil {
		return nil, err
	}
	p.table.Loop.Turn(func() { p.guest.visitor = v.Visitor })
	return &msg.Borrow{Proc: p.id, Visits: new(msg.ProxyAttach(v))}, nil
}

// gave reports whether an ID is one of the process's own, or of the visitor in whose name it calls.
func (p *Proc) gave(id model.TaskID) bool {
	return p.id.Gave(id) || p.guest != nil && p.guest.visitor != 0 && p.guest.visitor.Gave(id)
}

// readAllOutput makes a guest the one by which its job gets all output of the actor's, unless another is.
// The loop is held.
func (p *Proc) readAllOutput() {
	if p.table.allOutput[p.guest.jobPair] == nil {
		p.table.allOutput[p.guest.jobPair] = p
	}
}

// guestSees reports whether lines are for a guest. Another job sees what its own calls write, or else all,
// and each line once. The loop is held.
func (p *Proc) guestSees(l *ipc.Log) bool {
	if reader := p.table.allOutput[p.guest.jobPair]; reader != nil {
		return reader == p && !l.Hint
	}
	return l.ForCallers || slices.ContainsFunc(l.Calls, p.gave)
}

// GuestOf returns the function by which a proxy connects to its actor's job. That job must belong to one of users.
func (t *Table) GuestOf(users ...string) gateway.Dial { return t.GuestFrom(model.JobID{}, users...) }

// GuestFrom is GuestOf for a proxy of the job caller.
func (t *Table) GuestFrom(caller model.JobID, users ...string) gateway.Dial {
	return func(job model.JobID) *ipc.Conn {
		ours, theirs := ipc.Pipe(0)
		p := t.NewProc(ours)
		p.guest, p.copies = &guest{jobPair: jobPair{job, caller}, users: users}, true
		t.Loop.Go(p.serveDriver)
		return theirs
	}
}

// admitGuest finds the job of a guest, at any peer, and welcomes it.
func (p *Proc) admitGuest() error {
	t := p.table
	j, err := t.Detached.HostOfActors(p.guest.job)
	if err != nil {
		return err
	}
	isOfUser := j.User() != "" && slices.Contains(p.guest.users, j.User())
	if !isOfUser && j.ID != p.guest.caller {
		return model.Fail(model.CodeNotYours, "it is of job %s, which belongs to %s: "+
			"only that user's programs may use it", j.ID, j.BelongsTo)
	}
	p.hello.Attach = j.ID.String()
	t.Loop.Turn(func() { err = p.enter(j) })
	return err
}
