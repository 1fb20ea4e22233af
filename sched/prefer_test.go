package sched

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
)

func TestSelectorsCanNamePeers(t *testing.T) {
	for selector, want := range map[string]map[string]bool{
		"ray.io/node-id in (p0,p2)": {"p0": true, "p2": true},
		"ray.io/node-id!=p0":        {"p1": true, "p2": true},
	} {
		tw := newCluster(t, 3, 1)
		a := tw.sites[0].start()
		cl := a.define("f", &kind{run: time.Second},
			opts(strategy(model.Strategy{Kind: model.StrategyLabels, Selector: selector})))
		ids := []model.ObjectID{a.submit(cl), a.submit(cl), a.submit(cl)}
		tw.run(5 * time.Second)
		a.all(ids)
		used := map[string]bool{}
		for _, id := range ids {
			used[tw.where[id.Task()].id] = true
		}
		if !maps.Equal(used, want) {
			t.Errorf("%s: tasks ran on %v, want %v", selector, used, want)
		}
	}
}

func TestAPreferredPeerGetsTasksWhileItHasRoom(t *testing.T) {
	for _, peers := range []int{3, 40} { // of 40, only some are asked for bids
		for _, preferred := range []string{"p0", "p2"} {
			t.Run(fmt.Sprint(preferred, " of ", peers), func(t *testing.T) {
				tw := newCluster(t, peers, 2)
				a := tw.sites[0].start()
				cl := a.define("f", &kind{run: time.Second},
					opts(strategy(model.Strategy{Prefer: "ray.io/node-id=" + preferred})))
				var ids []model.ObjectID
				for range 3 {
					ids = append(ids, a.submit(cl))
					tw.run(100 * time.Millisecond)
				}
				tw.run(1200 * time.Millisecond) // too short for the third, had it waited
				a.all(ids)
				ids = append(ids, a.submit(cl))
				tw.run(2 * time.Second)
				for i, want := range []bool{true, true, false, true} {
					if at := tw.where[ids[i].Task()].id; (at == preferred) != want {
						t.Errorf("task %d ran on %s", i, at)
					}
				}
			})
		}
	}
}

func TestSpreadAmongThePeersThatMatch(t *testing.T) {
	tw := newCluster(t, 3, 8)
	a := tw.sites[0].start()
	cl := a.define("f", &kind{run: time.Second},
		opts(strategy(model.Strategy{Kind: model.StrategyLabels, Selector: "ray.io/node-id!=p1", Spread: true})))
	ids := []model.ObjectID{a.submit(cl), a.submit(cl), a.submit(cl), a.submit(cl)}
	tw.run(2 * time.Second)
	a.all(ids)
	got := map[string]int{}
	for _, id := range ids {
		got[tw.where[id.Task()].id]++
	}
	if want := map[string]int{"p0": 2, "p2": 2}; !maps.Equal(got, want) {
		t.Errorf("tasks ran on %v, want %v", got, want)
	}
}
