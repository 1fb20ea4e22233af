package sched

import (
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A request that another peer carries is believed only from the peer that its process is attached
// to. Nobody can speak for a process at the owner, or for one at a third peer.
func TestACarriedRequestIsBelievedOnlyFromItsOwnPeer(t *testing.T) {
	s := newSim(t, 1)
	cl := s.define(opts(func(o *model.Options) { o.CPU = q(2) })) // so that it is for the others
	for i, id := range []string{"home", "other"} {
		s.step(&msg.PeerUp{Peer: id, Tag: uint32(i + 1), Totals: map[string]model.Quantity{model.CPU: q(2)}})
	}
	task := s.submit(cl) // both are called, and know the job
	const guest model.ProcID = 1<<32 | 7
	s.step(&msg.Received{From: "home", Msg: &msg.ProcJoined{Proc: guest, Job: s.job}})
	result := []model.ObjectID{task.Object(0)}
	type facts struct {
		refs         int
		put, pending bool
	}
	ask := func(from string, proc model.ProcID) (f facts) {
		put := model.NewTaskID(s.job, proc, 99).Object(0)
		s.step(&msg.Received{From: from, Msg: &msg.Borrow{Proc: proc, Objects: result}})
		s.step(&msg.Received{From: from, Msg: &msg.Put{Proc: proc, Object: put, Value: inline("v")}})
		s.step(&msg.Received{From: from, Msg: &msg.Cancel{Proc: proc, Request: 1, Task: task}})
		o, _ := s.c.Object(result[0])
		f.refs = o.Refs
		_, f.put = s.c.Object(put)
		_, f.pending = s.c.Task(task)
		return f
	}
	s.expect("for a process of a third peer", ask("other", guest), facts{refs: 1, pending: true})
	s.expect("for a process of the owner", ask("home", s.driver), facts{refs: 1, pending: true})
	s.expect("for its own process", ask("home", guest), facts{refs: 2, put: true})
}
