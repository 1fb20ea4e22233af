package gang

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// fullCluster is the host of a placer among a thousand busy peers, whose links go idle after 30 unused seconds.
type fullCluster struct {
	onePeer
	step    *msg.Step
	asked   map[string]time.Time
	surveys map[string]uint64 // that have no answer yet
	free    string            // the peer that has room
}

func (*fullCluster) Machines() (all []Machine) {
	for i := range 1000 {
		all = append(all, Machine{Peer: fmt.Sprint("peer", i), Room: oneCPU})
	}
	return all
}

func (h *fullCluster) Prospect(peer string) Prospect {
	p := Prospect{IdleLink: h.step.Now.Sub(h.asked[peer]) > 30*time.Second}
	if peer == h.free {
		p.Free = oneCPU.Amounts
	}
	return p
}

func (h *fullCluster) Send(peer string, m msg.Message) {
	h.asked[peer] = h.step.Now
	if survey, ok := m.(*msg.Survey); ok {
		h.surveys[peer] = survey.Round
	}
	h.onePeer.Send(peer, m)
}

func (h *fullCluster) run(p *Placer, d time.Duration) {
	for end := h.step.Now.Add(d); h.step.Now.Before(end); h.step.Now = h.step.Now.Add(10 * time.Millisecond) {
		h.step.Fire()
		surveys := h.surveys
		h.surveys = map[string]uint64{}
		for peer, round := range surveys {
			room := &msg.Capacity{Round: round}
			if peer == h.free {
				room.Free, room.Soon = oneCPU, oneCPU
			}
			p.Capacity(peer, room)
		}
	}
}

func TestAGroupThatWaitsLongKeepsFewLinksAwakeAndFindsRoom(t *testing.T) {
	step := &msg.Step{Now: time.Unix(1000, 0), Rand: rand.New(rand.NewPCG(1, 1))}
	host := &fullCluster{step: step, asked: map[string]time.Time{}, surveys: map[string]uint64{}}
	p := New(step, host, model.JobID{1}, "self", 1)
	options := &model.GroupOptions{Bundles: []model.Bundle{{CPU: model.Unit}}}
	p.Want(model.NewTaskID(model.JobID{1}, 1, 1), options, "", []string{""}, false)
	host.run(p, 2*time.Minute)

	awake := 0
	for _, m := range host.Machines() {
		if host.Prospect(m.Peer).IdleLink {
			host.free = m.Peer
		} else {
			awake++
		}
	}
	if awake > 300 {
		t.Errorf("%d links are awake", awake)
	}
	host.run(p, time.Second)
	if host.reserve == nil {
		t.Error("the group has not found the peer of which gossip tells")
	}
}

// mixedCluster has room everywhere, and a special resource at eight peers.
type mixedCluster struct{ fullCluster }

func (h *mixedCluster) Machines() []Machine {
	all := h.fullCluster.Machines()
	for i := range 8 {
		all[100*i].Room = msg.Space{Amounts: map[string]model.Quantity{model.CPU: model.Unit, "tape": model.Unit}}
	}
	return all
}

func (*mixedCluster) Prospect(string) Prospect { return Prospect{IdleLink: true, Free: oneCPU.Amounts} }

func TestARoundAsksAllPeersThatAScarceBundleFits(t *testing.T) {
	step := &msg.Step{Now: time.Unix(1000, 0), Rand: rand.New(rand.NewPCG(1, 1))}
	host := &mixedCluster{fullCluster{step: step, asked: map[string]time.Time{}, surveys: map[string]uint64{}}}
	tape := model.Bundle{Custom: map[string]model.Quantity{"tape": model.Unit}}
	options := &model.GroupOptions{Bundles: append([]model.Bundle{{CPU: model.Unit}}, tape, tape, tape)}
	p := New(step, host, model.JobID{1}, "self", 1)
	p.Want(model.NewTaskID(model.JobID{1}, 1, 1), options, "", make([]string, 4), false)
	for i := range 8 {
		if peer := fmt.Sprint("peer", 100*i); host.surveys[peer] == 0 {
			t.Errorf("%s was not asked", peer)
		}
	}
}
