package gossip

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var scaleSizes = flag.String("scale", "", "measure full meshes of these sizes, such as 10,150,1000")

// newMesh is n peers that all know each other and have links to each other. They begin like that, because
// joining one by one takes the cube of n. Their clocks tick at different moments.
func newMesh(t testing.TB, n int) *world {
	w := newWorld(t, 0)
	for i := range n {
		w.add(i)
		w.run(w.now.Add(250 * time.Millisecond / time.Duration(n)))
	}
	for _, m := range w.peers {
		for _, other := range w.peers {
			if other != m {
				m.c.links[other.id] = true
				m.c.det.Up(w.now, other.id, 1)
				m.c.view.setAdvert(m.c.view.add(other.id), other.advert())
			}
		}
	}
	w.run(w.now.Add(5 * time.Second))
	return w
}

func (m *member) advert() *Advert { return m.c.View().Advert(m.id) }

// traffic lets time pass, and returns the messages and bytes that all peers sent.
func (w *world) traffic(span time.Duration) (messages, bytes float64) {
	w.sent, w.bytes = 0, 0
	w.run(w.now.Add(span))
	return float64(w.sent), float64(w.bytes)
}

// silence stops a peer as a power cut does, and returns how long it takes until all others call it dead.
func (w *world) silence(victim *member) time.Duration {
	died := w.now
	victim.gone = true
	for len(w.dead[victim.id]) < len(w.peers)-1 {
		if w.now.Sub(died) > time.Minute {
			w.t.Fatalf("only %d of %d peers have noticed a death", len(w.dead[victim.id]), len(w.peers)-1)
		}
		w.run(w.now.Add(time.Second))
	}
	if len(w.dead) != 1 {
		w.t.Fatalf("%d peers were judged dead", len(w.dead))
	}
	return slices.MaxFunc(slices.Collect(maps.Values(w.dead[victim.id])), time.Time.Compare).Sub(died)
}

// join links a newcomer to the first peer, and then to all that it has heard of. It returns the bytes that
// the newcomer sends and gets in its first second.
func (w *world) join() float64 {
	m := w.add(len(w.peers))
	meet := func(other *member) {
		m.step(&LinkUp{Peer: other.id, Incarnation: 1, Advert: other.advert()})
		other.step(&LinkUp{Peer: m.id, Incarnation: 1, Advert: m.advert()})
	}
	meet(w.peers[0])
	w.run(w.now.Add(250 * time.Millisecond))
	if known := len(m.c.View().Adverts()); known != len(w.peers) {
		w.t.Fatalf("a newcomer knows %d of %d peers", known, len(w.peers))
	}
	for _, other := range w.peers[1 : len(w.peers)-1] {
		meet(other)
	}
	w.run(w.now.Add(750 * time.Millisecond))
	return float64(m.moved)
}

// In a mesh of 120 a peer sends no more messages than in one of 32, and still finds a silent peer dead.
func TestALargeMeshIsQuiet(t *testing.T) {
	const n, span = 120, 8
	w := newMesh(t, n)
	messages, _ := w.traffic(span * time.Second)
	if each := messages / n / span; each > 36 {
		t.Errorf("an idle peer sends %.0f messages a second", each)
	}
	if took := w.silence(w.peers[n/2]); took > 8500*time.Millisecond {
		t.Errorf("a death was noticed after %s", took)
	}
}

// In a large mesh few have heard a peer just when they are asked about it. The others ping it.
func TestALargeMeshVouches(t *testing.T) {
	w := newMesh(t, 100)
	a, b := w.peers[0], w.peers[1]
	for range 4 { // at each second between two pings
		a.step(&LinkDown{Peer: b.id})
		b.step(&LinkDown{Peer: a.id})
		w.run(w.now.Add(3 * time.Second)) // twice Times.Broken
		w.link(a, b)
	}
	if len(w.dead) > 0 {
		t.Errorf("judged dead: %v", w.dead)
	}
}

// TestScale measures the gossip of a full mesh in virtual time, and prints a table.
func TestScale(t *testing.T) {
	if *scaleSizes == "" {
		t.Skip("it is a measurement: say -scale 10,150,1000")
	}
	table := "| peers | messages sent | bytes sent | a newcomer's first second | a silent peer is dead after |\n" +
		"|---|---|---|---|---|\n"
	for size := range strings.SplitSeq(*scaleSizes, ",") {
		n, err := strconv.Atoi(size)
		if err != nil || n < 2 {
			t.Fatalf("-scale %s: give numbers of peers", *scaleSizes)
		}
		const span = 12
		w := newMesh(t, n)
		w.run(w.now.Add(15 * time.Second)) // until digests are full
		messages, bytes := w.traffic(span * time.Second)
		joining := w.join()
		table += fmt.Sprintf("| %d | %.0f /s | %.1f kB/s | %.0f kB | %.1f s |\n", n, messages/span/float64(n),
			bytes/span/float64(n)/1000, joining/1000, w.silence(w.peers[n/2]).Seconds())
	}
	t.Log("\n" + table)
}
