package sched

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// startOnLaptop begins a job at a new transient site, and gives it the log that the core asks for.
func startOnLaptop(first *site) *site {
	laptop := first.tw.add("laptop", 0, nil, func(c *Config) { c.Transient = true }).start()
	laptop.step(&msg.StartLog{Job: laptop.job})
	return laptop
}

func (s *site) handOver() {
	if next := s.c.Logs()[0].Successors; len(next) > 0 {
		s.step(&msg.HandOver{Job: s.job, To: next[0]})
	}
}

func (tw *cluster) wantNoJobs(after time.Duration) {
	tw.t.Helper()
	tw.run(after)
	for _, s := range tw.sites {
		if !s.dead && len(s.c.Jobs())+len(s.c.Logs()) > 0 {
			tw.t.Fatalf("%s still has %+v and %+v", s.id, s.c.Jobs(), s.c.Logs())
		}
	}
}

func TestCallsOfAnActorKeepTheirOrderThroughAHandoverAndASilence(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 9))
			c := newCounters(t, startOnLaptop)
			laptop := c.site("laptop")
			calls := []func(){c.caller(laptop, rng)}
			c.around(10*time.Millisecond, rng, calls)
			c.after(10*time.Millisecond, laptop.handOver)
			c.run(time.Second)
			for _, silent := range []*site{laptop, c.ownerOf(laptop.job)} {
				c.around(10*time.Millisecond, rng, calls)
				c.run(10 * time.Millisecond)
				c.isolate(silent, 59*time.Second)
				c.run(time.Minute)
			}
			c.wantLast(count{n: 18})
		})
	}
}

func TestAProgramOutlivesThePeerThatItsJobIsBeingHandedTo(t *testing.T) {
	for i := range 20 {
		tw := newCluster(t, 2, 2)
		laptop := startOnLaptop(tw.sites[0])
		cl := laptop.define("f", &kind{run: time.Second}, opts())
		ids := []model.ObjectID{laptop.submit(cl)}
		tw.run(100 * time.Millisecond)
		next := tw.site(laptop.c.Logs()[0].Successors[0])
		laptop.handOver()
		ids = append(ids, laptop.submit(cl))
		tw.run(time.Duration(i) * tw.lag / 2)
		tw.kill(next)
		tw.run(15 * time.Second)
		laptop.all(ids)
	}
}

func TestAJobEndsWhenItsLaptopIsGivenUp(t *testing.T) {
	tw := newCluster(t, 2, 2)
	laptop := startOnLaptop(tw.sites[0])
	laptop.submit(laptop.define("f", &kind{run: time.Hour}, opts()))
	tw.run(time.Second)
	laptop.handOver()
	tw.run(time.Second)
	tw.powerOff(laptop)
	tw.run(msg.DefaultGrace)
	tw.ownerOf(laptop.job)
	tw.wantNoJobs(15 * time.Second)
}

func TestATasksCallOfAnActorDoesNotTravelToTheLaptop(t *testing.T) {
	for peers := 1; peers <= 3; peers++ {
		tw := newCluster(t, peers, 2)
		laptop, at := startOnLaptop(tw.sites[0]), tw.sites[0]
		laptop.far = 25 * time.Millisecond
		tw.run(time.Second)
		laptop.handOver()
		tw.run(time.Second)
		actor := laptop.submit(laptop.define("new", &kind{do: func(s *site, e *msg.Execute) {
			delete(s.queues, e.Worker)
			s.step(&msg.Yield{Worker: e.Worker, Task: e.Task, Award: e.Award, Outcome: msg.Outcome{Value: inline("")}})
		}}, actorOpts(0, model.ActorOptions{NeedsCPU: true}))).Task()
		tw.run(time.Second)
		at.attach(laptop.job) // A process there is to the core what a task's worker is.
		tw.run(time.Second)
		call := model.NewTaskID(at.job, at.driver, 1)
		at.step(&msg.Submit{
			Task: call, Class: at.define("m", &kind{}, methodOpts(0)), Proc: at.driver,
			Nested: []model.ObjectID{handleOf(actor)},
		})
		tw.run(laptop.far / 2)
		if v := at.values[call.Object(0)]; v.Kind != msg.Inline {
			t.Errorf("with %d peers, the answer before a message could reach the laptop is %+v", peers, v)
		}
	}
}

func TestBundlesGoToALaptopOnlyWhenTheOthersAreFull(t *testing.T) {
	tw := newCluster(t, 1, 2)
	laptop := tw.add("laptop", 4, nil, func(c *Config) { c.Transient = true }).start()
	for _, want := range []string{"p0", "laptop"} {
		id := laptop.reserve(model.GroupPack, 1, 2)
		tw.run(time.Second)
		if at := laptop.groupView(id).At[0]; at != want {
			t.Errorf("a bundle is at %q, want %s", at, want)
		}
	}
}
