package place

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
	"github.com/raygo/raygo/sched/internal/ready"
)

// rig drives a placer with one class by hand. It is the owner, and a machine of four CPUs.
type rig struct {
	t     *testing.T
	pl    *Placer
	cl    *Class
	step  msg.Step
	used  int // CPUs here
	tasks []*task

	share    rank.Share
	claimed  bool   // room here is set aside
	parentAt string // of every task
	refuses  string // why this machine cannot run the class
	noWorker bool   // there is room here, but no worker may be started
}

type task struct {
	ready.Ticket
	id     model.TaskID
	inputs []msg.Source
	lost   bool
	fate   string // its peer, "rebuilt" or "failed"; "-" while it waits
}

func taskOf(t *ready.Ticket) *task {
	k, _ := t.Task.(*task)
	return k
}

func (r *rig) ID(t *ready.Ticket) model.TaskID                     { return taskOf(t).id }
func (r *rig) Lost(t *ready.Ticket) bool                           { return taskOf(t).lost }
func (r *rig) ParentAt(*ready.Ticket) string                       { return r.parentAt }
func (r *rig) Rebuild(t *ready.Ticket)                             { taskOf(t).fate = "rebuilt" }
func (r *rig) Fail(t *ready.Ticket, _ *model.Failure)              { taskOf(t).fate = "failed" }
func (r *rig) Award(t *ready.Ticket, peer string, _ *msg.Assigned) { taskOf(t).fate = peer }

func (r *rig) Inputs(t *ready.Ticket, buf []msg.Source) []msg.Source {
	return append(buf, taskOf(t).inputs...)
}

func (r *rig) Refuses(string) (string, bool)      { return r.refuses, false }
func (r *rig) Share() (*rank.Share, uint64)       { return &r.share, 1 }
func (r *rig) Room(msg.NextTask) bool             { return r.used < 4 }
func (r *rig) SendAhead(*rank.Entry, msg.Backlog) {}
func (r *rig) Claim(msg.NextTask)                 { r.claimed = true }
func (r *rig) Unclaim()                           { r.claimed = false }
func (r *rig) Bid() msg.Bid                       { return msg.Bid{Warm: 1, Used: float64(r.used) / 4} }
func (r *rig) Why(int) string                     { return "" }

func (r *rig) Start(from msg.Backlog) bool {
	if r.noWorker {
		return false
	}
	r.used++
	from.Take(new(msg.Assigned))
	return true
}

// newRig has the peers a and b, and so many CPUs in use here.
func newRig(t *testing.T, used int, s model.Strategy) *rig {
	r := &rig{t: t, used: used, step: msg.Step{Now: time.Unix(1000, 0), Rand: rand.New(rand.NewPCG(1, 1))}}
	cfg := msg.Config{Self: "self", Resources: msg.Resources{CPU: 4 * model.Unit}}
	r.pl = New(cfg, &r.step, rank.New(&r.step), func(string, msg.ClassID) {})
	for _, id := range []string{"a", "b"} {
		r.pl.PeerUp(&msg.PeerUp{Peer: id, Totals: map[string]model.Quantity{model.CPU: 4 * model.Unit}})
	}
	spec := &msg.ClassOf{Class: 1, Options: model.Options{CPU: model.Unit, Strategy: s}}
	r.cl = r.pl.Define(spec, nil, false, r, r)
	return r
}

// define puts a new class in place of the rig's.
func (r *rig) define(o model.Options, builds ...string) *Class {
	r.cl = r.pl.Define(&msg.ClassOf{Class: r.cl.id + 1, Options: o}, builds, false, r, r)
	return r.cl
}

func (r *rig) push(n int, inputs ...msg.Source) {
	for range n {
		k := &task{id: model.NewTaskID(model.JobID{1}, 1, uint32(len(r.tasks))), inputs: inputs, fate: "-"}
		k.Task, k.Since, k.Reads = k, r.step.Now.UnixNano(), len(inputs) > 0
		r.tasks = append(r.tasks, k)
		r.cl.Push(&k.Ticket, false)
	}
}

func (r *rig) bid(peer string, slots int, used float64) {
	r.cl.Bid(peer, &msg.Bid{Round: r.pl.rounds, Slots: slots, Program: true, Warm: 1, Used: used})
}

// expect ends a step, and compares where the tasks are and what was sent.
func (r *rig) expect(fates, sent string) {
	r.t.Helper()
	r.step.Fire()
	r.pl.ranking.Run()
	r.pl.Flush()
	var are, messages []string
	for _, k := range r.tasks {
		are = append(are, k.fate)
	}
	for _, e := range r.step.Out {
		if s, ok := e.(*msg.Send); ok {
			messages = append(messages, reflect.TypeOf(s.Msg).Elem().Name()+":"+s.To)
		}
	}
	r.step.Out = nil
	if strings.Join(are, " ") != fates || strings.Join(messages, " ") != sent {
		r.t.Fatalf("tasks %v, sent %v; want [%s], [%s]", are, messages, fates, sent)
	}
}

func TestAboveHalfTheBestBidWins(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.push(2)
	r.expect("self self", "")
	r.push(1)
	r.expect("self self -", "Call:a Call:b")
	r.bid("a", 1, 0.75)
	r.expect("self self -", "")
	r.bid("b", 1, 0)
	r.expect("self self b", "Assign:b Free:a")
	if d, _ := r.pl.Explain(r.tasks[2].id); d.Winner != "b" || len(d.Bids) != 3 {
		t.Errorf("the decision is %+v", d)
	}
}

func TestASilentPeerIsNotWaitedForLong(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(2)
	r.expect("- -", "Call:a Call:b")
	r.bid("a", 2, 0)
	r.step.Now = r.step.Now.Add(2 * answerFirst)
	r.expect("a a", "Assign:a")
}

func TestALargeArgumentDrawsItsTask(t *testing.T) {
	r := newRig(t, 0, model.Strategy{})
	r.push(1, msg.Source{Size: 1 << 30, Holders: []string{"a"}})
	r.expect("-", "Call:a")
	r.bid("a", 1, 0.75)
	r.expect("a", "Assign:a")
}

func TestALeaseNeedsNoCallAndWhatWaitsIsRecalled(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(1)
	r.expect("-", "Call:a Call:b")
	r.bid("a", 1, 0)
	r.bid("b", 0, 1)
	r.expect("a", "Assign:a")
	r.cl.Left(&r.tasks[0].Ticket, r.tasks[0].id, "a", &msg.TaskResult{Run: 10 * time.Millisecond})
	r.cl.Stand("a", msg.Stand{Slots: 1, Seen: 1})
	r.push(1)
	r.expect("a a", "Assign:a")
	r.push(1)
	r.expect("a a -", "Call:a")
	r.bid("a", 0, 1)
	r.expect("a a a", "Assign:a") // ahead
	r.used--
	r.expect("a a a", "RecallTasks:a")
}

func TestPackTakesTheFullest(t *testing.T) {
	r := newRig(t, 0, model.Strategy{Kind: model.StrategyPack})
	r.push(2)
	r.expect("- -", "Call:a Call:b")
	r.bid("a", 4, 0)
	r.bid("b", 2, 0.5)
	r.expect("b b", "Assign:b Free:a")
}

func TestAFarPeerIsAskedOnlyAfterAWait(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.pl.PeerStats(&msg.PeerStats{Peer: "b", RTT: 100 * time.Millisecond})
	r.push(1)
	r.expect("-", "Call:a")
	r.bid("a", 0, 1)
	r.step.Now = r.step.Now.Add(farWaitMost)
	r.expect("-", "Call:b Call:b") // the second says that it is overdue
	r.bid("b", 1, 0)
	r.expect("b", "Assign:b")
}

func (r *rig) cordon(peer string) {
	r.pl.step.Drains = msg.Drains{peer: msg.Cordoned}
	r.pl.Leaving(peer)
}

func TestLeavingAndDistrustedPeersAreNotAsked(t *testing.T) {
	r := newRig(t, 3, model.Strategy{})
	r.cordon("a")
	r.pl.Distrust("b")
	r.push(2)
	r.expect("self -", "")
}

func TestTheOwnerGetsBackWhatCannotRun(t *testing.T) {
	r := newRig(t, 0, model.Strategy{Kind: model.StrategyAffinity, Peer: "b"})
	r.push(2)
	r.tasks[0].lost = true
	r.expect("rebuilt -", "Call:b")
	r.bid("a", 1, 0) // unasked
	r.bid("b", 0, 1)
	r.expect("rebuilt -", "")
	r.pl.PeerDown("b")
	r.expect("rebuilt -", "")
	r.pl.PeerGone("b")
	r.expect("rebuilt failed", "")
}

func TestOffersOfPeersThatMayNotRunItAreNotTaken(t *testing.T) {
	r := newRig(t, 4, model.Strategy{})
	r.push(1)
	r.expect("-", "Call:a Call:b")
	r.bid("a", 1, 0)
	r.pl.Distrust("a")
	r.bid("b", 1, 0.75)
	r.expect("b", "Assign:b Free:a")
}

// The rig's tasks are independent calls, whose inputs are widely shared. Graphs are tested in internal/rigs/world.

func (r *rig) Describe(t *ready.Ticket) (*Class, int64)  { return r.cl, t.Since }
func (r *rig) Arguments(*ready.Ticket) int               { return 0 }
func (r *rig) Producer(*ready.Ticket, int) *ready.Ticket { return nil }
func (r *rig) Readers(model.ObjectID) int                { return manyReaders + 1 }
func (r *rig) Sources(t *ready.Ticket) []msg.Source      { return taskOf(t).inputs }
func (r *rig) Running(func(*ready.Ticket) bool)          {}
func (r *rig) RunsAt(*ready.Ticket) string               { return "" }
func (r *rig) Unfinished() int                           { return len(r.tasks) }

func (r *rig) Consumers(_ *ready.Ticket, buf []*ready.Ticket, _ int) []*ready.Ticket { return buf }

func (r *rig) Blame(string) {}
