package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// An argument whose last holder goes just as its bytes have come is made again: the task
// waits for that, rather than run without a value.
func TestArgumentLostAsItComes(t *testing.T) {
	tw := newCluster(t, 3, 2)
	a, b := tw.sites[0].start(), tw.sites[1]
	onA := model.Strategy{Kind: model.StrategyAffinity, Peer: a.id}
	k := &kind{run: time.Millisecond, big: 1 << 20}
	x := a.submit(
		a.define("make", k, opts(strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: b.id, Soft: true}))))
	tw.run(time.Second)
	k.run = 100 * time.Millisecond
	y := a.submit(a.define("use", &kind{do: func(s *site, e *msg.Execute) {
		if v := e.Values[0].Value; v.Kind != msg.Stored {
			t.Errorf("it runs with the value %+v", v)
		}
		s.finish(e, msg.Value{Kind: msg.Inline, Bytes: []byte{1}})
	}}, opts(strategy(onA))), x)
	for range 100 {
		if v, ok := a.c.Task(y.Task()); !ok || v.State == model.PendingArgsFetch {
			break
		}
		tw.run(100 * time.Microsecond)
	}
	if v, _ := a.c.Task(y.Task()); v.State != model.PendingArgsFetch {
		t.Fatalf("its argument is not being brought: %+v", v)
	}
	tw.cut(a, b, time.Hour)
	a.want(x)
	tw.run(time.Second)
	a.all([]model.ObjectID{x, y})
}
