package sched

import (
	"container/heap"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// cluster is some cores that hear each other, in virtual time, with fake workers.
type cluster struct {
	t      testing.TB
	now    time.Time
	q      eventHeap
	seq    int
	sites  []*site
	lag    time.Duration
	kinds  map[string]*kind
	sent   map[string]int // messages by type
	runs   map[model.TaskID]int
	where  map[model.TaskID]*site
	byID   map[string]*site
	quick  bool // do not check the invariants after each step
	ranAt  func(model.TaskID)
	onSend func(to string, m msg.Message)
	onEnd  func(*site, *msg.Ended)
	breaks map[[2]string]int // of links, counted: what is on its way is lost with one
}

// kind is what tasks of a function do.
type kind struct {
	run time.Duration
	big uint64                        // bytes of a stored result, 0: inline
	do  func(s *site, e *msg.Execute) // in place of a result after run
}

type occasion struct {
	at  time.Time
	seq int
	do  func()
}
type eventHeap []occasion

func (h eventHeap) Len() int { return len(h) }
func (h eventHeap) Less(i, j int) bool {
	return h[i].at.Before(h[j].at) || h[i].at.Equal(h[j].at) && h[i].seq < h[j].seq
}
func (h eventHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *eventHeap) Push(x any)   { *h = append(*h, x.(occasion)) }
func (h *eventHeap) Pop() any {
	old := *h
	x := old[len(old)-1]
	*h = old[:len(old)-1]
	return x
}

func newCluster(t testing.TB, n int, cpus float64) *cluster {
	tw := &cluster{
		t: t, now: time.Unix(1000, 0), lag: 200 * time.Microsecond, kinds: map[string]*kind{}, sent: map[string]int{},
		runs: map[model.TaskID]int{}, where: map[model.TaskID]*site{}, byID: map[string]*site{},
	}
	for i := range n {
		tw.add(fmt.Sprintf("p%d", i), cpus, nil)
	}
	return tw
}

func (tw *cluster) add(id string, cpus float64, labels map[string]string, more ...func(*Config)) *site {
	cfg := Config{
		Self: id, Seed: uint64(len(tw.sites) + 1),
		Resources: msg.Resources{CPU: q(cpus), Memory: 1 << 30}, Labels: labels,
	}
	for _, f := range more {
		f(&cfg)
	}
	s := &site{
		tw: tw, id: id, tag: uint32(len(tw.sites) + 1), c: New(cfg), names: map[msg.ClassID]string{},
		procs: map[msg.WorkerID]model.ProcID{}, store: map[model.ObjectID]bool{},
		values: map[model.ObjectID]msg.Value{}, execs: map[model.TaskID]*msg.Execute{},
		waits: map[model.ObjectID]func(msg.Value){}, outcome: map[uint32]model.CancelOutcome{},
		streams: map[model.TaskID]*msg.StreamState{}, credits: map[model.TaskID]uint32{},
		resumes: map[model.TaskID]func(){},
		queues:  map[msg.WorkerID][]*msg.Execute{},
	}
	tw.byID[id] = s
	for _, o := range tw.sites {
		if !o.dead {
			o.step(s.up(cfg))
			s.step(o.up(o.c.cfg))
		}
	}
	tw.sites = append(tw.sites, s)
	return s
}

func (s *site) up(cfg Config) *msg.PeerUp {
	totals := map[string]model.Quantity{
		model.CPU: cfg.Resources.CPU, model.Memory: model.Quantity(cfg.Resources.Memory),
		model.GPU: q(float64(len(cfg.Resources.GPUIDs))),
	}
	maps.Copy(totals, cfg.Resources.Custom)
	return &msg.PeerUp{
		Peer: s.id, Tag: s.tag, Totals: totals, Labels: cfg.Labels, Platform: cfg.Platform, Transient: cfg.Transient,
	}
}

func (tw *cluster) site(id string) *site {
	if s := tw.byID[id]; s != nil && !s.dead {
		return s
	}
	return nil
}

func (tw *cluster) after(d time.Duration, do func()) {
	tw.seq++
	heap.Push(&tw.q, occasion{tw.now.Add(d), tw.seq, do})
}

// run lets time pass until nothing is left to do or until the limit.
func (tw *cluster) run(limit time.Duration) {
	end := tw.now.Add(limit)
	for len(tw.q) > 0 && !tw.q[0].at.After(end) {
		o := heap.Pop(&tw.q).(occasion)
		tw.now = o.at
		o.do()
	}
	tw.now = end
}

// kill ends a site's process; the others hear of it after a while.
func (tw *cluster) kill(s *site) {
	tw.powerOff(s)
	for _, o := range tw.sites {
		tw.after(time.Second, func() {
			o.step(&msg.PeerDead{Peer: s.id, Reason: "killed", Refused: true, Exited: s.c.DrainPhase() != msg.Serving})
		})
	}
}

// powerOff ends a site and leaves no proof of that.
func (tw *cluster) powerOff(s *site) {
	s.dead = true
	s.gen++
	for _, o := range tw.sites {
		if o != s && !o.dead {
			tw.after(time.Second, func() {
				if !o.dead {
					o.step(&msg.PeerDown{Peer: s.id, Reason: "killed"})
				}
			})
		}
	}
}

func linkOf(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// cut breaks the link of two sites for a while. If it is long enough each takes the
// other for dead.
func (tw *cluster) cut(a, b *site, d time.Duration) {
	if tw.breaks == nil {
		tw.breaks = map[[2]string]int{}
	}
	link := linkOf(a.id, b.id)
	tw.breaks[link]++
	session := tw.breaks[link]
	for _, x := range [][2]*site{{a, b}, {b, a}} {
		x[0].step(&msg.PeerDown{Peer: x[1].id, Reason: "cut"})
		if d > 1500*time.Millisecond {
			tw.after(1500*time.Millisecond, func() {
				if tw.breaks[link] == session {
					x[0].step(&msg.PeerDead{Peer: x[1].id, Reason: "cut"})
				}
			})
		}
	}
	tw.after(d, func() {
		if tw.breaks[link] == session && !a.dead && !b.dead {
			tw.breaks[link]++ // a new session
			a.step(b.up(b.c.cfg))
			b.step(a.up(a.c.cfg))
		}
	})
}

// unlink breaks the link of two sites for a while, and neither takes the other for dead.
func (tw *cluster) unlink(a, b *site, d time.Duration) {
	tw.cut(a, b, 0)
	link := linkOf(a.id, b.id)
	tw.breaks[link]++ // So the cut does not heal.
	tw.after(d, func() { tw.cut(a, b, 0) })
}

func (tw *cluster) counts() (n []int) {
	for _, s := range tw.sites {
		n = append(n, s.ran)
	}
	return n
}
