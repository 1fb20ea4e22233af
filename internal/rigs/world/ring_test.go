package world

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/testmode"
)

// busiestInRing has an actor on each peer call the next peer's, one call at a time. It returns the events that the
// busiest core has handled, divided by the calls of one actor.
func busiestInRing(t *testing.T, peers int) float64 {
	t.Helper()
	const calls = 200
	cfg := Config{Seed: 1, CheckEvery: 1 << 20, Publishing: msg.PublishOnNeed, Net: Net{Latency: time.Millisecond}}
	for range peers {
		cfg.Peers = append(cfg.Peers, Machine{Resources: msg.Resources{CPU: model.Unit}})
	}
	w := New(cfg)
	ch := &chatter{w: w, harmless: true, procs: map[*worker]*chatProc{}}
	w.intercept, w.invariants.unswept = ch.intercept, true
	ch.j = w.Start(0, time.Second, ch.program())
	ch.j.open++
	w.At(2*time.Second, func() {
		x := ch.attach()
		for _, p := range w.peers {
			ch.createActor(x, p, model.Options{Actor: &model.ActorOptions{Unordered: true, Concurrency: 2}})
		}
		driver := &script{proc: x, chat: &chat{actor: -1}, x: &msg.Execute{}, rng: rand.New(rand.NewPCG(1, 1))}
		for i := range peers {
			driver.submit(&chat{actor: i, depth: maxChatDepth}, func() {})
		}
	})
	if err := w.Run(10*time.Second, nil); err != nil {
		t.Fatal(err)
	}

	ch.callRound(t, 20) // The owner opens the routes.
	before := map[*Peer]int{}
	for _, p := range w.peers {
		before[p] = p.steps
	}
	ch.callRound(t, calls)
	busiest := 0
	for _, p := range w.peers {
		busiest = max(busiest, p.steps-before[p])
	}
	return float64(busiest) / calls
}

// callRound has each actor make so many calls of the next one.
func (ch *chatter) callRound(t *testing.T, calls int) {
	t.Helper()
	running := 0
	byActor := func(a, b *chatProc) int { return a.actor - b.actor }
	for _, x := range slices.SortedFunc(maps.Values(ch.procs), byActor) {
		running++
		s := &script{proc: x, chat: &chat{actor: x.actor}, x: &msg.Execute{}, rng: rand.New(rand.NewPCG(1, 1))}
		s.callInTurn((x.actor+1)%len(ch.actors), calls, func() { running-- })
	}
	if err := ch.w.Run(ch.w.now+time.Minute, func() bool { return running == 0 }); err != nil || running > 0 {
		t.Fatalf("%d actors have not ended: %v", running, err)
	}
}

// callInTurn makes so many calls of an actor, each when the last has returned.
func (s *script) callInTurn(actor, calls int, then func()) {
	if calls == 0 {
		then()
		return
	}
	s.submit(&chat{actor: actor, depth: maxChatDepth}, func() {
		s.get(s.refs[0], func() {
			s.letGo()
			s.refs = nil
			s.callInTurn(actor, calls-1, then)
		})
	})
}

// The owner still gets a count of the calls from each peer every second, so its share grows a little.
func TestTheBusiestPeersWorkForACallStaysLevel(t *testing.T) {
	least := busiestInRing(t, 4)
	for peers := 4; peers <= testmode.Size(16, 256); peers *= 4 {
		t.Run(fmt.Sprint(peers), func(t *testing.T) {
			direct := busiestInRing(t, peers)
			t.Logf("events for each call: %.1f", direct)
			if direct > 2*least {
				t.Errorf("with four peers they are %.1f", least)
			}
		})
	}
}
