package registry

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

var (
	seeds     = flag.Uint64("seeds", 4, "how many seeds TestInvariants tries with each kind of fault")
	firstSeed = flag.Uint64("first", 0, "the first of them")
)

// faults is one kind of trouble. In none is a person or a provider wrong.
type faults struct {
	name    string
	givesUp bool // A peer may be declared dead while it runs.
	loses   bool // All copies of a change may be lost.
	once    func(w *world)
}

func (w *world) someOf(machines []*machine) (chosen []*machine) {
	for _, m := range machines {
		if w.rand.IntN(3) == 0 {
			chosen = append(chosen, m)
		}
	}
	return chosen
}

func (w *world) oneOf(machines []*machine) *machine { return machines[w.rand.IntN(len(machines))] }

// aWhile is as likely to end inside an exchange of messages as long after it.
func (w *world) aWhile(most time.Duration) time.Duration { return w.upTo(most >> (4 * w.rand.IntN(4))) }

var allFaults = []faults{
	{name: "short silences", once: func(w *world) {
		for range 2 {
			w.cut(w.someOf(w.machines)...)
			w.run(w.aWhile(msg.DefaultGrace / 2))
		}
		w.cut()
		w.run(time.Second)
	}},
	{name: "partitions and power cuts", givesUp: true, once: func(w *world) {
		if w.rand.IntN(2) == 0 {
			w.cut(w.someOf(w.machines)...)
			w.run(w.aWhile(3 * msg.DefaultGrace))
		}
		off := w.someOf(w.machines)
		for _, m := range off {
			m.powerOff()
		}
		w.run(w.aWhile(3 * msg.DefaultGrace))
		for _, m := range off {
			m.start()
		}
	}},
	{name: "machines come and go", once: func(w *world) {
		w.run(5 * time.Second)
		switch m, dice := w.oneOf(w.running()), w.rand.IntN(5); {
		case dice < 2 || len(w.running()) == 1:
			fresh := w.add()
			fresh.transient = w.rand.IntN(4) == 0
			fresh.start()
		case dice == 2:
			m.drain()
		case dice == 3 && !m.d.View().Orphaned: // The loss of the last copy belongs to "several end for good".
			w.end(msg.PeerDead{Notice: msg.ProofProvider}, m)
		default:
			w.end(msg.PeerDead{Refused: true}, m)
			w.run(w.aWhile(msg.DefaultGrace))
			m.start()
		}
	}},
	{name: "several are killed", givesUp: true, once: func(w *world) {
		w.cut(w.someOf(w.machines)...) // So some copies are behind.
		w.run(w.aWhile(msg.DefaultGrace))
		killed := slices.DeleteFunc(w.running(), func(*machine) bool { return w.rand.IntN(3) == 0 })
		w.end(msg.PeerDead{Refused: true}, killed...)
		w.cut()
		for _, i := range w.rand.Perm(len(killed)) {
			w.run(w.aWhile(3 * msg.DefaultGrace))
			killed[i].start()
		}
	}},
	{name: "a firewall rejects", givesUp: true, once: func(w *world) {
		if w.rand.IntN(4) == 0 {
			w.add().start()
		}
		w.cut(w.someOf(w.machines)...)
		for _, m := range w.machines {
			for _, o := range w.machines {
				if m.side != o.side {
					m.do(&msg.PeerDown{Peer: o.id})
					m.do(&msg.PeerDead{Peer: o.id, Refused: true})
				}
			}
		}
		w.run(w.aWhile(3 * msg.DefaultGrace))
		w.cut()
	}},
	{name: "several end for good", loses: true, once: func(w *world) {
		w.run(5 * time.Second)
		ending := w.running()
		stays := w.oneOf(ending)
		ending = slices.DeleteFunc(ending, func(m *machine) bool { return m == stays || w.rand.IntN(3) == 0 })
		for _, m := range ending {
			w.end(msg.PeerDead{Notice: msg.ProofProvider}, m)
			w.run(w.aWhile(2 * time.Second))
		}
		for range ending {
			w.add().start()
		}
	}},
}

// TestInvariants holds the registry to these invariants, while programs at all peers use it under faults:
//
//  1. One registry is founded. Any later generation inherits from it.
//  2. No two living actors have one name, unless the first one's peer was declared dead. Then the one with the
//     earlier claim ends.
//  3. The history of puts, gets and deletes is linearizable, unless most voters were lost for good.
//  4. When the faults stop, every request is answered, the voters are as many as can be, and all comes to rest.
func TestInvariants(t *testing.T) {
	for _, f := range allFaults {
		for i := range *seeds {
			t.Run(fmt.Sprint(f.name, "/", *firstSeed+i), func(t *testing.T) { tryInvariants(t, *firstSeed+i, f) })
		}
	}
}

// In this run a former voter is cut off just before it asks whether its old copy is the newest.
func TestAnOldCopyDoesNotGoOnWithoutAnswers(t *testing.T) {
	killed := slices.IndexFunc(allFaults, func(f faults) bool { return f.name == "several are killed" })
	tryInvariants(t, 1799068527059, allFaults[killed])
}

// In this run a new leader of two voters loses the other before it has committed its predecessor's change of members.
func TestALeaderIsFoundAfterAnInterruptedChange(t *testing.T) {
	killed := slices.IndexFunc(allFaults, func(f faults) bool { return f.name == "several are killed" })
	tryInvariants(t, 1799183249358, allFaults[killed])
}

func TestASeedGivesTheSameRunTwice(t *testing.T) {
	for _, f := range allFaults {
		if a, b := tryInvariants(t, 4, f), tryInvariants(t, 4, f); a.rand.Uint64() != b.rand.Uint64() {
			t.Errorf("two runs with %s differ", f.name)
		}
	}
}

// programs use the registry, and check each answer.
type programs struct {
	*world
	faults
	stopped bool
	history map[string][]porcupine.Operation // by key
	open    map[string]int                   // requests without an answer, by key
}

var contested = []msg.Key{nameKey("a"), nameKey("b"), nameKey("c")}

func tryInvariants(t *testing.T, seed uint64, f faults) *world {
	size, isIdle := 1+int(seed%6), seed/6%2 == 1
	if isIdle {
		size += 2
	}
	w := startWorld(t, seed, size, isIdle)
	p := &programs{world: w, faults: f, history: map[string][]porcupine.Operation{}, open: map[string]int{}}
	w.clock.After(w.aWhile(time.Minute), p.act)
	for range 12 {
		w.run(w.aWhile(20 * time.Second))
		f.once(w)
	}
	w.cut()
	w.run(time.Minute)
	p.stopped = true
	w.run(3 * time.Minute)
	p.checkEnd()
	return w
}

func (p *programs) act() {
	if p.stopped {
		return
	}
	p.clock.After(p.aWhile(10*time.Second), p.act)
	p.restIdle()
	for _, m := range p.someOf(p.running()) {
		switch name := contested[p.rand.IntN(len(contested))]; p.rand.IntN(5) {
		case 0:
			m.getOrCreate(name, func(_ model.TaskID, created bool) {
				if created && len(p.holders(name)) > 1 && !p.givesUp {
					p.t.Fatalf("%s has made a second actor %q", m.id, name.Name)
				}
			})
		case 1:
			m.kill(name)
		default:
			p.useKey(m)
		}
	}
}

func (p *programs) checkEnd() {
	for _, m := range p.running() {
		for id := range m.waiting {
			p.t.Fatalf("%s still waits: %s", m.id, m.d.Waits(id))
		}
		m.ask(msg.GetValue, valueKey("any"), "")
	}
	p.run(time.Minute)
	first := 0
	for _, f := range p.foundings {
		if len(f.Inherits) == 0 {
			first++
		}
	}
	if !p.loses {
		p.checkHistory()
	}
	if first > 1 {
		p.t.Errorf("the foundings are %v", p.foundings)
	}
	for _, lost := range p.lost {
		if !p.givesUp {
			p.t.Errorf("an actor has lost its name: %v", lost)
		}
		if p.fences[lost.Name.Holder] >= lost.Fence {
			p.t.Errorf("claim %d has lost to claim %d", p.fences[lost.Name.Holder], lost.Fence)
		}
	}
	for _, k := range contested {
		holders, found := p.holders(k), p.running()[0].ask(msg.FindName, k, "").Holder
		if len(holders) > 1 || (found == nil) != (len(holders) == 0) {
			p.t.Errorf("%d actors have the name %q, and a lookup finds %v", len(holders), k.Name, found)
		}
	}
	p.run(time.Minute)
	for _, m := range p.running() {
		if voters := m.d.View().Voters; len(voters) != min(wantedVoters, len(p.running())) {
			p.t.Errorf("of %d peers, %s knows the voters %v", len(p.running()), m.id, voters)
		}
	}
	if p.clock.Timers() > 0 {
		p.t.Error("the directory does not come to rest")
	}
}
