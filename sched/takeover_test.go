package sched

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Invariant 8: an owner sends a task off and dies before its followers hear of that.
func TestCancelOfATaskThatTheLastOwnerSentOff(t *testing.T) {
	for _, tc := range []struct {
		name  string
		after time.Duration // the owner's death; the executor is back in reach after 8 s
		want  model.CancelOutcome
	}{
		{"executor out of reach", 3 * time.Second, model.CancelUnreachable},
		{"executor has stopped it", 20 * time.Second, model.CancelStopped},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tw := newCluster(t, 2, 1)
			o := tw.add("o", 0, nil).startDetached()
			large := opts(func(o *model.Options) { o.CPU = q(2) })
			id := o.submit(o.define("f", &kind{run: time.Hour}, large))
			tw.run(time.Second)
			x := tw.add("x", 2, nil)
			for i := 0; i < 1000 && x.ran == 0; i++ {
				tw.run(100 * time.Microsecond)
			}
			tw.crash(o)
			for _, s := range tw.sites[:2] {
				tw.cut(s, x, 8*time.Second)
			}
			tw.run(tc.after)
			n := tw.ownerOf(o.job)
			n.attach(o.job)
			n.mustCancel(id, tc.want)
			if runs := x.c.Counts().Running > 0; runs != (tc.want == model.CancelUnreachable) {
				t.Errorf("the task runs: %t", runs)
			}
			// No earlier owner has known this one.
			never := opts(func(o *model.Options) { o.CPU = q(9) })
			n.mustCancel(n.submit(n.define("g", &kind{}, never)), model.CancelNeverStarted)
		})
	}
}

// Invariant 8: an owner that is cut off goes on starting tasks.
func TestCancelWhileTheLastOwnerIsCutOff(t *testing.T) {
	tw := newCluster(t, 2, 1)
	o := tw.add("o", 2, nil).startDetached()
	cl := o.define("f", &kind{run: time.Minute}, opts(func(o *model.Options) { o.CPU = q(2) }))
	o.submit(cl)
	id := o.submit(cl)
	tw.run(time.Second)
	for _, s := range tw.sites[:2] {
		tw.cut(s, o, time.Hour)
	}
	tw.run(75 * time.Second)
	if tw.where[id.Task()] != o {
		t.Fatal("the task does not run at the last owner")
	}
	o.dead = true // only so that the test finds the other owner
	n := tw.ownerOf(o.job)
	n.attach(o.job)
	n.mustCancel(id, model.CancelUnreachable)
}

func (s *site) mustCancel(id model.ObjectID, want model.CancelOutcome) {
	s.tw.t.Helper()
	clear(s.outcome)
	s.step(&msg.Cancel{Proc: s.driver, Request: 1, Task: id.Task()})
	s.tw.run(time.Second)
	if got, ok := s.outcome[1]; !ok || got != want {
		s.tw.t.Errorf("Cancel says %d (answered: %t), want %d", got, ok, want)
	}
}

// Invariant 9: broken links leave nothing behind at an executor.
func TestAnExecutorKeepsAClassOnce(t *testing.T) {
	tw := newCluster(t, 3, 1)
	o, x := tw.add("o", 0, nil).startDetached(), tw.sites[0]
	cl := o.define("f", &kind{run: time.Millisecond}, onPeer(x))
	for range 5 {
		tw.run(time.Second)
		o.submit(cl)
		tw.run(time.Second)
		tw.cut(o, x, 10*time.Millisecond)
	}
	if n := len(x.c.classes); n != 1 || x.ran != 5 {
		t.Errorf("it keeps %d classes and ran %d tasks, want 1 and 5", n, x.ran)
	}
}

// Invariant 5: an executor rejoins an owner that resigns before it hears of that.
func TestRejoinAsTheOwnerResigns(t *testing.T) {
	for i := range 20 {
		tw := newCluster(t, 3, 1)
		var answer msg.Replica // a follower's last
		tw.onSend = func(to string, m msg.Message) {
			if r, ok := m.(*msg.Replica); ok && to == "p0" {
				answer = *r
			}
		}
		o := tw.sites[0].startDetached()
		id := o.submit(o.define("f", &kind{run: time.Millisecond}, opts()))
		x := tw.add("x", 0, nil)
		x.attach(o.job)
		tw.run(time.Second)
		tw.cut(o, x, time.Duration(i)*tw.lag/2)
		tw.run(5 * tw.lag)
		answer.Log.Term++
		for _, from := range []string{"p1", "p2"} { // only the one that it came from is believed
			o.step(&msg.Received{From: from, Msg: &answer})
		}
		tw.cut(o, tw.sites[1], time.Hour)
		tw.cut(o, tw.sites[2], time.Hour)
		tw.run(75 * time.Second)
		x.take(id)
		tw.run(time.Second)
		x.all([]model.ObjectID{id})
	}
}

// An owner that returns from a silence opens its job at the peer that has taken it over, which refuses. That refusal
// may arrive when the job is open under its new owner.
func TestALateRefusalIsNotTheEndOfAJob(t *testing.T) {
	tw := newCluster(t, 3, 1)
	owner, former := tw.sites[0].startDetached(), tw.sites[1]
	tw.run(time.Second)
	for _, refusal := range []*msg.JobOver{{Job: owner.job, Reason: notYet}, {Job: owner.job, Full: true}} {
		former.step(&msg.Received{From: owner.id, Msg: refusal})
		if former.c.liveJob(owner.job) == nil {
			t.Fatalf("%+v has ended the job", refusal)
		}
	}
}

// A peer that was cut off has declared all others dead. Its links return one after the other.
func TestANewOwnerThatWasCutOffWaitsForItsExecutors(t *testing.T) {
	const silence = 90 * time.Second
	for name, takeOver := range map[string]func(c *counters){
		"by a handover": func(c *counters) {
			first, host := c.sites[0], c.sites[1]
			followers := slices.DeleteFunc(first.c.Logs()[0].Successors, func(id string) bool { return id == host.id })
			next := c.site(followers[0])
			c.cut(next, host, silence+3*time.Second)
			c.after(silence, func() { first.step(&msg.HandOver{Job: first.job, To: next.id}) })
		},
		"by an election": func(c *counters) {
			for _, s := range c.sites[2:] {
				c.cut(s, c.sites[1], silence+3*time.Second)
			}
			c.after(silence, func() { c.crash(c.sites[0]) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCounters(t, (*site).startDetached)
			takeOver(c)
			c.run(silence + time.Minute)
			if c.ownerOf(c.actor.Job()) == c.sites[0] {
				t.Fatal("the job has no new owner")
			}
			c.wantAt(c.sites[1].id)
			if starts := c.runs[c.actor]; starts != 1 {
				t.Errorf("the actor has started %d times", starts)
			}
		})
	}
}

// All have lost each other, as when their only relay restarts. The owner, which has the actor, is the last to be back.
func TestAMajorityThatWasCutOffWaitsForTheFormerOwner(t *testing.T) {
	const silence, late = 90 * time.Second, 12 * time.Second
	c := newCounters(t, func(first *site) *site { return first.tw.sites[1].startDetached() })
	former := c.sites[1]
	for i, s := range c.sites {
		for _, other := range c.sites[:i] {
			if s == former || other == former {
				c.cut(s, other, silence+late)
			} else {
				c.cut(s, other, silence)
			}
		}
	}
	c.run(silence + time.Minute)
	if c.newestOwner(c.actor.Job()) == former {
		t.Fatal("the job has no new owner")
	}
	c.wantAt(former.id)
	if starts := c.runs[c.actor]; starts != 1 {
		t.Errorf("the actor has started %d times", starts)
	}
}

func TestAFormerOwnerThatRefusesConnectionsIsNotWaitedFor(t *testing.T) {
	const silence = 12 * time.Second
	c := newCounters(t, func(first *site) *site { return first.tw.sites[1].startDetached() })
	former := c.sites[1]
	others := slices.DeleteFunc(slices.Clone(c.sites), func(s *site) bool { return s == former })
	c.kill(former)
	for i, s := range others {
		for _, other := range others[:i] {
			c.cut(s, other, silence)
		}
	}
	c.run(silence + 5*time.Second)
	if starts := c.runs[c.actor]; starts != 2 {
		t.Errorf("the actor has started %d times", starts)
	}
}
