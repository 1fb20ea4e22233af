package sched

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
)

// variants are the ways in which each task of a program may come to have a class of its own.
var variants = []struct {
	name string
	set  func(o *model.Options, i int)
}{
	{"name", func(o *model.Options, i int) { o.Name = fmt.Sprint("item-", i) }},
	{"memory", func(o *model.Options, i int) { o.Memory = 1<<20 + int64(i) }},
	{"priority", func(o *model.Options, i int) { o.Priority = i }},
}

// runClasses runs so many tasks of 10 ms, which are all submitted at once, on peers of two CPUs. With
// far, the last one is 30 ms away. vary may be nil: then they have one class.
func runClasses(t testing.TB, tasks, peers int, far bool, vary func(*model.Options, int)) *cluster {
	tw := newCluster(t, peers, 2)
	tw.quick = true
	owner, k := tw.sites[0].start(), &kind{run: 10 * time.Millisecond}
	if far {
		tw.sites[peers-1].far = 15 * time.Millisecond
		owner.step(&msg.PeerStats{Peer: tw.sites[peers-1].id, RTT: 30 * time.Millisecond})
	}
	var cl msg.ClassID
	ids := make([]model.ObjectID, tasks)
	for i := range ids {
		switch {
		case vary != nil:
			cl = owner.define(fmt.Sprint("f", i), k, opts(func(o *model.Options) { vary(o, i) }))
		case i == 0:
			cl = owner.define("f", k, opts())
		}
		ids[i] = owner.submit(cl)
	}
	if n := owner.c.ranking.Len(); n > rank.MaxActive {
		t.Fatalf("%d classes get turns in each step", n)
	}
	for limit := tw.now.Add(time.Duration(tasks) * k.run); len(owner.values) < tasks && tw.now.Before(limit); {
		tw.run(k.run)
	}
	owner.all(ids)
	return tw
}

// Tasks that each have their own class keep the cluster about as busy, with a few messages for each.
func TestManyClasses(t *testing.T) {
	const tasks, peers = 1000, 4
	began := time.Unix(1000, 0)
	alike := runClasses(t, tasks, peers, false, nil).now.Sub(began)
	for _, v := range variants {
		tw := runClasses(t, tasks, peers, false, v.set)
		if took := tw.now.Sub(began); took > alike*12/10 {
			t.Errorf("own %s: %s, against %s for tasks that are alike", v.name, took, alike)
		}
		messages := 0
		for _, n := range tw.sent {
			messages += n
		}
		if messages > 8*peers*tasks {
			t.Errorf("own %s: %d messages for %d tasks: %v", v.name, messages, tasks, tw.sent)
		}
	}
}

// Only some classes of a size get turns, but not at the cost of those that can run elsewhere.
func TestManyClassesThatWaitForOnePeerHoldUpNoOthers(t *testing.T) {
	for full := range 3 {
		tw := newCluster(t, 3, 1)
		owner := tw.sites[0].start()
		at := func(s *site) model.Options {
			return opts(strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: s.id}))
		}
		for i := range 2 * rank.MaxActive {
			owner.submit(owner.define(fmt.Sprint("long", i), &kind{run: time.Hour}, at(tw.sites[full])))
		}
		id := owner.submit(owner.define("short", &kind{run: time.Millisecond}, at(tw.sites[(full+1)%3])))
		tw.run(100 * time.Millisecond)
		owner.all([]model.ObjectID{id})
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkBacklog is the CPU time that a task costs all peers and the test's simulation together,
// while many others wait. It must not grow with their number.
func BenchmarkBacklog(b *testing.B) {
	run := func(name string, peers int, far bool, vary func(*model.Options, int)) {
		for _, tasks := range []int{10_000, 100_000} {
			b.Run(fmt.Sprintf("%s/tasks=%d", name, tasks), func(b *testing.B) {
				runtime.GC()
				before := cpuTime(b)
				for b.Loop() {
					runClasses(b, tasks, peers, far, vary)
				}
				b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N*tasks), "cpu-ns/task")
			})
		}
	}
	run("one class/peers=1", 1, false, nil)
	run("one class/peers=3", 3, false, nil)
	run("one class/peers=3, one far", 3, true, nil)
	for _, v := range variants {
		run("own "+v.name+"/peers=1", 1, false, v.set)
	}
	run("own memory/peers=3", 3, false, variants[1].set)
	run("own memory/peers=3, one far", 3, true, variants[1].set)
}
