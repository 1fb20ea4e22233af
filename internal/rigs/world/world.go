package world

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/transcript"
	"github.com/raygo/raygo/sched"
)

// Config says what a world is made of.
type Config struct {
	// Medium makes every stored value one of medium size.
	Medium bool

	// Publishing is the setting of every core.
	Publishing msg.Publishing

	Seed  uint64
	Peers []Machine
	Net   Net

	Detect     time.Duration // silence after which a peer counts as dead; 0: 1.5 s
	CheckEvery int           // steps of a core between two calls of Check; 0: each
	MaxSteps   int           // the world fails after this many steps; 0: 20 million
	Share      bool          // hand messages over as they are instead of as copies
	Sparse     bool          // only peers with drivers, and watchers, have links
	Gossip     bool          // peers spread their loads
	KeepTrace  int           // steps that a transcript shows; 0: 400

	// Neighbours is how many peers each peer is connected to from the start. Its other links are idle
	// until something is sent. With 0, no link is idle.
	Neighbours int

	// Rumours has the crash of a peer reach the other end of an idle link as in a large cluster: first as
	// a rumour, which it believes after a while. Without it, the link breaks as any other does.
	Rumours bool

	// TellStoreUse has peers with a limited store tell their core how full it is.
	TellStoreUse bool

	// Record, if set, makes a recorder for each incarnation of a peer.
	Record func(peer string, made sched.Config) *transcript.Recorder

	StarveAfter time.Duration // invariant 4: how long a task that fits may wait; 0: 2 s
}

// Machine is a peer: what it offers, and how it behaves.
type Machine struct {
	Resources  msg.Resources
	Labels     map[string]string
	MaxWorkers int
	MaxTasks   int           // unfinished ones; 0: the core's own bound
	Slow       float64       // multiplies the run time of its tasks; 0: 1
	Skew       time.Duration // of its clock
	Start      time.Duration // a worker's start-up time; 0: 50 ms
	Far        time.Duration // extra latency of its messages, both ways
	Late       time.Duration // when it joins; 0: from the beginning
	Store      uint64        // size of its store in bytes; 0: unlimited
	Lie        Lie
	Broken     Broken
}

// World is a cluster in virtual time. It is not safe for concurrent use.
type World struct {
	Stats   Stats
	History []*Op   // what the clients of Failover saw
	Calls   []*Call // what the callers of Actors saw

	cfg Config

	// rng decides all that is random during the run.
	rng *rand.Rand

	// now is the virtual time since the world began, and queue holds what is scheduled from then
	// on.
	now   time.Duration
	queue queue

	peers    []*Peer
	byName   map[string]*Peer
	sessions map[pair]*session

	// cuts counts the Cuts that are in effect on each link.
	cuts map[pair]int

	// group has each peer's side of a partition, by index. Only peers with equal numbers reach each
	// other.
	group []int

	// loss is the share of messages that are lost at present.
	loss float64

	jobs  []*Job
	byJob map[model.JobID]*Job

	service *service // nil unless the world has actors

	// intercept, if set, sees each effect first, and reports whether it has carried it out.
	intercept func(*Peer, msg.Effect) bool

	// strikes are the planned faults that still wait for a transfer to hit.
	strikes []strike

	// faults counts the beginnings and ends of faults.
	faults int

	// faulty is set by the first fault, and stays set.
	faulty bool

	// indispensable are the peers that stay healthy while others are broken. Without them tasks rightly fail.
	indispensable []*Peer

	// hides is true if some peer may deny having an object, so that values can be lost without a
	// fault.
	hides bool

	// lastFault is the latest moment at which a fault began or ended. Checks that need a calm
	// cluster wait for some time after it.
	lastFault time.Duration

	// switched counts the bytes of the transfers that have begun with Net.Switched.
	switched uint64

	invariants invariants
	trace      trace

	// err is the first failure. It stops the run.
	err error

	// serial counts the partitions, to give each a number of its own in group.
	serial uint32
}

// epoch is the wall-clock time at which every world begins.
var epoch = time.Unix(1_700_000_000, 0)

// New makes a world. Its peers have not met yet: Run begins with that.
func New(cfg Config) *World {
	if cfg.Detect == 0 {
		cfg.Detect = 1500 * time.Millisecond
	}
	if cfg.CheckEvery == 0 {
		cfg.CheckEvery = 1
	}
	if cfg.MaxSteps == 0 {
		cfg.MaxSteps = 20_000_000
	}
	if cfg.KeepTrace == 0 {
		cfg.KeepTrace = 400
	}
	if cfg.StarveAfter == 0 {
		cfg.StarveAfter = 2 * time.Second
	}
	cfg.Net.fill()
	w := &World{
		cfg: cfg, rng: rand.New(rand.NewPCG(cfg.Seed, 0x776f726c64)), byName: map[string]*Peer{},
		sessions: map[pair]*session{}, cuts: map[pair]int{}, group: make([]int, len(cfg.Peers)),
		byJob: map[model.JobID]*Job{}, loss: cfg.Net.Loss,
	}
	w.invariants.init(w)
	w.trace.init(cfg.KeepTrace)
	for i := range cfg.Peers {
		p := newPeer(w, i, &cfg.Peers[i])
		w.peers = append(w.peers, p)
		w.byName[p.Name] = p
		w.hides = w.hides || p.m.Lie.Hide > 0
	}
	for i, m := range cfg.Peers {
		w.after(m.Late, func() { w.boot(w.peers[i]) })
	}
	if cfg.Gossip {
		w.startGossip()
	}
	w.after(invariantEvery, w.invariants.sweep)
	return w
}

// Peer is the peer number i.
func (w *World) Peer(i int) *Peer { return w.peers[i] }

// Now is the virtual time since the world began.
func (w *World) Now() time.Duration { return w.now }

// At runs f at virtual time t, or at the current time if t has passed.
func (w *World) At(t time.Duration, f func()) { w.queue.push(max(t, w.now), f) }

func (w *World) after(d time.Duration, f func()) { w.queue.push(w.now+max(d, 0), f) }

// Fail stops the world with an error, unless it has one.
func (w *World) Fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("seed %d, at %s: %s", w.cfg.Seed, w.now, fmt.Sprintf(format, args...))
	}
}

// Err is the first invariant that was broken.
func (w *World) Err() error { return w.err }

// Transcript returns the last steps. If words are given, it keeps only steps that mention one.
func (w *World) Transcript(words ...string) string { return w.trace.text(words) }

// Run advances time to until. It stops early if an invariant is broken or ok returns true.
func (w *World) Run(until time.Duration, ok func() bool) error {
	for w.err == nil && len(w.queue.heap) > 0 && w.queue.heap[0].at <= until {
		if ok != nil && ok() {
			return nil
		}
		h := w.queue.pop()
		w.now = h.at
		h.do()
		if w.Stats.Steps > w.cfg.MaxSteps {
			w.Fail("no end after %d steps", w.Stats.Steps)
		}
	}
	if w.err == nil && (ok == nil || !ok()) {
		w.now = max(w.now, until)
	}
	return w.err
}

// Finish runs until every job is over, which must be within limit of virtual
// time after the last fault, and then checks that nothing is left.
func (w *World) Finish(limit time.Duration) error {
	for w.err == nil {
		end := max(w.lastFault, w.lastSubmit()) + limit
		if err := w.Run(end, w.over); err != nil {
			return err
		}
		if w.over() {
			break
		}
		if end >= max(w.lastFault, w.lastSubmit())+limit {
			w.Fail("invariant 5: after %s without faults there is work left: %s", limit, w.left())
		}
	}
	if w.err != nil {
		return w.err
	}
	for end := w.now + restAfter; w.now < end; end = max(end, w.lastFault+restAfter) {
		// a frozen peer may go on meanwhile
		if err := w.Run(end, nil); err != nil {
			return err
		}
	}
	w.invariants.rest()
	return w.err
}

// restAfter is how long a world without work and faults has to come to rest: the
// bound of invariant 6, and the longest that a slot is kept.
const restAfter = 6 * time.Second

func (w *World) lastSubmit() time.Duration {
	var last time.Duration
	for _, j := range w.jobs {
		last = max(last, j.lastAt)
	}
	return last
}

// over reports whether all jobs are over.
func (w *World) over() bool {
	for _, j := range w.jobs {
		if !j.over {
			return false
		}
	}
	return true
}

// left describes the unfinished jobs, for an error message.
func (w *World) left() string {
	text := ""
	for _, j := range w.jobs {
		if !j.over {
			text += fmt.Sprintf("job %s of %s: %s; ", j.ID, j.owner.Name, j.left())
		}
	}
	return text
}

// chance returns true with probability p.
func (w *World) chance(p float64) bool { return p > 0 && w.rng.Float64() < p }

// between draws a duration.
func (w *World) between(low, high time.Duration) time.Duration {
	if high <= low {
		return low
	}
	return low + time.Duration(w.rng.Int64N(int64(high-low)))
}

// Sum is a hash of the run so far. Identical runs have the same.
func (w *World) Sum() uint64 { return w.trace.sum }
