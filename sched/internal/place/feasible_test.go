package place

import (
	"slices"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// label gives a peer of four CPUs a zone.
func (r *rig) label(peer, zone string) {
	r.pl.PeerUp(&msg.PeerUp{
		Peer: peer, Totals: map[string]model.Quantity{model.CPU: 4 * model.Unit},
		Labels: map[string]string{"zone": zone},
	})
}

func oneCPU(s model.Strategy) model.Options { return model.Options{CPU: model.Unit, Strategy: s} }

func TestTheFirstSelectorThatSomePeerMeetsIsInForce(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.refuses = "not here"
	r.label("a", "third")
	r.label("b", "second")
	r.define(oneCPU(model.Strategy{Kind: model.StrategyLabels, Selector: "zone=first;zone=second;zone=third"}))
	r.push(1)
	r.expect("-", "Call:b")
}

func TestAnInfeasibleTaskIsReportedOnceAndStartsWhenAPeerComes(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.refuses = "not here"
	r.define(oneCPU(model.Strategy{Kind: model.StrategyLabels, Selector: "zone=z"}))
	r.push(2)
	if len(r.step.Out) != 1 {
		t.Fatalf("%d warnings", len(r.step.Out))
	}
	r.expect("- -", "")
	r.label("b", "z")
	r.expect("- -", "Call:b")
	if why := r.cl.Infeasible(); why != "" {
		t.Errorf("it is still infeasible: %s", why)
	}
}

func TestANewOwnerDoesNotRunAProgramOfAnotherPlatform(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.pl.self.platform = "linux/arm64"
	r.cl = r.pl.Define(&msg.ClassOf{Class: 2, Options: oneCPU(model.Strategy{})}, []string{"linux/amd64"}, true, r, r)
	r.push(1)
	r.expect("-", "Call:a Call:b")
}

func TestWhoTakesBundles(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	for _, want := range [][]string{{"self", "a", "b"}, {"a", "b"}} {
		var got []string
		for _, m := range r.pl.Machines(nil, false) {
			got = append(got, m.Peer)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%v take bundles, want %v", got, want)
		}
		r.cordon("self")
	}
}

// Classes of one kind queue behind each other, so those that can use different room must differ.
func TestClassesOfDifferentBundlesDoNotQueueBehindEachOther(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	kinds := map[uint64]bool{}
	for _, m := range []model.Membership{{}, {Bundle: 1}, {ID: model.TaskID{1}}} {
		r.define(model.Options{CPU: model.Unit, Group: &m}).Confine(&Confinement{Peers: []string{"self"}})
		kinds[r.cl.placesHash()] = true
	}
	if len(kinds) != 3 {
		t.Errorf("three bundles make %d kinds", len(kinds))
	}
}

func TestWhatIsMissingIsSaidOfThePeersThatCount(t *testing.T) {
	bound := model.Strategy{Kind: model.StrategyAffinity, Peer: "self"}
	for name, c := range map[string]struct {
		options model.Options
		set     func(r *rig)
		want    string
	}{
		"bound to this peer": {model.Options{CPU: 5 * model.Unit, Strategy: bound}, func(*rig) {}, "not here"},
		"bound, and the others have no build": {oneCPU(bound), func(r *rig) {
			r.pl.peers["a"].platform = "linux/arm64"
		}, "not here"},
		"no other peer": {model.Options{CPU: 5 * model.Unit}, func(r *rig) {
			r.pl.PeerDown("a")
			r.pl.PeerDown("b")
		}, "not here"},
		"this peer is the largest": {model.Options{CPU: 9 * model.Unit}, func(r *rig) {
			r.pl.self.totals[model.CPU] = 8 * model.Unit
		}, "no peer has more than 8"},
	} {
		r := newRig(t, 0, model.Strategy{})
		r.refuses = "not here"
		c.set(r)
		if got := r.define(c.options, "linux/amd64").Infeasible(); !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: %q does not end with %q", name, got, c.want)
		}
	}
}

func TestWhatComesTwiceOrLateChangesNothing(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	first := r.cl
	r.define(oneCPU(model.Strategy{}))
	first.Close()
	first.Close()
	if !slices.Equal(r.pl.classes, []*Class{r.cl}) {
		t.Error("closing a class twice took another one away")
	}
	if !r.pl.Distrust("a") || r.pl.Distrust("a") || r.pl.Distrust("gone") {
		t.Error("only the first distrust of a known peer is news")
	}
	r.pl.PeerDown("b") // the class has no target there
	r.pl.PeerDown("b")
	r.cl.Adopt("b")
	if r.cl.away != 0 {
		t.Errorf("%d tasks are at peers that have gone", r.cl.away)
	}
}
