package conns

import (
	"context"
	"maps"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A call about a name may wait long for the registry. Its caller waits for the answer, but the process's other
// threads must not. So the call is parked in a goroutine, and the process is read on.

// maxParked bounds the parked calls of a process. With more, it is not read until the next one is answered.
const maxParked = 256

// parkedCall is a call whose lookup runs in a goroutine.
type parkedCall struct {
	ctx    context.Context // It ends with the call.
	cancel context.CancelFunc
	// done is closed when that goroutine has ended.
	done chan struct{}

	// stepped says that the call has been answered or given to the core. The loop guards it.
	stepped bool
	// want is the process's request for the call's result, or nil. It is kept back until stepped, because the job does
	// not know the call before that. The loop guards it.
	want *msg.Want
}

// A lookup asks about a name for a call. Unless it has answered the call, that goes on to the job's owner.
type lookup func(ctx context.Context, task model.TaskID, o *model.Options) (answered bool)

// park runs a lookup in a goroutine, and reports true. If calls must stay in order, or too many are parked, it runs the
// lookup at once and reports whether that has answered the call. On false the caller submits the call.
func (p *Proc) park(s *ipc.Submit, o *model.Options, look lookup) bool {
	loop := p.table.Loop
	p.stepEarlier()
	maps.DeleteFunc(p.parked, func(_ model.TaskID, c *parkedCall) bool { return c.ctx.Err() != nil })
	// The driver of a detached job sends again what follows the last call in the log, so none may overtake.
	keepsOrder := p.job.Detached && p.worker == 0 && p.job.Script == nil
	if keepsOrder || o.NumReturns == 0 || p.keeps[s.Class] || p.parked[s.Task] != nil || len(p.parked) >= maxParked {
		return look(loop.Context(), s.Task, o)
	}
	submit, class := &msg.Submit{}, p.classes[s.Class]
	p.fillSubmit(submit, s, class)
	loop.Turn(func() { p.job.HoldClass(class) })
	c := &parkedCall{done: make(chan struct{})}
	c.ctx, c.cancel = context.WithCancel(loop.Context())
	if p.parked == nil {
		p.parked = map[model.TaskID]*parkedCall{}
	}
	p.parked[s.Task] = c
	loop.Go(func() {
		defer close(c.done)
		defer c.cancel()
		answered := look(c.ctx, submit.Task, o)
		loop.Turn(func() {
			if !answered {
				loop.Step(submit)
			}
			c.stepped = true
			if c.want != nil {
				loop.Step(c.want)
			}
			p.job.ReleaseClasses(class)
		})
	})
	return true
}

// besideParked keeps an event about the result of a parked call from overtaking that call. It returns the event,
// or nil if that is parked too. A release means that the process has stopped waiting, and ends the call.
func (p *Proc) besideParked(ev msg.Event) msg.Event {
	switch e := ev.(type) {
	case *msg.Release:
		for _, id := range e.Objects {
			p.unpark(id.Task())
		}
	case *msg.Want:
		for _, id := range e.Objects {
			switch c := p.parked[id.Task()]; {
			case c == nil:
			case len(e.Objects) == 1 && p.parkWant(c, e):
				return nil
			default:
				<-c.done
			}
		}
	}
	return ev
}

// parkWant keeps a Want back until its call has been stepped. It reports false if that has happened, or if another Want
// is kept already.
func (p *Proc) parkWant(c *parkedCall, want *msg.Want) bool {
	p.table.Loop.Lock()
	defer p.table.Loop.Unlock()
	if c.stepped || c.want != nil {
		return false
	}
	c.want = want
	return true
}

func (p *Proc) unparkAll() {
	for task := range p.parked {
		p.unpark(task)
	}
}

// unpark cancels the lookup of a parked call, if there is one, and waits for it to end.
func (p *Proc) unpark(task model.TaskID) {
	if c := p.parked[task]; c != nil {
		c.cancel()
		<-c.done
		delete(p.parked, task)
	}
}
