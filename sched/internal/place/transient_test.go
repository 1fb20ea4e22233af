package place

import (
	"math/rand/v2"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestWhatATransientPeerGets(t *testing.T) {
	plain, detached := &model.ActorOptions{}, &model.ActorOptions{KeepAlive: true}
	pinned := model.Strategy{Kind: model.StrategyAffinity, Peer: "a"}
	preferring := model.Strategy{Prefer: msg.PeerLabel + "=a"}
	for name, c := range map[string]struct {
		options model.Options
		cpus    model.Quantity // of a, which is transient
		b       string         // the state of b, which stays
		want    string
	}{
		"a task without CPU":       {model.Options{}, 0, "free", "b"},
		"an actor without CPU":     {model.Options{Actor: plain}, model.Unit, "full", "-"},
		"the same with no other":   {model.Options{Actor: plain}, 0, "gone", "a"},
		"a detached one":           {model.Options{Actor: detached}, 0, "gone", "-"},
		"a pinned one":             {model.Options{Actor: detached, Strategy: pinned}, 0, "free", "a"},
		"one with a preference":    {model.Options{Actor: detached, Strategy: preferring}, 0, "free", "b"},
		"an actor with a CPU":      {model.Options{Actor: plain, CPU: model.Unit}, model.Unit, "free", "b"},
		"the same beside full one": {model.Options{Actor: plain, CPU: model.Unit}, model.Unit, "full", "a"},
	} {
		for seed := range uint64(8) {
			r := newRig(t, 0, model.Strategy{})
			r.step.Rand = rand.New(rand.NewPCG(seed, 1))
			r.refuses = "it is a client"
			totals := map[string]model.Quantity{model.CPU: c.cpus, model.Memory: 1}
			r.pl.PeerUp(&msg.PeerUp{Peer: "a", Transient: true, Totals: totals})
			withRoom := []string{"a"}
			switch c.b {
			case "free":
				withRoom = append(withRoom, "b")
			case "gone":
				r.pl.PeerDown("b")
			}
			if got := r.placeOne("f", c.options, withRoom...); got != c.want {
				t.Errorf("%s went to %s, want %s", name, got, c.want)
			}
		}
	}
}

func TestATransientOwnerSendsActorsAway(t *testing.T) {
	for _, cpus := range []model.Quantity{0, model.Unit} {
		r := newRig(t, 0, model.Strategy{})
		r.pl.self.transient = true
		for range 2 {
			if got := r.placeOne("f", model.Options{Actor: &model.ActorOptions{}, CPU: cpus}, "b"); got != "b" {
				t.Errorf("one with %s CPUs went to %s", cpus, got)
			}
		}
	}
}
