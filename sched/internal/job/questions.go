package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Questions returns requests that stand for all the answers which the processes at a peer still wait for, in no
// order. A Borrow stands for one ref to a result whose value comes unasked.
func (s *State) Questions(peer string) (open []msg.Request) {
	isThere := func(id model.ProcID) bool { return s.procs[id] != nil && s.procs[id].Peer == peer }
	for o := range s.Objects {
		for _, w := range o.Waiters {
			if isThere(w.Proc) {
				open = append(open, &msg.Want{Proc: w.Proc, Mode: w.Mode, Objects: []model.ObjectID{o.ID}})
			}
		}
		if o.Value.Kind == msg.None && isThere(o.Submitter) {
			refs := slices.Repeat([]model.ObjectID{o.ID}, int(s.procs[o.Submitter].HoldsOf(o.ID)))
			open = append(open, &msg.Borrow{Proc: o.Submitter, Objects: refs})
		}
	}
	for _, st := range s.streams {
		for _, proc := range st.Consumers {
			if isThere(proc) && !st.Ended {
				open = append(open, &msg.StreamOpen{Proc: proc, Task: st.ID})
			}
		}
	}
	for _, t := range s.given {
		if t.Cancel == nil {
			continue
		}
		for _, a := range t.Cancel.Asked {
			if isThere(a.Proc) {
				open = append(open, &msg.Cancel{
					Request: a.Request, Proc: a.Proc, Task: t.ID, Recursive: !t.Cancel.Alone,
				})
			}
		}
	}
	return open
}
