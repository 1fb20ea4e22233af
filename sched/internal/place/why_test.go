package place

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
)

func TestWhy(t *testing.T) {
	define := func(r *rig, o model.Options, builds ...string) {
		r.refuses = "not here"
		r.define(o, builds...)
	}
	for want, set := range map[string]func(r *rig){
		"3 peers could run it (this one and 2 more)":    func(*rig) {},
		"2 peers could run it (not counting this peer)": func(r *rig) { r.cordon("self") },
		"1 of them have such high latency":              func(r *rig) { r.distance("b", 100*ms, 0) },
		"infeasible: needs 5 CPUs, and no peer has more than 4": func(r *rig) {
			define(r, model.Options{CPU: 5 * model.Unit})
		},
		`infeasible: needs 1 of resource "x", and no peer has any`: func(r *rig) {
			define(r, model.Options{Custom: map[string]model.Quantity{"x": model.Unit}})
		},
		"infeasible: not here": func(r *rig) {
			define(r, model.Options{Strategy: model.Strategy{Kind: model.StrategyLabels, Selector: "zone=z"}})
		},
		"infeasible: there is no build of the program for linux/arm64": func(r *rig) {
			r.pl.peers["a"].platform, r.pl.peers["b"].platform = "linux/arm64", "linux/arm64"
			define(r, model.Options{}, "linux/amd64")
		},
		"tried again later: peer a and 1 more: no python": func(r *rig) {
			r.push(1)
			r.cl.Refuse(&r.tasks[0].Ticket, Refusal{Peer: "a", Reason: "no python"})
			r.cl.Refuse(&r.tasks[0].Ticket, Refusal{Peer: "b", Reason: "no python"})
		},
	} {
		r := newRig(t, 4, model.Strategy{})
		set(r)
		if got := r.cl.Why(); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

func TestAMissingGPUIsNamedPlainly(t *testing.T) {
	if got := shortage(model.GPU, model.Unit, 0); got != "1 GPU, and no peer has one" {
		t.Errorf("it says %q", got)
	}
}
