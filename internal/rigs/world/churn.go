package world

import (
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Churn describes a large world whose peers are replaced while one job runs.
//
// Every peer has a core. No code of gossip, internal/network/mesh or internal/network/link runs: the world tells the
// cores what those would, after their delays (idlelinks.go). A peer ends without a goodbye, half of the time with its
// machine. At that moment a peer with a new name starts, and is known at once.
type Churn struct {
	Seed  uint64
	Peers int

	// Watchers is how many peers besides the owner know every peer. They are never replaced, and the rest
	// know only them and the owner. If it is Peers or more, all know all, and only the owner is spared.
	Watchers int

	// PerMinute is the share of the peers that is replaced in a minute.
	PerMinute float64

	// Span is for how long peers are replaced and tasks are submitted.
	Span time.Duration
}

// Churned is the result of a Churn.
type Churned struct {
	Stats
	Tasks    int
	Replaced int

	// Used counts the peers that have run a task, and Newcomers those of them that came as replacements.
	Used      int
	Newcomers int

	// Interrupted counts the tasks that ran again because their peer died under them. Rebuilt counts those
	// that had ended, and ran again because their stored result was lost.
	Interrupted int
	Rebuilt     int

	// Lasted is the virtual time from the first task's submission to the job's end.
	Lasted time.Duration
}

// The job of a Churn offers churnShare of the load that the peers can carry. Every churnStoredIn'th task
// stores its result, which another takes as its argument churnKeptFor later.
const (
	churnCPUs     = 2
	churnShare    = 0.9
	churnShortest = 10 * time.Second
	churnLongest  = 30 * time.Second
	churnStoredIn = 4
	churnKeptFor  = time.Minute
)

// churnDetect is how long gossip's failure detector waits for a neighbour.
const churnDetect = 5 * time.Second

// Run runs the world until it is at rest. It fails if a task fails or has a wrong value, if anything of the
// job is left, or if a peer that knows all others is wrong about which of them live.
func (c *Churn) Run() (*Churned, error) {
	replaced := int(c.PerMinute * float64(c.Peers) * c.Span.Minutes())
	cfg := c.config(replaced)
	w := New(cfg)
	w.invariants.unswept = true
	j := w.Start(c.Peers/2, warmUp, c.program())
	if cfg.Sparse {
		for i := range c.Watchers {
			w.peers[i*c.Peers/c.Watchers].watches = true
		}
	}
	diedAt := make([]time.Duration, len(w.peers))
	for i, m := range cfg.Peers[c.Peers:] {
		w.At(m.Late, func() {
			if p := w.victim(); p != nil {
				diedAt[p.index] = w.now
				w.Crash(p, i%2 == 0)
			}
		})
	}
	const limit = 10 * time.Minute
	if err := w.Run(warmUp+c.Span+limit, w.over); err != nil {
		return nil, err
	}
	m := &Churned{Tasks: len(j.nodes), Replaced: replaced, Lasted: w.now - warmUp}
	if err := w.Finish(limit); err != nil {
		return nil, err
	}
	allKnow := w.lastFault + 2*churnDetect + accuseWithin + refuteWithin + time.Second + wakeWithin
	if err := w.Run(allKnow+msg.DeadAfter(0), nil); err != nil {
		return nil, err
	}
	w.checkPresence(diedAt)
	m.Stats = w.Stats
	m.countRuns(j, c.Peers, diedAt)
	return m, w.err
}

// config has the first peers, and after them the replacements, which come at even intervals.
func (c *Churn) config(replaced int) Config {
	cfg := Config{
		Seed: c.Seed, CheckEvery: 1 << 30, MaxSteps: 1 << 40, Share: true, Sparse: c.Watchers < c.Peers,
		Net: Net{Jitter: 250 * time.Microsecond}, Neighbours: 16, Rumours: true, Detect: churnDetect,
	}
	for i := range c.Peers + replaced {
		m := Machine{Resources: msg.Resources{CPU: churnCPUs * model.Unit, Memory: 1 << 34}}
		if i >= c.Peers {
			m.Late = warmUp + c.Span*time.Duration(i-c.Peers+1)/time.Duration(replaced)
		}
		cfg.Peers = append(cfg.Peers, m)
	}
	return cfg
}

// program has a burst of tasks each second.
func (c *Churn) program() *Program {
	rng := rand.New(rand.NewPCG(c.Seed, 0x636875726e))
	g := &Program{Classes: []Class{Ordinary()}}
	perSecond := churnShare * float64(c.Peers*churnCPUs) / ((churnShortest + churnLongest).Seconds() / 2)
	// untaken are the stored results that no task takes yet, the oldest first.
	var untaken []int
	for i := range int(perSecond * c.Span.Seconds()) {
		t := Task{
			At:  time.Duration(float64(i)/perSecond) * time.Second,
			Run: churnShortest + time.Duration(rng.Int64N(int64(churnLongest-churnShortest))),
		}
		switch {
		case i%churnStoredIn == 0 && t.At+churnKeptFor < c.Span:
			t.Size = 2 * model.InlineLimit
			untaken = append(untaken, i)
		case len(untaken) > 0 && t.At >= g.Tasks[untaken[0]].At+churnKeptFor:
			t.Deps, untaken = []int{untaken[0]}, untaken[1:]
		}
		g.Tasks = append(g.Tasks, t)
	}
	return g
}

// victim draws a living peer that neither drives nor watches. It is nil if there is none.
func (w *World) victim() *Peer {
	var could []*Peer
	for _, p := range w.peers {
		if p.up && !p.drives && !p.watches && p.m.Late < w.now {
			could = append(could, p)
		}
	}
	if len(could) == 0 {
		return nil
	}
	return could[w.rng.IntN(len(could))]
}

// checkPresence checks that each core has a link to the living peers that it was told of, and has given up
// the dead ones that it has met.
func (w *World) checkPresence(diedAt []time.Duration) {
	for _, p := range w.peers {
		for _, q := range w.peers {
			if !p.up || p == q || !w.mayLink(p, q) {
				continue
			}
			row := p.core.Presence(q.Name)
			met := diedAt[q.index] > max(p.m.Late, q.m.Late)+time.Second
			if q.up && !row.Alive() || !q.up && (row.Alive() || met && !row.Gone()) {
				w.Fail("%s has the row %+v of %s, which is up: %t", p.Name, row, q.Name, q.up)
				return
			}
		}
	}
}

// countRuns counts where the job's tasks ran, and why some ran again. first is the number of first peers.
func (m *Churned) countRuns(j *Job, first int, diedAt []time.Duration) {
	used := map[int]bool{}
	for i := range j.nodes {
		places := j.Places(i)
		for _, at := range places {
			used[at.Peer] = true
		}
		switch {
		case len(places) < 2:
		case diedAt[places[0].Peer] <= places[0].At+j.Program.Tasks[i].Run:
			m.Interrupted++
		default:
			m.Rebuilt++
		}
	}
	m.Used = len(used)
	for peer := range used {
		if peer >= first {
			m.Newcomers++
		}
	}
}
