package place

import (
	"math/rand/v2"
	"testing"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

func TestWhatATransientPeerGets(t *testing.T) {
	plain, detached := &raygo.ActorOptions{}, &raygo.ActorOptions{KeepAlive: true}
	pinned := raygo.Strategy{Kind: raygo.StrategyAffinity, Peer: "a"}
	preferring := raygo.Strategy{Prefer: msg.PeerLabel + "=a"}
	for name, c := range map[string]struct {
		options raygo.Options
		cpus    raygo.Quantity // of a, which is transient
		b       string         // the state of b, which stays
		want    string
	}{
		"a task without CPU":       {raygo.Options{}, 0, "free", "b"},
		"an actor without CPU":     {raygo.Options{Actor: plain}, raygo.Unit, "full", "-"},
		"the same with no other":   {raygo.Options{Actor: plain}, 0, "gone", "a"},
		"a detached one":           {raygo.Options{Actor: detached}, 0, "gone", "-"},
		"a pinned one":             {raygo.Options{Actor: detached, Strategy: pinned}, 0, "free", "a"},
		"one with a preference":    {raygo.Options{Actor: detached, Strategy: preferring}, 0, "free", "b"},
		"an actor with a CPU":      {raygo.Options{Actor: plain, CPU: raygo.Unit}, raygo.Unit, "free", "b"},
		"the same beside full one": {raygo.Options{Actor: plain, CPU: raygo.Unit}, raygo.Unit, "full", "a"},
	} {
		for seed := range uint64(8) {
			r := newRig(t, 0, raygo.Strategy{})
			r.step.Rand = rand.New(rand.NewPCG(seed, 1))
			r.refuses = "it is a client"
			totals := map[string]raygo.Quantity{raygo.CPU: c.cpus, raygo.Memory: 1}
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
	for _, cpus := range []raygo.Quantity{0, raygo.Unit} {
		r := newRig(t, 0, raygo.Strategy{})
		r.pl.self.transient = true
		for range 2 {
			if got := r.placeOne("f", raygo.Options{Actor: &raygo.ActorOptions{}, CPU: cpus}, "b"); got != "b" {
				t.Errorf("one with %s CPUs went to %s", cpus, got)
			}
		}
	}
}
