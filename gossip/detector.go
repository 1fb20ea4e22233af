package gossip

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// Times are the failure detector's timeouts. Zero fields take defaults that suit a local network.
type Times struct {
	Ping    time.Duration // silence before a peer is pinged, in a small cluster (1 s)
	Suspect time.Duration // silence before it is suspected (2.5 s)
	Dead    time.Duration // silence before it is declared dead (5 s)
	Broken  time.Duration // the same once the link has broken (1.5 s)
	Late    time.Duration // a tick later than this is this machine's fault (500 ms)
}

func (t Times) withDefaults() Times {
	for _, d := range []struct {
		field *time.Duration
		value time.Duration
	}{
		{&t.Ping, time.Second}, {&t.Suspect, 2500 * time.Millisecond}, {&t.Dead, 5 * time.Second},
		{&t.Broken, 1500 * time.Millisecond}, {&t.Late, 500 * time.Millisecond},
	} {
		if *d.field <= 0 {
			*d.field = d.value
		}
	}
	return t
}

// Limits of the detector's traffic.
const (
	// In a large cluster, a peer may be silent for pingSlower times Times.Ping before it is pinged. That is
	// below the silence after which links and connections ping by themselves.
	pingSlower = 4

	pingsARound = 64 // peers pinged in one period
	askOthers   = 3  // peers asked about one that is suspected
	vouchMost   = 2  // after this many times Dead of silence, others can no longer vouch for a peer
)

// Health is what the detector thinks of a peer.
type Health uint8

// The states of a peer's health.
const (
	Alive Health = iota
	Suspected
	Gone
)

// watched is a monitored peer: it has a link, or had one until recently.
type watched struct {
	peer        string
	incarnation uint64
	// heard is when something last arrived from the peer.
	heard time.Time
	// asked is the time from which its silence is measured. It is set by the first unanswered ping
	// or the end of the link, and moves forward when others vouch for the peer or this machine
	// stalls. It is zero while no timeout is running.
	asked time.Time
	// pinged is when the latest ping was sent.
	pinged time.Time
	// asker is the peer on whose behalf it was pinged at probed, or "".
	asker  string
	probed time.Time
	health Health
	// broken says that its link has ended.
	broken  bool
	refused bool // its addresses refuse connections
}

// verdict is a change in a peer's health.
type verdict struct {
	peer        string
	incarnation uint64
	health      Health
	reason      string
	broken      bool
	refused     bool
}

// Detector decides which peers are dead. It first pings a silent peer, then asks others whether
// they hear it. Time during which this machine was stalled does not count as silence.
type Detector struct {
	times Times
	rng   *rand.Rand
	peers map[string]*watched
	// order has the keys of peers, sorted.
	order []string
	// idle counts the peers that are not watched, because their links are idle.
	idle int
	// fullMesh says when the cluster is large.
	fullMesh model.FullMesh
	// next is the position in order at which the last round of pings stopped.
	next int
	// due is when the current tick should have come. A later tick shows that this machine has
	// stalled.
	due time.Time
	// lateTicks counts the ticks in a row that came late.
	lateTicks int
	// strain is the factor of the last Tick.Strain, and needs is Config.Needs.
	strain int
	needs  func(peer string) bool
	// verdicts collects changes of health, until the Core turns them into effects.
	verdicts []verdict
}

// NewDetector makes a Detector that monitors no peers yet.
func NewDetector(times Times, seed uint64) *Detector {
	return &Detector{
		times: times.withDefaults(), rng: rand.New(rand.NewPCG(seed, 0x676f_7373_6970)), peers: map[string]*watched{},
		strain: 1,
	}
}

// Up says that there is a link to an incarnation of a peer.
func (d *Detector) Up(now time.Time, peer string, incarnation uint64) {
	w := d.peers[peer]
	if w == nil {
		w = &watched{peer: peer}
		d.peers[peer] = w
		i, _ := slices.BinarySearch(d.order, peer)
		d.order = slices.Insert(d.order, i, peer)
	}
	if w.health != Alive {
		d.verdicts = append(d.verdicts, verdict{
			peer: peer, incarnation: incarnation, health: Alive, reason: "there is a link again",
		})
	}
	*w = watched{peer: peer, incarnation: incarnation, heard: now}
}

// Down records that a link has ended. refused means that the peer's addresses refuse connections.
func (d *Detector) Down(now time.Time, peer string, refused bool) {
	w := d.peers[peer]
	if w == nil {
		return
	}
	if !w.broken { // restart the timeout, so that it has time to reconnect
		w.asked = now
	}
	w.broken, w.refused = true, w.refused || refused
}

// Heard says that something came from a peer.
func (d *Detector) Heard(now time.Time, peer string) {
	w := d.peers[peer]
	if w == nil || w.broken {
		return
	}
	w.heard, w.asked = now, time.Time{}
	if w.health == Suspected {
		w.health = Alive
		d.verdicts = append(d.verdicts, verdict{
			peer: peer, incarnation: w.incarnation, health: Alive, reason: "it was heard",
		})
	}
}

// Vouch records that somebody else has recently heard from a suspected peer. That restarts its
// timeout, up to the limit of vouchMost.
func (d *Detector) Vouch(now time.Time, peer string, incarnation uint64) {
	w := d.peers[peer]
	if w == nil || w.incarnation != incarnation || w.health != Suspected || now.Sub(w.heard) > vouchMost*d.times.Dead {
		return
	}
	w.asked = now
}

// pingDue reports whether a peer has been silent for long enough. Repeated pings slow down with the first
// ones: they would burden a peer that is late because it is overloaded.
func (d *Detector) pingDue(now time.Time, w *watched) bool {
	silence := d.times.Ping
	if d.pingsSlowly() {
		silence = silence*pingSlower - silence/8 // The answer to the last ping came just after a tick.
	}
	return !w.broken && now.Sub(w.heard) >= silence && now.Sub(w.pinged) >= silence/4
}

func (d *Detector) pingsSlowly() bool {
	return d.fullMesh.ForMessages().IsLarge(len(d.order) + d.idle)
}

// isWaiting reports whether a timeout runs, apart from those that the pings of this moment have begun.
func (d *Detector) isWaiting(now time.Time) bool {
	return slices.ContainsFunc(d.order, func(p string) bool {
		w := d.peers[p]
		return !w.asked.IsZero() && (w.broken || now.Sub(w.asked) > d.times.Ping)
	})
}

// Knows reports whether this peer has heard from another lately, and from which
// incarnation.
func (d *Detector) Knows(now time.Time, peer string) (incarnation uint64, ok bool) {
	w := d.peers[peer]
	if w == nil || w.broken || now.Sub(w.heard) > d.times.Suspect/2 {
		// Only half of Suspect, because it may have fallen silent later for us than for the asker.
		return 0, false
	}
	return w.incarnation, true
}

// noteAsker records that asker waits for news of a peer, and reports whether to ping that. Among many peers, few have
// heard one just when they are asked about it.
func (d *Detector) noteAsker(now time.Time, peer, asker string) (ping bool) {
	w := d.peers[peer]
	if w == nil || w.broken || !w.asked.IsZero() || now.Sub(w.probed) < d.times.Ping {
		return false
	}
	w.asker, w.probed = asker, now
	return true
}

// takeAsker returns who still waits for news of a peer that was just heard, or "".
func (d *Detector) takeAsker(now time.Time, peer string) (asker string, incarnation uint64) {
	w := d.peers[peer]
	if w == nil || now.Sub(w.probed) > d.times.Suspect {
		return "", 0
	}
	asker, w.asker = w.asker, ""
	return asker, w.incarnation
}

// Health returns a peer's health, or false if the peer is not monitored.
func (d *Detector) Health(peer string) (Health, bool) {
	w := d.peers[peer]
	if w == nil {
		return Gone, false
	}
	return w.health, true
}

func (d *Detector) watches(peer string) bool { return d.peers[peer] != nil }

// tick updates every peer's health. It returns the peers to ping and those to ask others about.
func (d *Detector) tick(now time.Time) (ping, askAbout []string) {
	d.allowForStall(now)
	pinged := 0
	for range d.order {
		if pinged >= pingsARound {
			break
		}
		d.next = (d.next + 1) % len(d.order)
		w := d.peers[d.order[d.next]]
		if !d.pingDue(now, w) {
			continue
		}
		if w.asked.IsZero() {
			w.asked = now.Add(-d.times.Ping) // not w.heard: this machine may have been stalled since then
		}
		w.pinged = now
		ping = append(ping, w.peer)
		pinged++
	}
	for _, p := range slices.Clone(d.order) {
		w := d.peers[p]
		if w.asked.IsZero() {
			continue
		}
		silent := now.Sub(w.asked)
		switch counts := silent / d.patience(p); {
		case counts >= d.times.Dead, w.broken && counts >= d.times.Broken, w.broken && w.refused &&
			silent >= d.times.Broken/3: // No overload makes a machine refuse connections.
			d.declareDead(w, silent)
		case w.health == Alive && (w.broken || counts >= d.times.Suspect):
			w.health = Suspected
			d.verdicts = append(d.verdicts, verdict{
				peer: p, incarnation: w.incarnation, health: Suspected, reason: "no answer for " + silent.String(),
			})
			askAbout = append(askAbout, p)
		case w.health == Suspected:
			askAbout = append(askAbout, p)
		}
	}
	return ping, askAbout
}

// patience is the factor by which a peer's timeouts are stretched.
func (d *Detector) patience(peer string) time.Duration {
	if d.strain > 1 && d.needs != nil && d.needs(peer) {
		return 1
	}
	return time.Duration(d.strain)
}

// declareDead records that a peer is dead, after it was silent for so long, and stops watching it.
func (d *Detector) declareDead(w *watched, silent time.Duration) {
	reason := "no answer for " + silent.Round(time.Millisecond).String()
	switch {
	case w.broken && w.refused:
		reason = "its link broke and nothing listens where it was"
	case w.broken:
		reason = "its link broke and did not come back within " + silent.Round(time.Millisecond).String()
	}
	d.verdicts = append(d.verdicts, verdict{
		peer: w.peer, incarnation: w.incarnation, health: Gone, reason: reason, broken: w.broken,
		refused: w.broken && w.refused,
	})
	d.forget(w.peer)
}

// believeDead declares a peer dead on the word of others.
func (d *Detector) believeDead(peer string) {
	if w := d.peers[peer]; w != nil {
		d.verdicts = append(d.verdicts, verdict{
			peer: peer, incarnation: w.incarnation, health: Gone, reason: Unrefuted, broken: true,
		})
		d.forget(peer)
	}
}

// Unrefuted is the reason of a verdict that depends on a rumour.
const Unrefuted = "another peer has reported it dead, and it has not responded"

// forget stops watching a peer.
func (d *Detector) forget(peer string) {
	delete(d.peers, peer)
	if i, found := slices.BinarySearch(d.order, peer); found {
		d.order = slices.Delete(d.order, i, i+1)
	}
}

// allowForStall extends all timeouts if the tick is late, because this machine was overloaded or
// asleep and could not listen. It stops doing so after 20 late ticks in a row, so that dead peers
// are still found.
func (d *Detector) allowForStall(now time.Time) {
	late := now.Sub(d.due)
	if d.due.IsZero() || late < d.times.Late {
		d.lateTicks = 0
		return
	}
	d.lateTicks++
	if d.lateTicks > 20 {
		return
	}
	for _, p := range d.order {
		if w := d.peers[p]; !w.asked.IsZero() {
			w.asked = w.asked.Add(late)
			if w.asked.After(now) {
				w.asked = now
			}
		}
	}
}

// others picks whom to ask about a peer.
func (d *Detector) others(about string) []string {
	var out []string
	n := len(d.order)
	if n == 0 {
		return nil
	}
	at := d.rng.IntN(n)
	for i := 0; i < n && len(out) < askOthers; i++ {
		w := d.peers[d.order[(at+i)%n]]
		if w.peer != about && !w.broken && w.health == Alive {
			out = append(out, w.peer)
		}
	}
	return out
}
