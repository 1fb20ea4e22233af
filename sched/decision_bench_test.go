package sched

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// market is an owner whose executors are stand-ins of two slots each, so that only the owner takes time.
type market struct {
	*bench
	free, wanted, offered map[string]int
	inbox                 []*msg.Received
	running               []*msg.Received // the reports of the tasks that run, the oldest first
}

func (m *market) step(ev msg.Event) {
	for {
		for _, e := range m.bench.step(ev) {
			if s, ok := e.(*msg.Send); ok {
				m.answer(s.To, s.Msg)
			}
		}
		if len(m.inbox) == 0 {
			return
		}
		ev, m.inbox = m.inbox[0], m.inbox[1:]
	}
}

func (m *market) answer(peer string, message msg.Message) {
	switch e := message.(type) {
	case *msg.Call:
		m.wanted[peer] = e.Want
		m.offer(peer, e.Round)
	case *msg.Free:
		m.free[peer] += m.offered[peer]
		m.wanted[peer], m.offered[peer] = 0, 0
	case *msg.Bring:
		holds := &msg.Holds{Objects: []model.ObjectID{e.Sources[0].Object}}
		m.inbox = append(m.inbox, &msg.Received{From: peer, Msg: holds})
	case *msg.Assign:
		for _, t := range e.Tasks {
			m.offered[peer]--
			value := msg.Value{Kind: msg.Stored, Size: 4 << 20, Store: t.Task.Object(0)}
			r := msg.TaskResult{Task: t.Task, Award: t.Award, Run: time.Second, Outcomes: []msg.Outcome{{Value: value}}}
			m.running = append(m.running, &msg.Received{From: peer, Msg: &msg.Done{Results: []msg.TaskResult{r}}})
		}
	case *msg.RollCall:
		present := &msg.Present{Number: e.Number}
		for _, r := range m.running {
			if done, ok := r.Msg.(*msg.Done); ok && r.From == peer {
				present.Tasks = append(present.Tasks, done.Results[0].Task)
			}
		}
		m.inbox = append(m.inbox, &msg.Received{From: peer, Msg: present})
	}
}

func (m *market) offer(peer string, round uint64) {
	if n := min(m.free[peer], m.wanted[peer]); n > 0 {
		m.free[peer] -= n
		m.wanted[peer] -= n
		m.offered[peer] += n
		m.inbox = append(m.inbox, &msg.Received{From: peer, Msg: &msg.Bid{Class: 1, Round: round, Slots: n}})
	}
}

// submitPair submits two loads and a task that reads both.
func (m *market) submitPair() {
	var made []model.ObjectID
	for i := range 3 {
		m.seq++
		e := &msg.Submit{Task: model.NewTaskID(m.job, 1, m.seq), Class: 1, Proc: 1}
		if i == 2 {
			e.Deps = made[:2:2]
		}
		m.step(e)
		made = append(made, e.Task.Object(0))
	}
	m.step(&msg.Release{Proc: 1, Objects: made})
}

// BenchmarkDecision is the owner's CPU time for one task of a graph with data, from its submission to its
// result, while so many others wait. Run it with -benchtime 60000x.
func BenchmarkDecision(b *testing.B) {
	for _, c := range []struct{ peers, waiting int }{{10, 1000}, {10, 1_000_000}, {1000, 10_000}, {1000, 1_000_000}} {
		b.Run(fmt.Sprintf("peers=%d/waiting=%d", c.peers, c.waiting), func(b *testing.B) {
			if testing.Short() && c.waiting > 10_000 {
				b.Skip("its set-up takes long")
			}
			m := &market{
				bench: newBench(0, model.DefaultOptions()),
				free:  map[string]int{}, wanted: map[string]int{}, offered: map[string]int{},
			}
			for i := range c.peers {
				id, totals := fmt.Sprint("p", i), map[string]model.Quantity{model.CPU: 2 * model.Unit}
				m.free[id] = 2
				m.step(&msg.PeerUp{Peer: id, Tag: uint32(i + 1), Totals: totals})
			}
			for range c.waiting / 3 {
				m.submitPair()
			}
			runtime.GC()
			before := cpuTime(b)
			for i := 0; b.Loop(); i++ {
				if i%3 == 0 {
					m.submitPair()
				}
				m.now = m.now.Add(time.Second / time.Duration(len(m.running)))
				done := m.running[0]
				m.running = m.running[1:]
				m.free[done.From]++
				m.offer(done.From, 0)
				m.step(done)
			}
			b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N), "cpu-ns/task")
			b.ReportMetric(float64(len(m.running))/float64(2*c.peers), "busy")
		})
	}
}
