package sched

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// site is one peer of a test cluster: a real core, with a fake driver, workers and object store.
type site struct {
	tw      *cluster
	id      string
	tag     uint32
	c       *Core
	dead    bool
	nextP   uint32
	job     model.JobID
	driver  model.ProcID
	seq     uint32
	names   map[msg.ClassID]string
	nextC   msg.ClassID
	procs   map[msg.WorkerID]model.ProcID
	store   map[model.ObjectID]bool
	values  map[model.ObjectID]msg.Value
	execs   map[model.TaskID]*msg.Execute
	waits   map[model.ObjectID]func(msg.Value) // of workers
	outcome map[uint32]model.CancelOutcome
	streams map[model.TaskID]*msg.StreamState
	credits map[model.TaskID]uint32
	resumes map[model.TaskID]func()
	queues  map[msg.WorkerID][]*msg.Execute
	warns   []string
	done    *msg.JobDone
	loses   bool                    // every task that it is given
	broken  string                  // why its workers do not start
	denies  bool                    // what it has
	silent  map[model.ObjectID]int  // times that who asks for it hears nothing
	copying func(id model.ObjectID) // in place of a copy that it is to make
	fetched int
	far     time.Duration // its messages take so much longer, each way
	factor  int           // its tasks take so many times as long
	mute    bool          // what it says is lost
	alarm   time.Time
	ran     int
	given   int // tasks that its workers were sent, begun or not
	gen     int
	unread  map[msg.WorkerID][]msg.Result // if not nil, results reach the core in batches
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
		p := model.ProcID(uint64(s.tag)<<32 | uint64(s.nextP))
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
				s.over(&msg.Result{Worker: e.Worker, Task: e.Task, Award: e.Award, Status: model.StatusCancelled})
			})
		}
	case *msg.Ended:
		if tw.onEnd != nil {
			tw.onEnd(s, e)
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
		s.done = e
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
	s.given++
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
func (s *site) await(e *msg.Execute, ids []model.ObjectID, then func()) {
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
	s.job, s.driver = model.JobID{byte(s.tag)}, model.ProcID(uint64(s.tag)<<32|uint64(s.nextP))
	s.step(&msg.JobStarted{Job: s.job, Driver: s.driver})
	return s
}

func (s *site) define(name string, k *kind, o model.Options) msg.ClassID {
	s.nextC++
	s.tw.kinds[name] = k
	s.names[s.nextC] = name
	s.step(&msg.ClassDefined{Class: s.nextC, Job: s.job, Function: name, Options: o, Def: []byte(name)})
	return s.nextC
}

func (s *site) submit(cl msg.ClassID, deps ...model.ObjectID) model.ObjectID {
	s.seq++
	id := model.NewTaskID(s.job, s.driver, s.seq)
	s.step(&msg.Submit{Task: id, Class: cl, Proc: s.driver, Args: []byte{byte(s.seq)}, Deps: deps})
	return id.Object(0)
}

func (s *site) want(ids ...model.ObjectID) {
	for _, id := range ids {
		delete(s.values, id)
	}
	s.step(&msg.Want{Proc: s.driver, Objects: ids})
}
