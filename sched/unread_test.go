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
	for name, o := range map[string]raygo.Options{"tasks": opts(), "generators": generator, "wide tasks": wide} {
		t.Run(name, func(t *testing.T) {
			s := newSim(t, 2)
			stream := s.submit(s.define(generator))
			e := s.exec(stream)
			s.one(&msg.Blocked{Worker: e.Worker, Task: stream, Award: e.Award, Paused: true, Ahead: true})
			s.tick(time.Millisecond)
			s.fail(s.submit(s.define(o)), "any end")
			s.unblock(stream)
			s.expect("free CPUs after a call", s.freeOf("CPU"), 2.0)
			s.tick(2 * time.Second)
			s.expect("free CPUs after the series", s.freeOf("CPU"), 1.0)
		})
	}
}
