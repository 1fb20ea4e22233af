package sched

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// endedMaker is an actor that has made stored results at a peer that is now dead, and had ended before.
type endedMaker struct {
	*cluster
	owner   *site
	actor   model.TaskID
	results []model.ObjectID
}

func newEndedMaker(t *testing.T, options model.ActorOptions) *endedMaker {
	m := &endedMaker{cluster: newCluster(t, 3, 1)}
	a, maker := m.sites[0].start(), m.sites[1]
	m.owner = a

	life := actorOpts(-1, options)
	life.Strategy = model.Strategy{Kind: model.StrategyAffinity, Peer: maker.id, Soft: true}
	argument := a.submit(a.define("argument", &kind{big: 1 << 20}, opts(strategy(life.Strategy))))
	m.actor = a.submit(a.define("new", idleActor, life), argument).Task()
	produce := a.define("produce", &kind{run: time.Millisecond, big: 1 << 20}, methodOpts(-1))
	for range 2 {
		a.seq++
		call := model.NewTaskID(a.job, a.driver, a.seq)
		a.step(&msg.Submit{Task: call, Class: produce, Proc: a.driver, Nested: []model.ObjectID{handleOf(m.actor)}})
		m.results = append(m.results, call.Object(0))
	}
	m.release(argument, m.actor.Object(0), handleOf(m.actor))
	m.run(time.Minute)
	m.expectEnded()
	m.kill(maker)
	m.run(5 * time.Second)
	return m
}

func (m *endedMaker) release(ids ...model.ObjectID) {
	m.owner.step(&msg.Release{Proc: m.owner.driver, Objects: ids})
}

func (m *endedMaker) expectEnded() {
	m.t.Helper()
	if v, _ := m.owner.c.Actor(m.actor); v.State != msg.ActorDead || v.Restarts != 0 {
		m.t.Fatalf("the actor is %s after %d restarts", v.State, v.Restarts)
	}
	for _, s := range m.sites {
		if !s.dead && freeCPU(s.c) != 1 {
			m.t.Fatalf("%s has %v CPUs free", s.id, freeCPU(s.c))
		}
	}
}

// The second result is wanted while the revived actor starts, while it works, while it ends, and afterwards.
func TestAnEndedActorStartsAgainForLostResults(t *testing.T) {
	pauses := []time.Duration{time.Second, 2 * model.ActorShutdown}
	for pause := time.Duration(0); pause < 10*time.Millisecond; pause += 500 * time.Microsecond {
		pauses = append(pauses, pause)
	}
	for _, pause := range pauses {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			m := newEndedMaker(t, model.ActorOptions{Revives: true})
			m.owner.want(m.results[0])
			m.run(pause)
			m.owner.want(m.results[1])
			m.run(4 * model.ActorShutdown)
			m.owner.all(m.results)
			m.expectEnded()
			m.release(m.results...)
			m.run(time.Second)
			if left := m.owner.c.jobs[m.owner.job].records(); left != (job.Records{}) {
				t.Fatalf("records are left: %+v", left)
			}
		})
	}
}

func TestOtherEndedActorsStayDead(t *testing.T) {
	for _, options := range []model.ActorOptions{{}, {Revives: true, Name: "maker"}} {
		m := newEndedMaker(t, options)
		m.owner.want(m.results[0])
		m.run(time.Minute)
		if f := m.owner.values[m.results[0]].Failure; f == nil || !strings.Contains(f.Message, "no handle") {
			t.Errorf("with %+v the lost result fails with %v", options, f)
		}
	}
}
