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

// outlastsOwner reports whether a later owner of the job would go on with a task.
func (t *task) outlastsOwner() bool {
	mode := t.class.o.Mode()
	return mode.HasLog() && (t.state.Lasts || !mode.EndsWithOwner())
}

// mustRunOnce reports whether a second attempt that the job does not know of would break a promise.
func mustRunOnce(opts *model.Options) bool {
	return opts.MaxRetries == 0 || opts.Actor != nil || opts.MaxConcurrent > 0 || msg.IsScript(opts)
}

// holdUntilLogged marks an assignment as Unlogged if that is necessary, and has Proceed follow it. Calls of actors
// need neither, since they leave only after their commit.
func (t *task) holdUntilLogged(a *msg.Assigned) {
	o, peer := t.class.o, t.state.At
	if t.call != nil || !t.outlastsOwner() || !mustRunOnce(&t.class.state.Options) {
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
