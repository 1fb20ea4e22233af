package owner

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// An owner sends tasks off without waiting for its log, so the next owner may start one again. If a task must not run
// twice, the owner therefore tells the executor to hold it until the log has the award.

// maxProceed keeps a msg.Proceed within one frame.
const maxProceed = 4096

// awaitsLog reports whether a later owner of the job could start a task again that must not run twice.
func (t *task) awaitsLog() bool {
	o, opts := t.class.o, &t.class.state.Options
	switch mode := o.Mode(); {
	case !mode.HasLog():
		return false
	case t.state.Lasts, !mode.EndsWithOwner():
		return mustRunOnce(opts)
	}
	// The next owner cancels the tasks that its log has. But other peers send it the calls that the log lacks, and it
	// takes those for new.
	submitter := o.State.Proc(t.state.ID.Proc())
	return opts.MaxRetries == 0 && (submitter == nil || submitter.Peer != o.g.cfg.Self)
}

// mustRunOnce reports whether a second attempt that the job does not know of would break a promise.
func mustRunOnce(opts *model.Options) bool {
	return opts.MaxRetries == 0 || opts.Actor != nil || opts.MaxConcurrent > 0 || msg.IsScript(opts)
}

// holdUntilLogged marks an assignment as Unlogged if that is necessary, and has Proceed follow it. Calls of actors
// need neither, since they leave only after their commit.
func (t *task) holdUntilLogged(a *msg.Assigned) {
	o, peer := t.class.o, t.state.At
	if t.call != nil || !t.awaitsLog() {
		return
	}
	a.Unlogged = true
	logged := award{o: o, peer: peer, Mark: msg.Mark{Task: a.Task, Award: a.Award}}
	o.log.Later(func() { o.g.logged = append(o.g.logged, logged) })
}

// award is a placement of a task that the log has committed.
type award struct {
	msg.Mark
	o    *Owner
	peer string
}

// proceed lets the executors start the tasks in Owners.logged, with one message for each job and peer.
func (g *Owners) proceed() {
	for len(g.logged) > 0 {
		first := g.logged[0]
		m := &msg.Proceed{Job: first.Task.Job()}
		g.logged = slices.DeleteFunc(g.logged, func(a award) bool {
			joins := a.o == first.o && a.peer == first.peer && len(m.Tasks) < maxProceed
			if joins {
				m.Tasks = append(m.Tasks, a.Mark)
			}
			return joins
		})
		if first.peer == g.cfg.Self {
			first.o.here.Proceed(m)
		} else {
			g.send(first.peer, m)
		}
	}
}
