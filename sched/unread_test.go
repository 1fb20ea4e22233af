package sched

import (
	"testing"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

func TestAnUnreadStreamRestsBetweenTheCallsOfASeries(t *testing.T) {
	generator, wide := opts(), opts()
	generator.Generator, wide.CPU = true, 2*raygo.Unit
	for name, c := range map[string]struct {
		options    raygo.Options
		cpus, free float64
	}{
		"tasks":         {opts(), 1, 1},
		"generators":    {generator, 1, 1},
		"wide tasks":    {wide, 2, 2},
		"CPUs to spare": {wide, 8, 7},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSim(t, c.cpus)
			stream := s.submit(s.define(generator))
			e := s.exec(stream)
			s.one(&msg.Blocked{Worker: e.Worker, Task: stream, Award: e.Award, Paused: true, Ahead: true})
			s.tick(time.Millisecond)
			s.fail(s.submit(s.define(c.options)), "any end")
			s.unblock(stream)
			s.expect("free CPUs after a call", s.freeOf("CPU"), c.free)
			s.tick(2 * time.Second)
			s.expect("free CPUs after the series", s.freeOf("CPU"), c.cpus-1)
		})
	}
}

func TestAStreamWithSlowItemsRestsThroughLongerGaps(t *testing.T) {
	s, generator := newSim(t, 1), opts()
	generator.Generator = true
	stream := s.submit(s.define(generator))
	e := s.exec(stream)
	pause := &msg.Blocked{Worker: e.Worker, Task: stream, Award: e.Award, Paused: true, Ahead: true}
	s.one(pause)
	s.unblock(stream)
	s.tick(3 * time.Second)
	s.one(pause)
	s.ok(s.submit(s.define(opts())), "x")
	s.unblock(stream)
	s.tick(5 * time.Second)
	s.expect("free CPUs in a gap", s.freeOf("CPU"), 1.0)
	s.tick(5 * time.Second)
	s.expect("free CPUs after the series", s.freeOf("CPU"), 0.0)
}
