package place

import (
	"fmt"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// placeOne gives a new class one task, lets these peers offer room and the others none, and returns its place.
func (r *rig) placeOne(function string, o model.Options, withRoom ...string) string {
	r.cl = r.pl.Define(&msg.ClassOf{Class: r.cl.id + 1, Function: function, Options: o}, nil, false, r, r)
	r.push(1)
	sent[*msg.Call](r)
	for _, p := range r.pl.peerOrder {
		if slices.Contains(withRoom, p.id) {
			r.bid(p.id, 1, 0)
		} else {
			r.bid(p.id, 0, 1)
		}
	}
	return r.lastPlace()
}

func (r *rig) lastPlace() string {
	sent[*msg.Assign](r)
	return r.tasks[len(r.tasks)-1].fate
}

func TestSpreadCountsAcrossNamesAndFunctions(t *testing.T) {
	for _, actor := range []*model.ActorOptions{nil, {}} {
		for _, functions := range []int{1, 2, 6} {
			r := newRig(t, 0, model.Strategy{})
			got := map[string]int{}
			for i := range 6 {
				o := model.Options{Name: fmt.Sprint(i), Strategy: spread, Actor: actor}
				got[r.placeOne(fmt.Sprint(i%functions), o, "a", "b")]++
			}
			if got["self"] != 2 || got["a"] != 2 || got["b"] != 2 {
				t.Errorf("six of %d functions, as actor %v, went to %v", functions, actor, got)
			}
			for _, cl := range slices.Clone(r.pl.classes) {
				cl.Close()
			}
			if len(r.pl.tallies) > 0 {
				t.Errorf("%d tallies outlive their classes", len(r.pl.tallies))
			}
		}
	}
}

func TestSpreadTellsFunctionsOfOneNameApart(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	got := map[string]int{}
	for range 3 {
		for _, origin := range []string{"load", "train", "score"} {
			got[origin+" at "+r.placeOne("wrapper", model.Options{Strategy: spread, Origin: origin}, "a", "b")]++
		}
	}
	if len(got) != 9 {
		t.Errorf("three calls of each function went to %v", got)
	}
}

func TestSpreadOwesAPeerThatWasBusyOnlyAFewTasks(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	o := model.Options{Strategy: spread}
	r.placeOne("f", o, "a", "b")
	r.cl.count("self", 1000)
	got := map[string]int{}
	for range 2*maxOwed + 6 {
		got[r.placeOne("f", o, "a", "b")]++
	}
	if got["self"] != 2 {
		t.Errorf("after 1,000 tasks at self, the next went to %v", got)
	}
}

func TestASpreadActorWaitsOnceForAnEmptierPeer(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.refuses = "it is a client"
	replica := model.Options{Strategy: spread, Actor: &model.ActorOptions{}}
	got := []string{r.placeOne("f", replica, "a"), r.placeOne("f", replica, "a")}
	r.bid("b", 1, 0)
	got = append(got, r.lastPlace())
	r.cl.Left(&r.tasks[1].Ticket, r.tasks[1].id, "b", nil) // Only the living count.
	got = append(got, r.placeOne("f", replica, "a"))
	r.pass(spreadActorWait)
	got = append(got, r.lastPlace(), r.placeOne("f", replica, "a"))
	if want := []string{"a", "-", "b", "-", "a", "a"}; !slices.Equal(got, want) {
		t.Errorf("the places are %v, want %v", got, want)
	}
}
