package failover

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/presence"
)

var theJob = model.JobID{1}

// rig is one peer's failover, with links to a, b and c. It stands in for the rest of the core.
type rig struct {
	*Jobs
	t    *testing.T
	lost []string // peers that were declared dead, "job" if the job was closed, and "ownership" if it was yielded
}

var giveUpAfter = msg.DeadAfter(msg.DefaultGrace)

func detachedJob() *job.State {
	s := job.New(theJob)
	s.Apply(&job.Start{Detached: true}, nil)
	return s
}

func (r *rig) begin(now time.Time, core Core, self string, disk bool) {
	step := &msg.Step{Now: now, Grace: msg.DefaultGrace}
	table := presence.New(step, func(peer string) { r.PeerChanged(peer) })
	r.Jobs = New(msg.Config{Self: self, Disk: disk}, step, table, core)
}

func (r *rig) PeerUp(peer string, works, leaving bool) {
	r.peers.Up(peer, 0)
	r.Jobs.PeerUp(peer, Traits{HasCPUs: works, Leaving: leaving})
}

func (r *rig) PeerDown(peer string) { r.peers.Down(peer, "cut") }

func newRig(t *testing.T) *rig {
	r := &rig{t: t}
	r.begin(time.Unix(1, 0), r, "self", false)
	for _, peer := range []string{"a", "b", "c"} {
		r.PeerUp(peer, false, false)
	}
	return r
}

func (r *rig) Yield(model.JobID, string, *Session) { r.lost = append(r.lost, "ownership") }

func (*rig) Open(model.JobID, string)           {}
func (*rig) Own(*Replica, *job.State) bool      { return false }
func (*rig) Move(model.JobID, string)           {}
func (*rig) Introduce(string, msg.ClassID)      {}
func (*rig) Attempts(model.JobID) []msg.Mark    { return nil }
func (*rig) HasActors(model.JobID) bool         { return false }
func (*rig) HasDriver(model.JobID) bool         { return false }
func (*rig) Questions(string) []msg.Request     { return nil }
func (*rig) Holdings(model.JobID) []msg.Holding { return nil }
func (*rig) Joined(string, bool)                {}
func (*rig) Keepers([]string)                   {}
func (*rig) End(model.JobID)                    {}
func (*rig) Hear(string, msg.Message)           {}
func (*rig) Absent(string, string)              {}

func (r *rig) Close(model.JobID, string, bool) { r.lost = append(r.lost, "job") }
func (r *rig) Lose(peer, _ string)             { r.lost = append(r.lost, peer) }

// answers checks what is sent in answer to a message.
func (r *rig) answers(from string, m msg.Message, want string) {
	r.t.Helper()
	r.step.Out = nil
	r.Receive(from, m)
	var got []string
	for _, e := range r.step.Out {
		got = append(got, strings.TrimPrefix(fmt.Sprintf("%T", e.(*msg.Send).Msg), "*msg."))
	}
	if strings.Join(got, " ") != want {
		r.t.Fatalf("%+v of %s is answered with %v, want %q", m, from, got, want)
	}
}

func (r *rig) wait(d time.Duration, lost string) {
	r.t.Helper()
	r.step.Now = r.step.Now.Add(d)
	r.step.Fire()
	r.Run()
	if strings.Join(r.lost, " ") != lost {
		r.t.Fatalf("given up: %v, want %q", r.lost, lost)
	}
}

func TestAnExecutorRepeatsWhatTheNextOwnerLacks(t *testing.T) {
	r := newRig(t)
	s := r.Jobs.Open(theJob, "a", true)
	r.answers("a", &msg.Owns{Job: theJob, Term: 2, Followers: []string{"b"}}, "Rejoin Inventory")
	task := model.NewTaskID(theJob, 1, 1)
	s.Say(&msg.Submit{Proc: 1, Task: task}, &model.Options{NumReturns: 1})
	s.Say(&msg.Want{Proc: 1, Objects: []model.ObjectID{task.Object(0), task.Object(1)}}, nil)
	s.Say(&msg.Put{Proc: 1}, nil)
	s.Answered(&msg.Notify{Proc: 1, Object: task.Object(1), Wanted: true})
	r.PeerDown("a")
	r.answers("c", &msg.Owns{Job: theJob, Term: 3}, "") // no follower
	r.answers("b", &msg.Owns{Job: theJob, Term: 1}, "") // an older term
	r.answers("b", &msg.Owns{Job: theJob, Term: 3, Session: s.id, Heard: 2},
		"Rejoin Awaits Want Numbered Put Inventory")
	r.wait(time.Hour, "")
	r.PeerDown("b")
	r.wait(giveUpAfter, "")
	r.wait(electionWait, "job")
}

func TestAnOwnerTakesEachNumberOnce(t *testing.T) {
	r := newRig(t)
	r.Start(detachedJob(), r).StartLog()
	takes := func(n uint64, want bool) {
		t.Helper()
		r.Receive("a", &msg.Numbered{Job: theJob, N: n})
		if r.Receive("a", &msg.Release{}) != want {
			t.Fatalf("number %d: want %t", n, want)
		}
	}
	rejoin := &msg.Rejoin{Job: theJob, Term: 1, Session: 7}
	r.answers("a", &msg.Rejoin{Job: theJob, Session: 7}, "Owns") // An older term: it seeks this owner.
	takes(1, false)
	r.answers("a", rejoin, "")
	takes(1, true)
	takes(1, false)
	takes(3, false)

	r.PeerDown("a") // a short break loses nothing
	r.wait(msg.DefaultGrace, "")
	r.PeerUp("a", false, false)
	r.answers("a", rejoin, "")
	takes(2, true)

	r.PeerDown("a") // a long one closes the session for good
	r.wait(giveUpAfter, "a")
	r.PeerUp("a", false, false)
	r.answers("a", rejoin, "JobOver")
	takes(3, false)
}
