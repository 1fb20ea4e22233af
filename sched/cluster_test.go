package sched

import (
	"container/heap"
	"fmt"
	"testing"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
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
	runs   map[raygo.TaskID]int
	where  map[raygo.TaskID]*site
	byID   map[string]*site
	quick  bool // do not check the laws after each step
	ranAt  func(raygo.TaskID)
	onSend func(to string, m msg.Message)
	breaks map[[2]string]int // of links, counted: what is on its way is lost with one
}

// kind is what tasks of a function do.
type kind struct {
	run time.Duration
	big uint64                        // bytes of a stored result, 0: inline
	do  func(s *site, e *msg.Execute) // in place of a result after run
}

type site struct {
	tw      *cluster
	id      string
	tag     uint32
	c       *Core
	dead    bool
	nextP   uint32
	job     raygo.JobID
	driver  raygo.ProcID
	seq     uint32
	names   map[msg.ClassID]string
	nextC   msg.ClassID
	procs   map[msg.WorkerID]raygo.ProcID
	store   map[raygo.ObjectID]bool
	values  map[raygo.ObjectID]msg.Value
	execs   map[raygo.TaskID]*msg.Execute
	waits   map[raygo.ObjectID]func(msg.Value) // of workers
	outcome map[uint32]raygo.CancelOutcome
	streams map[raygo.TaskID]*msg.StreamState
	credits map[raygo.TaskID]uint32
	resumes map[raygo.TaskID]func()
	queues  map[msg.WorkerID][]*msg.Execute
	warns   []string
	loses   bool                    // every task that it is given
	broken  string                  // why its workers do not start
	denies  bool                    // what it has
	silent  map[raygo.ObjectID]int  // times that who asks for it hears nothing
	copying func(id raygo.ObjectID) // in place of a copy that it is to make
	fetched int
	far     time.Duration // its messages take so much longer, each way
	factor  int           // its tasks take so many times as long
	mute    bool          // what it says is lost
	alarm   time.Time
	ran     int
	gen     int
	unread  map[msg.WorkerID][]msg.Result // if not nil, results reach the core in batches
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
		runs: map[raygo.TaskID]int{}, where: map[raygo.TaskID]*site{}, byID: map[string]*site{},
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
		procs: map[msg.WorkerID]raygo.ProcID{}, store: map[raygo.ObjectID]bool{},
		values: map[raygo.ObjectID]msg.Value{}, execs: map[raygo.TaskID]*msg.Execute{},
		waits: map[raygo.ObjectID]func(msg.Value){}, outcome: map[uint32]raygo.CancelOutcome{},
		streams: map[raygo.TaskID]*msg.StreamState{}, credits: map[raygo.TaskID]uint32{},
		resumes: map[raygo.TaskID]func(){},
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
	totals := map[string]raygo.Quantity{
		raygo.CPU: cfg.Resources.CPU, raygo.Memory: raygo.Quantity(cfg.Resources.Memory),
		raygo.GPU: q(float64(len(cfg.Resources.GPUIDs))),
	}
	for k, v := range cfg.Resources.Custom {
		totals[k] = v
	}
	return &msg.PeerUp{
		Peer: s.id, Tag: s.tag, Totals: totals, Labels: cfg.Labels, Platform: cfg.Platform, Features: msg.AllFeatures,
		Transient: cfg.Transient,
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
			o.step(&msg.PeerDead{Peer: s.id, Reason: "killed", Refused: true, Exited: s.c.draining})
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

func (s *site) step(ev msg.Event) {
	if s.dead {
		return
	}
	tw := s.tw
	effects := append([]msg.Effect(nil), s.c.Step(tw.now, ev)...)
	if !tw.quick {
		if err := s.c.Check(); err != nil {
			tw.t.Fatalf("%s after %T: %v", s.id, ev, err)
		}
	}
	for _, e := range effects {
		s.carry(e)
	}
	if next := s.c.Next(); !next.IsZero() && (s.alarm.IsZero() || next.Before(s.alarm)) {
		s.alarm = next
		tw.after(max(0, next.Sub(tw.now)), func() {
			if s.alarm.Equal(next) {
				s.alarm = time.Time{}
				s.step(&msg.Tick{})
			}
		})
	}
}

func (s *site) carry(e msg.Effect) {
	tw := s.tw
	switch e := e.(type) {
	case *msg.Send:
		tw.sent[fmt.Sprintf("%T", e.Msg)]++
		if tw.onSend != nil {
			tw.onSend(e.To, e.Msg)
		}
		if s.mute {
			return
		}
		link := linkOf(s.id, e.To)
		session := tw.breaks[link]
		tw.after(tw.lag+s.far+tw.byID[e.To].far, func() {
			if tw.breaks[link] != session {
				return
			}
			if _, task := e.Msg.(*msg.Assign); task && tw.byID[e.To].loses {
				return
			}
			if o := tw.site(e.To); o != nil && !s.dead {
				o.step(&msg.Received{From: s.id, Msg: e.Msg})
			}
		})
	case *msg.JobOpened:
		if s.broken != noProgram {
			tw.after(0, func() { s.step(&msg.ProgramHere{Job: e.Job}) })
		}
	case *msg.ClassKnown:
		s.names[e.Class] = string(e.Def)
	case *msg.StartWorker:
		if s.broken != "" {
			s.failStart(e)
			return
		}
		s.nextP++
		p := raygo.ProcID(uint64(s.tag)<<32 | uint64(s.nextP))
		s.procs[e.Worker] = p
		tw.after(time.Millisecond, func() { s.step(&msg.WorkerStarted{Worker: e.Worker, Proc: p, PID: int(s.nextP)}) })
	case *msg.StopWorker:
		delete(s.queues, e.Worker)
		tw.after(0, func() { s.step(&msg.WorkerGone{Worker: e.Worker, Reason: "stopped"}) })
	case *msg.Prefetch: // It is declined, as when room is short.
		for _, src := range e.Sources {
			tw.after(0, func() {
				if _, here := s.store[src.Object]; e.Awaited && !here {
					s.step(&msg.Evicted{Object: src.Object})
				}
			})
		}
	case *msg.Fetch:
		s.fetch(e)
	case *msg.Execute:
		s.execute(e)
	case *msg.Notify:
		s.told(e)
	case *msg.Stop:
		if x := s.execs[e.Task]; x != nil {
			tw.after(time.Millisecond, func() {
				s.over(&msg.Result{Worker: e.Worker, Task: e.Task, Award: e.Award, Status: raygo.StatusCancelled})
			})
		}
	case *msg.Cancelled:
		s.outcome[e.Request] = e.Outcome
	case *msg.StreamState:
		s.streams[e.Task] = e
	case *msg.Credit:
		s.credits[e.Task] = e.N
	case *msg.Warn:
		s.warns = append(s.warns, e.Text)
	case *msg.Resume:
		s.resume(e)
	case *msg.Recall:
		tw.after(0, func() {
			ev := &msg.Returned{Worker: e.Worker}
			if q := s.queues[e.Worker]; len(q) > 1 { // the first has begun
				for _, x := range q[1:] {
					ev.Tasks = append(ev.Tasks, msg.Mark{Task: x.Task, Award: x.Award})
				}
				s.queues[e.Worker] = q[:1:1]
			}
			s.step(ev)
		})
	case *msg.Delete:
		delete(s.store, e.Object)
	case *msg.JobDone:
		for id := range s.store {
			if id.Job() == e.Job {
				delete(s.store, id)
			}
		}
	case *msg.CopyHere:
		tw.after(time.Millisecond, func() { s.copy(e) })
	}
}

// execute queues a task at its worker, which does one at a time.
func (s *site) execute(e *msg.Execute) {
	s.queues[e.Worker] = append(s.queues[e.Worker], e)
	if len(s.queues[e.Worker]) == 1 {
		s.begin(e)
	}
}

// over ends the task that a worker does and begins the next.
func (s *site) over(r *msg.Result) {
	q := s.queues[r.Worker]
	if len(q) == 0 || q[0].Task != r.Task || q[0].Award != r.Award {
		return
	}
	s.queues[r.Worker] = q[1:]
	var next *msg.Execute
	if len(q) > 1 {
		next = q[1]
	}
	s.report(r)
	if left := s.queues[r.Worker]; next != nil && len(left) > 0 && left[0] == next {
		s.begin(next)
	}
}

func (s *site) begin(e *msg.Execute) {
	s.tw.after(0, func() {
		if q := s.queues[e.Worker]; len(q) > 0 && q[0] == e {
			s.do(e)
		}
	})
}

func (s *site) do(e *msg.Execute) {
	tw := s.tw
	tw.runs[e.Task]++
	if tw.ranAt != nil {
		tw.ranAt(e.Task)
	}
	tw.where[e.Task] = s
	s.ran++
	k := tw.kinds[s.names[e.Class]]
	if k == nil {
		tw.t.Fatalf("%s: class %d is unknown", s.id, e.Class)
	}
	s.execs[e.Task] = e
	if k.do != nil {
		k.do(s, e)
		return
	}
	tw.after(k.run*time.Duration(max(s.factor, 1)), func() {
		v := msg.Value{Kind: msg.Inline, Bytes: e.Args}
		if k.big > 0 && !s.dead {
			id := e.Task.Object(0)
			s.store[id] = true
			v = msg.Value{Kind: msg.Stored, Size: k.big, Store: id}
		}
		s.over(&msg.Result{
			Worker: e.Worker, Task: e.Task, Award: e.Award, Run: k.run * time.Duration(max(s.factor, 1)),
			Outcomes: []msg.Outcome{{Value: v}},
		})
	})
}

// await has a worker's task wait for objects: it blocks, and goes on with then.
func (s *site) await(e *msg.Execute, ids []raygo.ObjectID, then func()) {
	left := len(ids)
	for _, id := range ids {
		s.waits[id] = func(msg.Value) {
			left--
			if left == 0 {
				s.resumes[e.Task] = then
				s.step(&msg.Unblocked{Worker: e.Worker, Task: e.Task, Award: e.Award})
			}
		}
	}
	s.queues[e.Worker] = s.queues[e.Worker][:1:1] // what was sent ahead is dropped
	s.step(&msg.Blocked{Worker: e.Worker, Task: e.Task, Award: e.Award})
	s.step(&msg.Want{Proc: s.procs[e.Worker], Objects: ids})
}

func (s *site) resume(e *msg.Resume) {
	if then := s.resumes[e.Task]; then != nil {
		delete(s.resumes, e.Task)
		s.tw.after(0, then)
	}
}

func (s *site) finish(e *msg.Execute, v msg.Value) {
	s.over(&msg.Result{
		Worker: e.Worker, Task: e.Task, Award: e.Award, Run: time.Millisecond, Outcomes: []msg.Outcome{{Value: v}},
	})
}

func (s *site) told(n *msg.Notify) {
	if f := s.waits[n.Object]; f != nil && n.Wanted {
		delete(s.waits, n.Object)
		f(n.Value)
		return
	}
	if n.Value.Kind != msg.Stored || s.store[n.Value.Store] {
		s.values[n.Object] = n.Value
		return
	}
	if n.Source == nil {
		s.tw.t.Fatalf("%s is told of %s, which is not here, and not where it is", s.id, n.Object)
	}
	found, denied := s.ask(n.Value.Store, n.Source.Holders)
	if found {
		s.values[n.Object] = n.Value
		return
	}
	if n.Wanted {
		s.tw.after(time.Millisecond, func() {
			s.step(&msg.FetchLost{Proc: n.Proc, Object: n.Object, Mode: n.Mode, Denied: denied})
		})
	}
}

// start makes a job with a driver at the site.
func (s *site) start() *site {
	s.nextP++
	s.job, s.driver = raygo.JobID{byte(s.tag)}, raygo.ProcID(uint64(s.tag)<<32|uint64(s.nextP))
	s.step(&msg.JobStarted{Job: s.job, Driver: s.driver})
	return s
}

func (s *site) define(name string, k *kind, o raygo.Options) msg.ClassID {
	s.nextC++
	s.tw.kinds[name] = k
	s.names[s.nextC] = name
	s.step(&msg.ClassDefined{Class: s.nextC, Job: s.job, Function: name, Options: o, Def: []byte(name)})
	return s.nextC
}

func (s *site) submit(cl msg.ClassID, deps ...raygo.ObjectID) raygo.ObjectID {
	s.seq++
	id := raygo.NewTaskID(s.job, s.driver, s.seq)
	s.step(&msg.Submit{Task: id, Class: cl, Proc: s.driver, Args: []byte{byte(s.seq)}, Deps: deps})
	return id.Object(0)
}

func (s *site) want(ids ...raygo.ObjectID) {
	for _, id := range ids {
		delete(s.values, id)
	}
	s.step(&msg.Want{Proc: s.driver, Objects: ids})
}

func (tw *cluster) counts() (n []int) {
	for _, s := range tw.sites {
		n = append(n, s.ran)
	}
	return n
}
