package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// pauseAt has a generator yield an item, and pause at its default limits.
func (s *sim) pauseAt(t model.TaskID, i uint32, v msg.Value) {
	s.yield(t, i, v)
	e := s.exec(t)
	s.one(&msg.Blocked{Worker: e.Worker, Task: t, Award: e.Award, Ahead: true})
}

func oneGPU(c *Config)          { c.Resources.GPUIDs = []string{"0"} }
func wholeGPU(o *model.Options) { o.GPU = model.Unit }

func byDefault(o *model.Options) {
	o.BackpressureItems, o.BackpressureBytes = model.DefaultBackpressureItems, model.DefaultBackpressureBytes
}

func TestAPausedGeneratorGoesAheadOnlyForWorkThatWaitsForWhatItHolds(t *testing.T) {
	small := msg.Value{Kind: msg.Inline, Bytes: []byte("x")}
	for name, c := range map[string]struct {
		paused, other model.Options
		item          msg.Value
		credit        uint32
	}{
		"a task takes the lent CPU":    {gen(byDefault, wholeGPU), opts(), small, 0},
		"a task needs its GPU":         {gen(byDefault, wholeGPU), opts(wholeGPU), stored, 1},
		"a generator needs its worker": {gen(byDefault), gen(byDefault), small, 1},
		"it would fill the store":      {gen(byDefault), gen(byDefault), stored, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSim(t, 1, oneGPU)
			s.pauseAt(s.submit(s.define(c.paused)), 0, c.item)
			s.tick(time.Second)
			s.expect("credit while nothing waits", s.credit(), uint32(0))
			s.submit(s.define(c.other))
			s.expect("credit", s.credit(), c.credit)
		})
	}
}

func TestAGeneratorGoesAheadOnlyUpToABound(t *testing.T) {
	s := newSim(t, 1, oneGPU)
	stream := s.submit(s.define(gen(byDefault, wholeGPU)))
	s.submit(s.define(opts(wholeGPU)))
	for i := range uint32(2) {
		s.unblock(stream)
		s.pauseAt(stream, i, msg.Value{Kind: msg.Stored, Size: 600 << 20})
	}
	s.expect("credit", s.credit(), uint32(1))
	s.expect("warnings", len(find[*msg.Warn](s.all)), 1)
	s.taken(stream, 1)
	s.expect("credit after an item was taken", s.credit(), uint32(2))
}

func TestAllValuesGoToTheStoreBeforeTheQuotaIsFull(t *testing.T) {
	s := newSim(t, 1, func(c *Config) { c.MaxValues = 1 << 20 })
	var held []model.ObjectID
	for range 200 {
		held = append(held, s.put(msg.Value{Kind: msg.Inline, Bytes: make([]byte, 4000)}))
	}
	s.expect("the limit in a frame", s.limits(1).Inline, uint32(1))
	s.release(held...)
	s.expect("the limit afterwards", s.limits(1).Inline, uint32(0))
}
