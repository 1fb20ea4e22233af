//go:build slow

package sched

import (
	"fmt"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// callEachOnce makes n calls at a peer, each of a class of its own that is released at once.
func (s *site) callEachOnce(n int, at *site) {
	o := opts()
	o.Strategy = model.Strategy{Kind: model.StrategyAffinity, Peer: at.id}
	var ids []model.ObjectID
	for range n {
		cl := s.define(fmt.Sprint("f", s.nextC), &kind{run: time.Millisecond}, o)
		ids = append(ids, s.submit(cl))
		s.step(&msg.ClassesReleased{Classes: []msg.ClassID{cl}})
		s.tw.run(10 * time.Millisecond)
	}
	s.tw.run(10 * time.Second)
	for i, id := range ids {
		if s.values[id].Kind != msg.Inline {
			s.tw.t.Fatalf("call %d has the value %+v", i, s.values[id])
		}
	}
}

func TestClassesGoAtTheOwnerItsExecutorsAndItsFollowers(t *testing.T) {
	tw := newCluster(t, 3, 2)
	tw.quick = true
	s, executor := tw.sites[0].startDetached(), tw.sites[1]
	executor.c.nextClass = msg.MaxClassID - 10
	long := s.define("long", &kind{run: time.Hour}, opts())
	result := s.submit(long)
	s.step(&msg.ClassesReleased{Classes: []msg.ClassID{long}})
	s.callEachOnce(5*sweepAfter, executor)
	for _, at := range tw.sites {
		if n := at.c.Counts().Classes; n > 2*sweepAfter {
			t.Errorf("%s has %d classes", at.id, n)
		}
	}
	tw.crash(s)
	tw.run(2 * time.Hour)
	state := tw.ownerOf(s.job).c.ownerOf(s.job).State
	if n, v := len(state.Classes()), state.Object(result).Value; n > 2*sweepAfter || v.Kind != msg.Inline {
		t.Errorf("the next owner has %d classes, and for the task of a released one %+v", n, v)
	}
}
