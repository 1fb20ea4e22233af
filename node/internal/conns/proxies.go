package conns

import (
	"math"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/internal/gateway"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// maxProxies bounds the actors of other jobs that one process has a proxy for. For one more, it lets go of
// the one that it has not called for the longest time.
const maxProxies = 256

// proxies are the actors through which a process calls those of other jobs: see package gateway. Only the
// process's reader uses them.
type proxies struct {
	of        map[raygo.TaskID]*proxy // by the actor that each stands for
	unordered map[raygo.TaskID]bool   // actors of which a lookup has said so
	made      uint32
	calls     uint64
}

type proxy struct {
	id   raygo.TaskID
	used uint64 // proxies.calls at its last call
}

func (x *proxies) noteUnordered(actor raygo.TaskID) {
	if x.unordered == nil || len(x.unordered) >= maxProxies {
		x.unordered = map[raygo.TaskID]bool{}
	}
	x.unordered[actor] = true
}

// proxyOf returns the process's proxy for an actor. The first call makes it, as if the process had.
func (p *Proc) proxyOf(actor raygo.TaskID) raygo.TaskID {
	x := &p.proxies
	x.calls++
	if have := x.of[actor]; have != nil {
		have.used = x.calls
		return have.id
	}
	if x.of == nil {
		x.of = map[raygo.TaskID]*proxy{}
	}
	id := raygo.NewTaskID(p.job.ID, p.id, math.MaxUint32-x.made) // the process numbers its own upwards
	x.made++
	loop := p.table.Loop
	p.stepEarlier()
	loop.Turn(func() {
		if len(x.of) >= maxProxies {
			loop.Step(&msg.Release{Proc: p.id, Objects: []raygo.ObjectID{x.evict().Object(raygo.HandleIndex)}})
		}
		class := p.job.InternClass(gateway.ProxyClass(actor, x.unordered[actor]))
		loop.Step(&msg.Submit{Task: id, Class: class, Proc: p.id, Args: ipc.AppendArgs(nil, nil, nil)})
	})
	x.of[actor] = &proxy{id, x.calls}
	return id
}

// evict forgets the proxy that was used longest ago. It ends after its last call.
func (x *proxies) evict() raygo.TaskID {
	var actor raygo.TaskID
	oldest := &proxy{used: math.MaxUint64}
	for id, candidate := range x.of {
		if candidate.used < oldest.used {
			actor, oldest = id, candidate
		}
	}
	delete(x.of, actor)
	return oldest.id
}

// guest is a proxy's attachment to the job of its actor.
type guest struct {
	job  raygo.JobID
	user string // of the job that calls
}

// GuestOf lets the jobs of a user reach the actors of the same user's other jobs.
func (t *Table) GuestOf(user string) gateway.Dial {
	return func(job raygo.JobID) *ipc.Conn {
		ours, theirs := ipc.Pipe(0)
		p := t.NewProc(ours)
		p.guest = &guest{job, user}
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
	if j.User() != p.guest.user {
		return raygo.Fail(raygo.CodeNotYours, "it is of job %s, which belongs to %s: "+
			"only that user's programs may use it", j.ID, j.BelongsTo)
	}
	p.hello.Attach = j.ID.String()
	t.Loop.Turn(func() { err = p.enter(j) })
	return err
}
