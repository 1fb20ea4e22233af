package gossip

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// Rounds of the digest.
const (
	fanOut          = 3                      // neighbours that get a digest in a round; one if no load changes
	maxDigestLoads  = 32                     // loads in a digest
	roundBusy       = 500 * time.Millisecond // pause between rounds after this peer's load has changed
	roundCalm       = 2 * time.Second        // that pause when it has not
	roundIdle       = 6 * time.Second        // that pause in a large cluster in which nothing has changed for idleAfter
	idleAfter       = 20 * time.Second
	compareEvery    = 10 * time.Second // pause between comparisons of adverts with a neighbour
	maxQuietPeriods = 4                // compareEvery periods without news until an unlinked peer is forgotten
	maxAdverts      = 128              // adverts in one message
	maxStamps       = 2000             // stamps, which name adverts, in one message
	maxChecks       = 4                // peers dialled in each compareEvery because others have buried them
	MaxFrame        = 1 << 20          // bytes of a message
)

// Config is what a Core is made from.
type Config struct {
	// Self is this peer's ID, and Incarnation the number of this run of its process.
	Self        string
	Incarnation uint64
	Seed        uint64
	Times       Times
	// Verify checks a signature by a peer's key.
	Verify func(peer string, msg, sig []byte) bool
	// UntilTick, if set, says when the next of regular ticks is due, so that they can share other timers' moments.
	UntilTick func(now time.Time, every time.Duration) time.Duration
	// Needs, if set, reports whether work depends on a peer. The timeouts of such a peer ignore Tick.Strain.
	Needs func(peer string) bool
	// FullMesh says when the cluster is large.
	FullMesh model.FullMesh
}

// Event is something that happened. The types are those of this file.
type Event interface{ event() }

// LinkUp says that there is a link to a peer.
type LinkUp struct {
	Peer        string
	Incarnation uint64
	Advert      *Advert // its advert, if it sent one
}

// LinkDown says that a link has ended. Refused adds that the peer's addresses refuse connections.
// It may come in a later LinkDown, as long as there is no new link.
type LinkDown struct {
	Peer    string
	Refused bool
	// IdleIncarnation is the peer's incarnation if the link was idle, and otherwise 0.
	IdleIncarnation uint64
	// Rumoured says that the idle link was ended on the word of others. Nobody dials the peer, so it is not waited
	// for.
	Rumoured bool
}

// LinkIdle says that a link has no connection, so that its peer is no longer watched.
type LinkIdle struct{ Peer string }

// Frame is what came on a peer's control stream.
type Frame struct {
	From  string
	Bytes []byte
}

// Heard says that something other than gossip has arrived from a peer, which shows that it is
// alive.
type Heard struct{ Peer string }

// SelfAdvert is what this peer says of itself.
type SelfAdvert struct{ Advert Advert }

// SelfLoad is how busy this peer is. Its fields are those of a [Load].
type SelfLoad struct {
	Free   int64
	Queued uint32
	Other  map[string]model.Quantity
	Held   map[uint32]uint64
}

// Learnt brings an advert that has arrived by another way than gossip.
type Learnt struct{ Advert Advert }

// Revive undoes the burial of a peer that was Sighted, so that it no longer counts as dead. It takes the advert of the
// sighting, or asks the witness for one.
type Revive struct{ Sighted }

// Warn tells a linked peer of a rumour about it, which it may have missed.
type Warn struct{ Stamp Stamp }

// Tick lets time pass.
type Tick struct {
	// Strain above 1 says that this machine is overloaded. Timeouts and the pauses between rounds are so many times as
	// long.
	Strain int
}

func (*LinkUp) event()     {}
func (*LinkDown) event()   {}
func (*LinkIdle) event()   {}
func (*Frame) event()      {}
func (*Heard) event()      {}
func (*SelfAdvert) event() {}
func (*SelfLoad) event()   {}
func (*Learnt) event()     {}
func (*Revive) event()     {}
func (*Warn) event()       {}
func (*Tick) event()       {}

// Effect is something for the caller to do. The types are those of this file.
type Effect interface{ effect() }

// Send says something to a linked peer on its control stream.
type Send struct {
	To    string
	Bytes []byte
}

// News is an advert that was not known.
type News struct{ Advert *Advert }

// Loads are the loads of a digest that were not known.
type Loads struct{ List []Load }

// Judged reports a change in a peer's health.
type Judged struct {
	Peer        string
	Incarnation uint64
	Health      Health
	Reason      string
	// Broken says that the peer was declared dead after its link had ended.
	Broken bool
	// Refused says that, in addition, its addresses refuse connections.
	Refused bool
}

// Sighted reports that others hear a peer that this one gave up. It is a hint to dial it, or to Revive it.
type Sighted struct {
	Peer        string
	Incarnation uint64
	Witness     string // the linked peer that passed the news on, if one did

	// Advert is set if the news is a later advert than the buried one. Otherwise it is a load.
	Advert *Advert
}

// Accused reports that others take this peer for dead, by the word of a linked one. A new advert refutes that.
type Accused struct {
	Stamp Stamp
	By    string
}

// Forgotten reports that a peer which never had a link is given up, because nobody has news of it.
type Forgotten struct{ Peer string }

// Quiet reports that nobody has had news of an idle link's peer for long, or that a neighbour has buried it.
// It is a hint to dial it.
type Quiet struct{ Peer string }

// Bad reports that a peer sent an invalid message.
type Bad struct {
	Peer string
	Err  error
}

func (*Send) effect()      {}
func (*News) effect()      {}
func (*Loads) effect()     {}
func (*Judged) effect()    {}
func (*Accused) effect()   {}
func (*Quiet) effect()     {}
func (*Bad) effect()       {}
func (*Sighted) effect()   {}
func (*Forgotten) effect() {}

// Core joins view, rounds and detector. It is not safe for concurrent use.
type Core struct {
	cfg  Config
	rng  *rand.Rand
	view *View
	det  *Detector
	// links has the peers to which there is a link.
	links map[string]bool

	// idle has the peers whose link is idle: it counts as up, but has no connection. They are not in links,
	// and the detector does not watch them.
	idle map[string]bool

	// checks counts the Quiet effects in this period of compareEvery that a neighbour's burials have caused.
	// It is at most maxChecks.
	checks int

	// order is scratch space for neighbours.
	order         []string
	own           Load // this peer's load
	changed       bool // own has changed since the last round
	othersChanged bool // another peer's load has changed since then, or a buried peer was sighted
	// tickAt, roundAt and compareAt are when the detector's next tick, the next digest of loads, and
	// the next comparison of adverts are due.
	tickAt    time.Time
	roundAt   time.Time
	compareAt time.Time
	// changedAt is when a load or a link last changed, or a buried peer was sighted, and ownChangedAt is the same for
	// this peer's load alone.
	changedAt, ownChangedAt time.Time
	// isUnknown says that this peer's advert is not passed on, so its load is of no use to others.
	isUnknown bool
	// started says that the first Step has set those three times.
	started bool
	// out collects the effects of the current Step.
	out []Effect
}

// New makes a core.
func New(cfg Config) *Core {
	if cfg.UntilTick == nil {
		cfg.UntilTick = func(_ time.Time, every time.Duration) time.Duration { return every }
	}
	det := NewDetector(cfg.Times, cfg.Seed)
	det.fullMesh = cfg.FullMesh
	det.needs = cfg.Needs
	return &Core{
		cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 0x726f_756e_64)), view: NewView(cfg.Self, cfg.Verify),
		det: det, links: map[string]bool{}, idle: map[string]bool{},
		own: Load{Peer: cfg.Self, Incarnation: cfg.Incarnation},
	}
}

// View returns the known adverts and loads. The caller must not change it.
func (c *Core) View() *View { return c.view }

// Health returns a peer's health, or false if the peer is not monitored.
func (c *Core) Health(peer string) (Health, bool) { return c.det.Health(peer) }

// Next is when a Tick is due. Any Step may bring that forward.
func (c *Core) Next() time.Time { return c.tickAt }

// Step lets one event happen at now and returns what is to be done. The slice is
// valid until the next Step.
func (c *Core) Step(now time.Time, ev Event) []Effect {
	c.out = c.out[:0]
	if !c.started {
		c.started = true
		c.tickAt, c.roundAt, c.compareAt = now, now.Add(c.jitter(roundBusy)), now.Add(c.jitter(compareEvery))
	}
	switch e := ev.(type) {
	case *LinkUp:
		c.linkUp(now, e)
		c.noteChange(now)
	case *LinkDown:
		c.linkDown(now, e)
		c.noteChange(now)
		c.tickSoon(now)
	case *LinkIdle:
		delete(c.links, e.Peer)
		c.idle[e.Peer] = true
		c.det.forget(e.Peer)
		c.view.unwatched(e.Peer)
	case *Frame:
		c.frame(now, e)
		if c.othersChanged {
			c.noteChange(now)
		}
	case *Heard:
		c.det.Heard(now, e.Peer)
	case *SelfAdvert:
		c.isUnknown = e.Advert.isForLinksOnly()
		c.learn(&e.Advert, "")
	case *SelfLoad:
		held := boundedUsers(e.Held)
		if c.own.differs(&Load{Free: e.Free, Queued: e.Queued, Other: e.Other, Held: held}) {
			c.own.Free, c.own.Queued, c.own.Other, c.own.Held = e.Free, e.Queued, e.Other, held
			c.changed, c.ownChangedAt = true, now
			c.noteChange(now)
			c.tickSoon(now)
		}
	case *Learnt:
		c.learn(&e.Advert, "")
	case *Revive:
		c.revive(e)
	case *Warn:
		c.warn(e.Stamp)
	case *Tick: // judge peers only on a Tick, so that messages that have arrived count first
		c.det.strain = max(e.Strain, 1)
		c.advance(now)
	}
	for _, v := range c.det.verdicts {
		if v.health == Gone {
			delete(c.links, v.peer)
			c.view.Bury(v.peer, v.incarnation)
			c.view.unwatched(v.peer) // Its next run may be known already.
		}
		c.emit(&Judged{
			Peer: v.peer, Incarnation: v.incarnation, Health: v.health, Reason: v.reason, Broken: v.broken,
			Refused: v.refused,
		})
	}
	c.det.verdicts = c.det.verdicts[:0]
	return c.out
}

func (c *Core) emit(e Effect) { c.out = append(c.out, e) }

// send emits a message for a peer, and drops it if there is no connected link.
func (c *Core) send(to string, m *message) {
	if c.links[to] {
		c.emit(&Send{To: to, Bytes: m.bytes()})
	}
}

// jitter returns a random duration between three and five quarters of d.
func (c *Core) jitter(d time.Duration) time.Duration {
	return d*3/4 + time.Duration(c.rng.Int64N(int64(d/2)+1))
}

// linkUp starts to watch a newly linked peer, and begins a comparison of adverts with it.
func (c *Core) linkUp(now time.Time, e *LinkUp) {
	c.links[e.Peer] = true
	delete(c.idle, e.Peer)
	// It was declared dead, but is alive after all. Where links are idle, only its refutation tells the others.
	buried, wasDead := c.view.unbury(e.Peer, e.Incarnation)
	if wasDead && len(c.idle) > 0 {
		c.warn(buried)
	}
	c.det.Up(now, e.Peer, e.Incarnation)
	if e.Advert != nil && e.Advert.Peer == e.Peer {
		c.learn(e.Advert, e.Peer)
	}
	c.send(e.Peer, &message{Kind: kindHashes, Hashes: c.view.Hashes()})
}

// linkDown gives the peer of an ended link a short time to come back, unless nobody dials it.
func (c *Core) linkDown(now time.Time, e *LinkDown) {
	delete(c.links, e.Peer)
	delete(c.idle, e.Peer)
	if e.IdleIncarnation != 0 {
		c.det.Up(now, e.Peer, e.IdleIncarnation)
	}
	c.det.Down(now, e.Peer, e.Refused)
	if e.Rumoured {
		c.det.believeDead(e.Peer)
	}
}

func (c *Core) revive(e *Revive) {
	c.view.unbury(e.Peer, e.Incarnation)
	if e.Advert != nil {
		c.learn(e.Advert, e.Witness)
		return
	}
	c.send(e.Witness, &message{Kind: kindNeed, Need: []string{e.Peer}})
}

func (c *Core) warn(s Stamp) { c.send(s.Peer, &message{Kind: kindBuried, Stamps: []Stamp{s}}) }

// learn merges an advert that from passed on.
func (c *Core) learn(a *Advert, from string) {
	if c.view.refutes(a) {
		c.emit(&Sighted{Peer: a.Peer, Incarnation: a.Incarnation, Witness: from, Advert: a})
		return
	}
	news, err := c.view.Put(a)
	switch {
	case errors.Is(err, ErrFull): // not the sender's fault
	case err != nil && from != "":
		c.emit(&Bad{Peer: from, Err: err})
	case news:
		c.emit(&News{Advert: c.view.Advert(a.Peer)})
	}
}

// advance does what is due.
func (c *Core) advance(now time.Time) {
	if !now.Before(c.tickAt) {
		c.det.due, c.det.idle = c.tickAt, len(c.idle)
		ping, ask := c.det.tick(now)
		for _, p := range ping {
			c.send(p, &message{Kind: kindPing})
		}
		for _, p := range ask {
			for _, o := range c.det.others(p) {
				c.send(o, &message{Kind: kindAsk, About: p})
			}
		}
		c.tickAt = now.Add(c.cfg.UntilTick(now, c.tickEvery(now)))
	}
	if !now.Before(c.roundAt) {
		c.round()
		c.roundAt = now.Add(c.jitter(c.stretched(c.roundEvery(now))))
		c.changed, c.othersChanged = false, false
	}
	if !now.Before(c.compareAt) {
		c.compareAt, c.checks = now.Add(c.jitter(c.stretched(compareEvery))), 0
		c.checkQuiet()
		for _, p := range c.neighbours(1) {
			c.send(p, &message{Kind: kindHashes, Hashes: c.view.Hashes()})
		}
	}
}

// checkQuiet acts on the peers that the detector does not watch, and of which there has long been
// no news. One whose link is idle is reported as Quiet. Any other is buried and reported as
// Forgotten.
func (c *Core) checkQuiet() {
	// A digest is bounded, so news of each peer gets rarer as the cluster grows.
	periods := maxQuietPeriods * (1 + len(c.idle)/maxDigestLoads)
	for _, p := range c.view.quiet(periods, c.det.watches) {
		if c.idle[p] {
			c.emit(&Quiet{Peer: p})
			continue
		}
		c.view.Bury(p, c.view.Advert(p).Incarnation)
		c.emit(&Forgotten{Peer: p})
	}
}

// round sends a digest to a few neighbours.
func (c *Core) round() {
	n := 1
	if c.changed || c.othersChanged {
		n = fanOut
	}
	to := c.neighbours(n)
	if len(to) == 0 {
		return
	}
	if !c.isUnknown {
		c.own.Beat++
		c.view.SetLoad(c.own)
	}
	loads := c.view.Digest(maxDigestLoads)
	for _, p := range to {
		c.send(p, &message{Kind: kindPush, Loads: loads})
	}
}

// neighbours picks up to n linked peers at random.
func (c *Core) neighbours(n int) []string {
	c.order = c.order[:0]
	for _, p := range c.det.order {
		if c.links[p] {
			c.order = append(c.order, p)
		}
	}
	n = min(n, len(c.order))
	for i := range n {
		k := i + c.rng.IntN(len(c.order)-i)
		c.order[i], c.order[k] = c.order[k], c.order[i]
	}
	return c.order[:n:n]
}
