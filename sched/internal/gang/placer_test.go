package gang

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// onePeer is the host of a placer whose cluster is a peer with one CPU. It only notes what it is told.
type onePeer struct {
	survey  *msg.Survey
	reserve *msg.Reserve
	placed  bool
}

var oneCPU = msg.Space{Amounts: map[string]model.Quantity{model.CPU: model.Unit}}

func (*onePeer) Prospect(string) Prospect        { return Prospect{} }
func (*onePeer) Machines() []Machine             { return []Machine{{Peer: "peer", Room: oneCPU}} }
func (h *onePeer) Placed(msg.Holding, []Spot)    { h.placed = true }
func (*onePeer) Infeasible(model.TaskID, string) {}

func (h *onePeer) Send(_ string, m msg.Message) {
	switch m := m.(type) {
	case *msg.Survey:
		h.survey = m
	case *msg.Reserve:
		h.reserve = m
	}
}

func TestAGroupIsPlacedOnlyWhenItsPeerHasReserved(t *testing.T) {
	host, step := &onePeer{}, &msg.Step{Now: time.Unix(1000, 0), Rand: rand.New(rand.NewPCG(1, 1))}
	p := New(step, host, model.JobID{1}, "self", 1)
	options := &model.GroupOptions{Bundles: []model.Bundle{{CPU: model.Unit}}}
	p.Want(model.NewTaskID(model.JobID{1}, 1, 1), options, "", []string{""}, false)

	for _, refusal := range []string{"another job was quicker", ""} {
		step.Now = step.Now.Add(pauseFirst * 4)
		step.Fire()
		p.Capacity("peer", &msg.Capacity{Round: host.survey.Round, Free: oneCPU, Soon: oneCPU})
		p.Reserved("peer", &msg.Reserved{Holding: host.reserve.Holding, Refusal: refusal})
		if host.placed != (refusal == "") {
			t.Fatalf("after the refusal %q, placed is %t", refusal, host.placed)
		}
	}
}

// fourGPUs is onePeer with other resources.
type fourGPUs struct{ onePeer }

func (*fourGPUs) Machines() []Machine {
	return []Machine{{Peer: "peer", Room: msg.Space{GPUs: slices.Repeat([]model.Quantity{model.Unit}, 4)}}}
}

func TestAGroupThatHasChosenTooFewGPUsIsToldSo(t *testing.T) {
	for bundles, want := range map[int]bool{2: false, 3: true} {
		host, step := &fourGPUs{}, &msg.Step{Now: time.Unix(1000, 0), Rand: rand.New(rand.NewPCG(1, 1))}
		p, id := New(step, host, model.JobID{1}, "self", 1), model.NewTaskID(model.JobID{1}, 1, 1)
		options := &model.GroupOptions{Bundles: slices.Repeat([]model.Bundle{{GPU: model.Unit}}, bundles)}
		p.Want(id, options, "GPU=2,3", make([]string, bundles), false)
		if why, infeasible := p.Why(id); infeasible != want || !strings.Contains(why, "allows only GPU=2,3") {
			t.Errorf("%d bundles: %q, %t", bundles, why, infeasible)
		}
	}
}
