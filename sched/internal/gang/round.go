package gang

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// minShortRun is the least time for which a running task counts as short, and so is waited for.
	minShortRun = time.Second
	// answerWait is how long a round waits before it ends with the answers that it has.
	answerWait = 250 * time.Millisecond

	// pauseFirst is the first pause between rounds. It doubles up to pauseMost.
	pauseFirst = 10 * time.Millisecond
	pauseMost  = 500 * time.Millisecond
	// pausePerPeer is the least pause for each peer that was asked.
	pausePerPeer = 2 * time.Millisecond
)

// round is a survey that is being answered.
type round struct {
	number uint64

	// shortRun is how long a task may have run and still count as short in this round.
	shortRun time.Duration

	shapes []*shape
	// beatable is what Placer.beatable was when the round began.
	beatable []*want

	// asked counts the peers that were asked, and silent has those that have not answered. The
	// round ends when it is empty.
	asked  int
	silent map[string]Machine

	// free and soon have each peer that has answered, at the same index. free has its room now, and
	// soon its room once short tasks have ended.
	free, soon []Machine
}

// roundNow handles a change that may let a group fit. It begins a round at once, or as soon as the present
// one is over.
func (p *Placer) roundNow() {
	p.failures, p.due = 0, true
	p.run()
}

// run ends the current round if all peers have answered, and begins the next if one is due. A call
// from within itself does nothing: the outer one goes on.
func (p *Placer) run() {
	if p.busy {
		return
	}
	p.busy = true
	for {
		if r := p.round; r != nil && len(r.silent) == 0 {
			p.endRound(r)
		}
		if p.round != nil || !p.due {
			break
		}
		p.due = false
		p.beginRound()
	}
	p.busy = false
}

// nextRoundIn sets the timer for the next round, unless an earlier one is set.
func (p *Placer) nextRoundIn(d time.Duration) {
	at := p.step.Now.Add(d)
	if !p.nextAt.IsZero() && !at.Before(p.nextAt) {
		return
	}
	p.nextAt = at
	p.step.AfterIf(d, func() bool { return p.nextAt.Equal(at) }, func() {
		p.nextAt, p.due, p.paused = time.Time{}, true, true
		p.run()
	})
}

// pause schedules the next round after a random, growing pause. It follows a round or a try that has
// left a group waiting. asked is the number of peers that were asked.
func (p *Placer) pause(asked int) {
	d := max(backoff.After(p.failures, pauseFirst, pauseMost), time.Duration(asked)*pausePerPeer)
	p.failures++
	p.nextRoundIn(d/2 + time.Duration(p.step.Rand.Int64N(int64(d))))
}

// beginRound asks peers for their room. A first round asks only this peer, if that will probably do.
func (p *Placer) beginRound() {
	p.judgeAll()
	shapes := p.chooseShapes()
	beatable := slices.DeleteFunc(p.beatable, func(w *want) bool { return w.try == nil })
	p.beatable = nil
	wants := slices.Concat(beatable, nextOf(shapes))
	if len(wants) == 0 {
		if p.feasible.Len() > oldestShapes {
			p.pause(0)
		}
		return
	}
	oldest := slices.MinFunc(wants, func(a, b *want) int { return a.since.Compare(b.since) })
	p.number++
	r := &round{
		number: p.number, shortRun: max(minShortRun, p.step.Now.Sub(oldest.since)/2), silent: map[string]Machine{},
		shapes: shapes, beatable: beatable,
	}
	p.round = r
	survey := &msg.Survey{Job: p.job, Round: r.number, Patience: r.shortRun, Devices: commonDevices(wants)}
	ask := func(m Machine) {
		r.silent[m.Peer] = m
		r.asked++
		p.host.Send(m.Peer, survey)
	}
	if i := slices.IndexFunc(p.machines, func(m Machine) bool { return m.Peer == p.self }); i >= 0 {
		ask(p.machines[i])
		if len(wants) == 1 && wants[0].inShape.Next() == nil && packsHere(wants[0], r.free) {
			return
		}
	}
	for _, m := range p.sample(wants) {
		ask(m)
	}
	if len(r.silent) > 0 {
		wait := backoff.After(p.failures/4, answerWait, 16*answerWait)
		p.step.AfterIf(wait, func() bool { return p.round == r }, func() {
			clear(r.silent)
			p.run()
		})
	}
}

// commonDevices is the choice of devices that all the groups have made, if there is one. Otherwise a plan may count on
// devices that its group must not take, and the peer refuses it.
func commonDevices(wants []*want) msg.DeviceChoice {
	if slices.ContainsFunc(wants, func(w *want) bool { return w.devices != wants[0].devices }) {
		return ""
	}
	return wants[0].devices
}

// packsHere reports whether a new group that is to be packed fits this peer, so that no other has to be
// asked.
func packsHere(w *want, here []Machine) bool {
	packs := w.options.Strategy == model.GroupPack || w.options.Strategy == model.GroupStrictPack
	firstTry := !w.repair && w.refusal == ""
	stays := !slices.ContainsFunc(here, isTransient)
	return packs && firstTry && stays && w.options.Prefer == "" && Plan(w.options, w.at, here) != nil
}

// Capacity takes a peer's answer to a survey.
func (p *Placer) Capacity(peer string, m *msg.Capacity) {
	r := p.round
	if r == nil || r.number != m.Round {
		return
	}
	machine, asked := r.silent[peer]
	if !asked {
		return
	}
	delete(r.silent, peer)
	total := machine.Room
	machine.Room = within(&m.Free, &total)
	r.free = append(r.free, machine)
	machine.Room = within(&m.Soon, &total)
	r.soon = append(r.soon, machine)
	p.run()
}

// within is a copy of what a peer says it has, cut to what it could have.
func within(reported, total *msg.Space) msg.Space {
	room := msg.Space{Amounts: map[string]model.Quantity{}}
	for name, most := range total.Amounts {
		room.Amounts[name] = max(0, min(reported.Amounts[name], most))
	}
	for _, q := range reported.GPUs[:min(len(reported.GPUs), len(total.GPUs))] {
		room.GPUs = append(room.GPUs, max(0, min(q, model.Unit)))
	}
	return room
}

// endRound plans the groups in their order, each on what those before it have left.
func (p *Placer) endRound(r *round) {
	p.round, p.last = nil, r.free
	p.judgeAll()
	someWait := p.feasible.Len() > oldestShapes
	wants := slices.Concat(r.beatable, nextOf(slices.Concat(r.shapes, p.fresh)))
	wants = slices.AppendSeq(wants, maps.Keys(p.trying))
	slices.SortFunc(wants, byTurn)
	for wants = slices.Compact(wants); len(wants) > 0; {
		w := wants[0]
		wants = wants[1:]
		if p.byID[w.id] != w {
			someWait = true // others of its shape may
			continue
		}
		if w.try != nil {
			if slices.Contains(r.beatable, w) {
				p.beat(w, r)
			} else {
				r.takeAwaited(w)
			}
			continue
		}
		spots := r.plan(w)
		w.blocked = spots == nil
		if w.blocked {
			someWait = true
			continue
		}
		r.take(w, spots)
		if next := untriedFrom(w.inShape.Next()); next != nil {
			i, _ := slices.BinarySearchFunc(wants, next, byTurn)
			wants = slices.Insert(wants, i, next)
		}
		p.reserve(w, spots, r.shortRun)
	}
	if someWait {
		p.pause(r.asked)
	}
}

func isTransient(m Machine) bool { return m.Transient }

// plan lays a group out on what is free, or else on what will soon be. It takes transient machines only if
// the others are not enough, or the group has a preference of its own.
func (r *round) plan(w *want) []Spot {
	choices := [][]Machine{r.free, r.soon}
	if w.options.Prefer == "" && slices.ContainsFunc(r.free, isTransient) {
		staying := func(all []Machine) []Machine { return slices.DeleteFunc(slices.Clone(all), isTransient) }
		choices = [][]Machine{staying(r.free), r.free, staying(r.soon), r.soon}
	}
	for _, machines := range choices {
		if spots := Plan(w.options, w.at, machines); spots != nil {
			return spots
		}
	}
	return nil
}

// take deducts the planned bundles of a group from the room that the round has found.
func (r *round) take(w *want, spots []Spot) {
	for _, s := range spots {
		i := slices.IndexFunc(r.free, func(m Machine) bool { return m.Peer == s.Peer })
		deduct(&r.free[i].Room, &w.options.Bundles[s.Bundle])
		deduct(&r.soon[i].Room, &w.options.Bundles[s.Bundle])
	}
}

// takeAwaited deducts the bundles for which a group's try still waits. Otherwise each round would promise the same
// room to further groups, and their requests would pile up at the peers.
func (r *round) takeAwaited(w *want) {
	for _, s := range w.try.spots {
		i := slices.IndexFunc(r.soon, func(m Machine) bool { return m.Peer == s.Peer })
		if i >= 0 && w.try.silent[s.Peer] {
			deduct(&r.soon[i].Room, &w.options.Bundles[s.Bundle])
		}
	}
}
