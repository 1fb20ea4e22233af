package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// parentsOf defines a function whose calls each make one call of child, which needs no CPU, and wait for it.
// They run on one CPU, at their owner or at another peer. most is the most that were ever blocked.
func parentsOf(t *testing.T, atOwner bool, child *kind, limit int) (a *site, parent msg.ClassID, most *int) {
	tw, blocked, most := newCluster(t, 1, map[bool]float64{true: 1}[atOwner]), 0, new(int)
	executor := tw.sites[0]
	if !atOwner {
		executor = tw.add("x", 1, nil)
	}
	a = tw.sites[0].start()
	var children msg.ClassID
	return a, a.define("parent", &kind{do: func(s *site, e *msg.Execute) {
		if children == 0 {
			executor.job = a.job
			children = s.define("child", child, opts(func(o *model.Options) { o.CPU, o.MaxConcurrent = 0, limit }))
		}
		s.seq++
		id := model.NewTaskID(a.job, s.procs[e.Worker], s.seq)
		s.step(&msg.Submit{Task: id, Class: children, Proc: s.procs[e.Worker], Parent: e.Task})
		blocked++
		*most = max(*most, blocked)
		s.await(e, []model.ObjectID{id.Object(0)}, func() {
			blocked--
			s.finish(e, inline("v"))
		})
	}}, opts()), most
}

func TestTasksThatMustRunTogetherSoonDo(t *testing.T) {
	const players = 25
	for _, atOwner := range []bool{true, false} {
		var joined []func()
		a, play, _ := parentsOf(t, atOwner, &kind{do: func(s *site, e *msg.Execute) {
			joined = append(joined, func() { s.finish(e, inline("v")) })
			if len(joined) == players {
				for _, end := range joined {
					s.tw.after(0, end)
				}
			}
		}}, 0)
		ids := a.calls(play, players)
		a.tw.run(4500 * time.Millisecond)
		a.all(ids)
	}
}

func TestParentsDoNotPileUpBehindAQueue(t *testing.T) {
	for _, atOwner := range []bool{true, false} {
		a, parent, most := parentsOf(t, atOwner, &kind{run: time.Second}, 1)
		ids := a.calls(parent, 100)
		a.tw.run(110 * time.Second)
		a.all(ids)
		if *most > 16 {
			t.Errorf("at their owner: %t; %d parents were blocked at once", atOwner, *most)
		}
	}
}

func TestOnlyTasksOfTheirOwnDepthSayWhetherChildrenRun(t *testing.T) {
	s := newCluster(t, 1, 2).sites[0].start()
	s.submit(s.define("f", hanging, opts()))
	s.tw.run(time.Second)
	state := s.c.ownerOf(s.job).State
	if own, other := state.ChildrenRun(0), state.ChildrenRun(1); !own || other {
		t.Errorf("at the task's depth: %t; at a depth without tasks: %t", own, other)
	}
}
