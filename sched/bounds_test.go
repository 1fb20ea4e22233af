package sched

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/owner"
)

func TestAStalledMailboxGrowsAndThenSaysWhoWaits(t *testing.T) {
	s := newSim(t, 2)
	stuck, add := s.actor(0, model.ActorOptions{}), s.define(methodOpts(0))
	args := bytes.Repeat([]byte{1}, owner.MailboxBytes/4)
	var calls []model.TaskID
	fill := func() int {
		for s.c.Counts().HeldBack == 0 {
			calls = append(calls, s.submit(add, on(stuck), func(e *msg.Submit) { e.Args = args }))
		}
		return len(calls)
	}
	s.expect("calls at first", fill(), 4)
	s.tick(owner.StallWait / 2)
	s.ok(calls[0], "")
	s.tick(owner.StallWait * 3 / 4)
	s.expect("calls while the actor works", fill(), 4)
	s.tick(owner.StallWait)
	s.expect("calls after a stall", fill(), 1+8)
	for range 100 {
		s.tick(owner.StallWait)
		fill()
	}
	s.expect("the job is halted", s.limits(s.driver).Halt, false)
	told := slices.DeleteFunc(find[*msg.Warn](s.all), func(w *msg.Warn) bool {
		return !strings.Contains(w.Text, "cannot grow further")
	})
	s.expect("warnings", len(told), 1)
}

// unequal is the CPUs of a group that is like no other, and of which a peer with 4 holds one.
func unequal(i int) float64 { return 2.5 + float64(i)/10_000 }

func TestAGroupIsPlacedBehindThousandsThatCannotBe(t *testing.T) {
	tw := newCluster(t, 1, 4)
	tw.quick = true
	s := tw.sites[0].start()
	s.reserve(model.GroupPack, 1, 3)
	for i := range 1500 {
		s.reserve(model.GroupPack, 1, unequal(i))
	}
	first, second := s.reserve(model.GroupPack, 1, 1), s.reserve(model.GroupPack, 1, 1)
	if got := s.groupView(first).State; got != msg.GroupCreated {
		t.Fatalf("a new group that fits is %s", got)
	}
	s.removeGroup(first)
	tw.run(time.Second)
	if got := s.groupView(second).State; got != msg.GroupCreated {
		t.Fatalf("a group for which room has fallen free is %s", got)
	}
}

// A peer reviews its waiting requests in every step, so they must not grow with the groups that wait.
func TestAJobAsksAPeerForNoMoreBundlesThanItCanHold(t *testing.T) {
	const cpus = 4
	tw := newCluster(t, 1, 0)
	tw.add("host", cpus, nil)
	s := tw.sites[0].start()
	open := map[msg.Holding]bool{}
	tw.onSend = func(_ string, m msg.Message) {
		switch m := m.(type) {
		case *msg.Reserve:
			open[m.Holding] = true
		case *msg.Reserved:
			delete(open, m.Holding)
		}
	}
	var groups []model.TaskID
	for range 100 {
		groups = append(groups, s.reserve(model.GroupPack, 1, 1))
	}
	tw.run(time.Second)
	for _, id := range groups {
		tw.run(20 * time.Millisecond)
		if state := s.groupView(id).State; state != msg.GroupCreated || len(open) > cpus {
			t.Fatalf("the oldest group is %s, and %d requests wait for %d CPUs", state, len(open), cpus)
		}
		s.removeGroup(id)
	}
}

// BenchmarkWaitingGroups creates groups that have to wait, and removes each once it has had its turn. It
// fails if one of 10,000 takes twice the CPU time of one of 1,000. With -short it may run beside other work, so
// the limit is four times. A quadratic cost approaches ten times.
func BenchmarkWaitingGroups(b *testing.B) {
	for _, kind := range []string{"equal", "unequal", "with-tasks"} {
		b.Run(kind, func(b *testing.B) {
			spent := map[int]time.Duration{}
			for b.Loop() {
				for _, n := range []int{1000, 10_000} {
					for range 10_000 / n {
						spent[n] += passGroupsThrough(b, kind, n)
					}
				}
			}
			for n, d := range spent {
				b.ReportMetric(float64(d.Microseconds())/10_000/float64(b.N), fmt.Sprintf("cpu-µs/group-of-%d", n))
			}
			limit := 2 * spent[1000]
			if testing.Short() {
				limit *= 2
			}
			if spent[10_000] > limit {
				b.Errorf("10,000 groups took %s at once, and %s in tenths", spent[10_000], spent[1000])
			}
		})
	}
}

func passGroupsThrough(b *testing.B, which string, n int) time.Duration {
	tw := newCluster(b, 1, 4)
	tw.quick = true
	s := tw.sites[0].start()
	began, ids := cpuTime(b), make([]model.TaskID, n)
	for i := range ids {
		cpus := 1.0
		if which == "unequal" {
			cpus = unequal(i)
		}
		ids[i] = s.reserve(model.GroupPack, 1, cpus)
		if which == "with-tasks" {
			s.submit(s.defineIn("f", time.Microsecond, ids[i], 0))
		}
	}
	tw.run(time.Second)
	for _, id := range ids {
		tw.run(time.Millisecond)
		if v, _ := s.c.Group(id); v.State != msg.GroupCreated {
			b.Fatalf("the oldest group is %s", v.State)
		}
		s.removeGroup(id)
	}
	return cpuTime(b) - began
}
