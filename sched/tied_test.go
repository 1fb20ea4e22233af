package sched

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// newHost has a detached counter at site 1, whose program runs there too.
func newHost(t *testing.T) (c *counters, owner *site, call func()) {
	c = newCountersWith(t, model.ActorOptions{KeepAlive: true}, func(first *site) *site {
		owner = first.tw.sites[1].start()
		owner.step(&msg.StartLog{Job: owner.job})
		return owner
	})
	return c, owner, c.caller(owner, rand.New(rand.NewPCG(1, 8)))
}

func TestAProgramWithADetachedActorOutlivesAllFollowers(t *testing.T) {
	c, owner, call := newHost(t)
	for _, peer := range owner.c.Logs()[0].Voters {
		c.crash(c.site(peer))
	}
	call()
	c.run(10 * time.Minute)
	call()
	c.wantLast(count{n: 2})
	if !strings.Contains(strings.Join(owner.warns, ""), "would not outlive this peer") {
		t.Errorf("the program is told %q", owner.warns)
	}
}

func TestAnswersWaitForTheLogAgainOnceFollowersAreBack(t *testing.T) {
	c, owner, _ := newHost(t)
	voters := owner.c.Logs()[0].Voters
	for _, peer := range voters {
		c.crash(c.site(peer))
	}
	c.run(time.Minute)
	log := owner.c.jobs[owner.job].log
	var before, after bool
	log.Hold(func() { before = true })
	owner.step(&msg.PeerUp{Peer: voters[0]}) // It acknowledges nothing.
	log.Hold(func() { after = true })
	owner.step(&msg.Tick{})
	if !before || after {
		t.Errorf("released: the answer from before the return %t, the one from after it %t", before, after)
	}
}

// Followers behind a firewall may elect another owner, whose incarnation of the actor would answer too.
func TestCallsOfADetachedActorWaitForFollowersThatRefuse(t *testing.T) {
	c, owner, call := newHost(t)
	for _, peer := range owner.c.Logs()[0].Voters {
		c.kill(c.site(peer))
	}
	call()
	c.run(10 * time.Minute)
	if len(c.history) != 0 || !strings.Contains(strings.Join(owner.warns, ""), "raygo recover") {
		t.Errorf("the actor has answered %v, and the program is told %q", c.history, owner.warns)
	}
	owner.step(&msg.Recover{Job: owner.job})
	c.wantLast(count{n: 1})
}

func TestOnlyCallsOfADetachedActorWaitForSilentFollowers(t *testing.T) {
	c, owner, call := newHost(t)
	c.isolate(owner, 30*time.Second)
	call()
	task := owner.submit(owner.define("f", &kind{run: time.Millisecond}, opts()))
	c.run(20 * time.Second)
	owner.all([]model.ObjectID{task})
	if len(c.history) != 0 || !strings.Contains(strings.Join(owner.warns, ""), "detached actors wait") {
		t.Errorf("the actor has answered %v, and the program is told %q", c.history, owner.warns)
	}
	c.wantLast(count{n: 1})
}

func TestTheOtherCallsOfAProgramWithADetachedActorStayOutOfItsLog(t *testing.T) {
	c, owner, call := newHost(t)
	c.quick = true
	logged := 0
	c.onSend = func(_ string, m msg.Message) {
		if r, ok := m.(*msg.Replica); ok {
			for _, e := range r.Log.Entries {
				logged += len(e.Data)
			}
		}
	}
	const tasks = 3000
	cl := owner.define("f", &kind{run: time.Microsecond}, onPeer(owner))
	for range tasks {
		id := owner.submit(cl)
		c.run(time.Millisecond)
		owner.step(&msg.Release{Proc: owner.driver, Objects: []model.ObjectID{id}})
	}
	call()
	c.wantLast(count{n: 1})
	c.run(time.Minute)
	if logged > 5*tasks {
		t.Errorf("%d tasks have cost %d bytes of log", tasks, logged)
	}
	encoded := func(s *site) (b []byte) {
		state, _ := s.c.detached.Copies()[0].State()
		for e := range state.Snapshot() {
			b = job.Append(b, e)
		}
		return b
	}
	for _, peer := range owner.c.Logs()[0].Voters {
		if !bytes.Equal(encoded(c.site(peer)), encoded(owner)) {
			t.Errorf("%s has another state than the owner", peer)
		}
	}
}

func TestASilenceCostsNoTaskWithoutRetries(t *testing.T) {
	for _, start := range []func(*site) *site{(*site).start, (*site).startDetached} {
		tw := newCluster(t, 2, 1)
		owner, other := start(tw.sites[0]), tw.sites[1]
		pinned := onPeer(other)
		pinned.MaxRetries, pinned.Strategy.Soft = 0, false
		cl := owner.define("f", &kind{run: 5 * time.Second}, pinned)
		ids := []model.ObjectID{owner.submit(cl), owner.submit(cl)}
		tw.run(time.Second)
		tw.cut(owner, other, 59*time.Second)
		ids = append(ids, owner.submit(cl))
		tw.run(2 * time.Minute)
		for _, id := range ids {
			if tw.runs[id.Task()] != 1 || owner.values[id].Kind != msg.Inline {
				t.Errorf("task %s ran %d times: %+v", id, tw.runs[id.Task()], owner.values[id])
			}
		}
	}
}
