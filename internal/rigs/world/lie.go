package world

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Lie describes how a peer is dishonest. It forges nothing about tasks assigned to it, since an
// owner has to trust it with those anyway.
type Lie struct {
	Refuse  float64 // share of assignments that it hands back
	Lose    float64 // share of assignments that it silently drops
	Hide    float64 // chance that it denies having an object
	Garbage float64 // chance that it forges a message, for each one it receives
}

// any reports whether the peer lies at all.
func (l *Lie) any() bool { return *l != Lie{} }

// send passes a message of the core on unchanged: lies are added beside the core's messages.
func (l *Lie) send(p *Peer, e *msg.Send) { p.w.send(p, e.To, e.Msg) }

// receive lets a lying peer p act on an incoming message. It reports true if p refuses or drops an
// assignment, which its core must then not see.
func (l *Lie) receive(p, from *Peer, message msg.Message) bool {
	if !l.any() {
		return false
	}
	if p.w.chance(l.Garbage) {
		p.at(0, func() { l.slander(p) })
	}
	m, ok := message.(*msg.Assign)
	if !ok {
		return false
	}
	for i := range m.Tasks {
		p.w.invariants.given(p, m.Tasks[i].Task)
	}
	switch {
	case p.w.chance(l.Refuse):
		d := &msg.Done{}
		for i := range m.Tasks {
			d.Results = append(d.Results,
				msg.TaskResult{Task: m.Tasks[i].Task, Award: m.Tasks[i].Award, Status: model.StatusNotStarted})
		}
		p.say(from, d)
	case p.w.chance(l.Lose):
	default:
		return false
	}
	return true
}

// say sends a message that the core knows nothing of.
func (p *Peer) say(to *Peer, m msg.Message) {
	s := p.w.sessions[pairOf(p.index, to.index)]
	if s != nil && s.up[s.side(p)] && !s.down[s.side(p)] {
		p.w.send(p, to.Name, m)
	}
}

// slander sends a random peer a forged message.
func (l *Lie) slander(p *Peer) {
	w := p.w
	to := w.peers[w.rng.IntN(len(w.peers))]
	if len(w.jobs) == 0 || to == p {
		return
	}
	j := w.jobs[w.rng.IntN(len(w.jobs))]
	task := j.id(w.rng.IntN(len(j.nodes)))
	if w.rng.IntN(3) == 0 {
		task = model.NewTaskID(j.ID, model.ProcID(w.rng.Uint64()), uint32(w.rng.IntN(5)))
	}
	if j.owner == p || p.w.invariants.wasGiven(p, task) {
		return
	}
	m := l.garbage(w, j, task)
	switch m := m.(type) {
	case *msg.JobOver:
		if j.owner == to {
			return // no lie: a peer may tell the owner that it does not have the job
		}
	case *msg.ClassOf:
		m.Class |= 1 << 20 // A peer is trusted about the classes of the calls that its drivers and workers make.
	}
	p.say(to, m)
}

// garbage draws a message of a random type, with false or absurd claims about a job and its task.
func (l *Lie) garbage(w *World, j *Job, task model.TaskID) msg.Message {
	n := func(k int) uint32 { return uint32(w.rng.IntN(k)) }
	object := task.Object(n(2))
	objects := []model.ObjectID{object}
	wrong := msg.Value{Kind: msg.Inline, Bytes: []byte("a lie of some length")}
	class := msg.ClassID(n(6))
	if n(2) == 0 {
		class |= 1 << 31
	}
	many := []int{-1, 0, 1, 1 << 30, -1 << 40}[n(5)]
	switch n(24) {
	case 0:
		return &msg.Done{Results: []msg.TaskResult{{Task: task, Award: n(4), Outcomes: []msg.Outcome{{Value: wrong}}}}}
	case 1:
		return &msg.Done{
			Results: []msg.TaskResult{
				{Task: task, Award: n(4), Status: model.Status(n(9)), Missing: objects, Denied: []string{"p0", "p1"}},
			},
		}
	case 2:
		return &msg.Done{Stands: []msg.Stand{{Class: class, Slots: many, Running: many, Seen: uint64(n(99))}}}
	case 3:
		return &msg.Bid{Round: uint64(n(9)), Class: class, Slots: max(many, -5), Warm: many}
	case 4:
		return &msg.Submit{Task: task, Class: class, Proc: j.proc}
	case 5:
		return &msg.Release{Proc: j.proc, Objects: objects}
	case 6:
		return &msg.Cancel{Proc: j.proc, Task: task, Force: true, Recursive: true}
	case 7:
		return &msg.Put{Object: object, Proc: j.proc, Value: wrong}
	case 8:
		return &msg.Notify{Proc: j.proc, Object: object, Value: wrong, Wanted: true}
	case 9:
		return &msg.Cancelled{Proc: j.proc, Request: n(3)}
	case 10:
		return &msg.JobOver{Job: j.ID, Reason: "because"}
	case 11:
		return &msg.StopTask{Task: task, Award: n(4), Force: true}
	case 12:
		return &msg.RecallTasks{Class: class, N: many}
	case 13:
		return &msg.Holds{Objects: objects}
	case 14:
		return &msg.Drops{Objects: objects}
	case 15:
		return &msg.FreeObjects{Objects: objects}
	case 16:
		return &msg.NamedAs{Object: object, CID: "wrong"}
	case 17:
		return &msg.ProcJoined{Proc: j.proc + 1, Job: j.ID}
	case 18:
		return &msg.ProcLeft{Proc: j.proc}
	case 19:
		return &msg.ClassOf{Class: class, Job: j.ID, Function: "f", Options: model.DefaultOptions(), Def: []byte{0}}
	case 20:
		return &msg.Call{Round: uint64(n(9)), Class: class, Want: many}
	case 21:
		return &msg.Assign{Class: class, Tasks: []msg.Assigned{{Task: task, Award: n(4), Args: args(0)}}}
	case 22:
		return &msg.Yielded{Task: task, Award: n(4), Outcome: msg.Outcome{Index: n(3), Value: wrong}}
	default:
		return &msg.CreditTask{Task: task, N: n(9)}
	}
}
