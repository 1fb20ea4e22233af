package sched

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/testmode"
)

func (s *site) askAbout(r *model.Request, group []byte) model.TaskID {
	s.nextC++
	s.seq++
	id := model.NewTaskID(s.job, s.driver, s.seq)
	s.step(&msg.ClassDefined{Class: s.nextC, Job: s.job, Options: model.Options{NumReturns: 1, Request: r}})
	s.step(&msg.Submit{Task: id, Class: s.nextC, Proc: s.driver, Args: group})
	return id
}

func (s *site) reserve(strategy model.GroupStrategy, n int, cpus float64) model.TaskID {
	g := &model.GroupOptions{Strategy: strategy, Bundles: slices.Repeat([]model.Bundle{{CPU: q(cpus)}}, n)}
	return s.askAbout(&model.Request{Op: model.OpCreateGroup, Group: g}, nil)
}

func (s *site) removeGroup(id model.TaskID) {
	s.askAbout(&model.Request{Op: model.OpRemoveGroup}, id[:])
}

func (s *site) groupView(id model.TaskID) GroupView {
	all := s.c.Groups()
	return all[slices.IndexFunc(all, func(v GroupView) bool { return v.ID == id })]
}

func (s *site) defineIn(name string, run time.Duration, id model.TaskID, bundle int) msg.ClassID {
	o := model.DefaultOptions()
	o.Group = &model.Membership{ID: id, Bundle: bundle}
	return s.define(name, &kind{run: run}, o)
}

func (tw *cluster) wantNothingReserved() {
	tw.t.Helper()
	for _, s := range tw.sites {
		if total, free := s.c.Capacity(); !s.dead && !reflect.DeepEqual(total, free) {
			tw.t.Fatalf("%s has %v of %v free", s.id, free, total)
		}
	}
}

func TestAGroupIsReservedRepairedAndRemoved(t *testing.T) {
	tw := newCluster(t, 3, 2)
	s := tw.sites[0].start()
	id := s.reserve(model.GroupStrictSpread, 4, 2)
	ready := s.askAbout(&model.Request{Op: model.OpAwaitGroup}, id[:]).Object(0)
	early := s.submit(s.defineIn("f", time.Millisecond, id, 2))
	tw.run(time.Second)
	tw.wantNothingReserved()
	if d := s.c.Demands(); !s.groupView(id).Infeasible || len(d) != 1 || d[0].Count != 1 || !d[0].Apart {
		t.Fatalf("the group is %+v, and the demands are %+v", s.groupView(id), d)
	}
	tw.add("p3", 2, nil)
	tw.run(time.Second)
	at := s.groupView(id).At
	if s.values[ready].Kind != msg.Inline || s.values[early].Kind != msg.Inline || tw.where[early.Task()].id != at[2] {
		t.Fatalf("bundles at %v; ready is %+v, the task %+v", at, s.values[ready], s.values[early])
	}

	tw.crash(tw.sites[1])
	tw.run(2 * time.Second)
	if v := s.groupView(id); v.State != "RESCHEDULING" {
		t.Fatalf("after a loss it is %+v", v)
	}
	tw.add("p4", 2, nil)
	at[slices.Index(at, "p1")] = "p4"
	long := s.defineIn("long", time.Hour, id, model.AnyBundle)
	var inside []model.ObjectID
	for range 10 {
		inside = append(inside, s.submit(long))
	}
	tw.run(3 * time.Second)
	if v := s.groupView(id); !slices.Equal(v.At, at) || len(tw.where) != 1+8 {
		t.Fatalf("%d tasks have begun; repaired as %+v, want %v", len(tw.where), v, at)
	}

	s.removeGroup(id)
	for _, ref := range append(inside, s.submit(long)) {
		if v := s.values[ref]; v.Code != model.CodeGroupRemoved {
			t.Fatalf("a task of a removed group is %+v", v)
		}
	}
	tw.run(time.Second)
	tw.wantNothingReserved()
}

// Owners that each want most of a busy cluster get it in turn, whatever links break meanwhile.
func TestGroupsCompeteWithEachOtherAndWithSmallTasks(t *testing.T) {
	for seed := range testmode.Seeds(12) {
		random := rand.New(rand.NewPCG(seed, 1))
		tw := newCluster(t, 4, 2)
		busy := tw.sites[3].start()
		small := busy.define("small", &kind{run: 300 * time.Millisecond}, model.DefaultOptions())
		for range 600 {
			busy.submit(small)
		}
		waiting := map[*site]model.TaskID{}
		for _, s := range tw.sites[:3] {
			tw.run(time.Duration(seed%2) * 70 * time.Millisecond)
			waiting[s] = s.start().reserve(model.GroupStrategy(random.IntN(2)), 3, 2)
		}
		tw.run(time.Duration(random.IntN(400)) * time.Millisecond)
		tw.cut(tw.sites[random.IntN(2)], tw.sites[2+random.IntN(2)], 100*time.Millisecond)
		for range 150 {
			tw.run(100 * time.Millisecond)
			for _, s := range tw.sites[:3] {
				id, waits := waiting[s]
				if !waits {
					continue
				}
				v := s.groupView(id)
				if v.State == "PENDING" && slices.Max(v.At) != "" {
					t.Fatalf("seed %d: a part of a group is placed: %+v", seed, v)
				}
				if v.State == "CREATED" {
					delete(waiting, s)
					s.step(&msg.ProcGone{Proc: s.driver})
				}
			}
		}
		if len(waiting) > 0 || busy.c.Counts().Ready == 0 {
			t.Fatalf("seed %d: %d groups wait, and %d tasks", seed, len(waiting), busy.c.Counts().Ready)
		}
		busy.step(&msg.ProcGone{Proc: busy.driver})
		tw.run(3 * time.Second)
		tw.wantNothingReserved()
	}
}

// awaitingTasks has a group wait for the tasks of 40 s that keep a peer busy.
func awaitingTasks(t *testing.T) (*cluster, *site, model.TaskID) {
	tw := newCluster(t, 1, 4)
	busy := tw.sites[0].start()
	long := busy.define("long", &kind{run: 40 * time.Second}, onPeer(busy))
	for range 4 {
		busy.submit(long)
		tw.run(10 * time.Second)
	}
	busy.calls(long, 200)
	owner := tw.add("owner", 0, nil).start()
	return tw, owner, owner.reserve(model.GroupPack, 1, 4)
}

func TestNewcomersThatCannotHoldAGroupDoNotStarveIt(t *testing.T) {
	tw, owner, id := awaitingTasks(t)
	for i := range 30 {
		tw.run(10 * time.Second)
		tw.add(fmt.Sprint("small", i), 1, nil)
	}
	if v := owner.groupView(id); v.State != "CREATED" {
		t.Errorf("after five minutes: %+v", v)
	}
}

func TestAGroupThatWaitsForTasksGoesToANewcomer(t *testing.T) {
	tw, owner, id := awaitingTasks(t)
	reserves := false
	tw.onSend = func(_ string, m msg.Message) {
		if _, ok := m.(*msg.Reserve); ok {
			reserves = true
		}
	}
	for !reserves {
		tw.run(time.Second)
	}
	tw.run(2 * time.Second)
	tw.add("large", 4, nil)
	tw.run(100 * time.Millisecond)
	if v := owner.groupView(id); v.State != "CREATED" || v.At[0] != "large" {
		t.Errorf("just after the newcomer has come: %+v", v)
	}
}

func TestAGroupSurvivesItsOwnerOnlyInADetachedJob(t *testing.T) {
	for _, detached := range []bool{false, true} {
		tw := newCluster(t, 4, 2)
		s := tw.sites[0]
		s.job, s.driver = model.JobID{1}, model.ProcID(uint64(s.tag)<<32|1000)
		s.step(&msg.JobStarted{Job: s.job, Driver: s.driver, Detached: detached})
		tw.run(time.Second)
		id := s.reserve(model.GroupSpread, 4, 1)
		tw.run(time.Second)
		before := s.groupView(id).At
		tw.crash(s)
		tw.run(40 * time.Second)
		if !detached {
			tw.wantNothingReserved()
			continue
		}
		var views []GroupView
		bundles := 0
		for _, other := range tw.sites[1:] {
			views, bundles = append(views, other.c.Groups()...), bundles+len(other.c.Bundles())
		}
		if len(views) != 1 || views[0].State != "CREATED" || bundles != 4 {
			t.Fatalf("the peers hold %d bundles of %+v", bundles, views)
		}
		for i, peer := range before {
			if (views[0].At[i] == peer) == (peer == s.id) {
				t.Errorf("the bundles were at %v, and are at %v", before, views[0].At)
			}
		}
	}
}

// The next owner knows from the log alone whose the group was.
func TestAScriptsGroupEndsWithItsProcessWhenTheOwnerDiesToo(t *testing.T) {
	tw := newCluster(t, 4, 2)
	s := tw.sites[0]
	s.job, s.driver = model.JobID{1}, model.ProcID(uint64(s.tag)<<32|1000)
	s.step(&msg.JobStarted{Job: s.job, Driver: s.driver, Detached: true})
	o := model.DefaultOptions()
	o.Name = "raygo.script"
	script, group := model.NewTaskID(s.job, s.driver, 1), model.NewTaskID(s.job, s.driver+1, 1)
	s.step(&msg.Submit{Task: script, Class: s.define(o.Name, &kind{run: time.Hour}, o), Proc: s.driver})
	s.step(&msg.JobAttached{Job: s.job, Driver: s.driver + 1})
	s.nextC++
	r := &model.Request{Op: model.OpCreateGroup, Group: &model.GroupOptions{Bundles: []model.Bundle{{CPU: q(1)}}}}
	s.step(&msg.ClassDefined{Class: s.nextC, Job: s.job, Options: model.Options{NumReturns: 1, Request: r}})
	s.step(&msg.Submit{Task: group, Class: s.nextC, Proc: s.driver + 1, Parent: script})
	tw.run(2 * time.Second)
	if state := s.groupView(group).State; state != msg.GroupCreated {
		t.Fatalf("the group is %s", state)
	}
	tw.crash(s)
	tw.run(2 * time.Minute)
	var views []GroupView
	for _, other := range tw.sites[1:] {
		views = append(views, other.c.Groups()...)
	}
	if len(views) != 1 || views[0].State != msg.GroupRemoved {
		t.Fatalf("the groups are %+v", views)
	}
}

func TestAJobEntersOnlyTheBundlesOfItsOwnUser(t *testing.T) {
	for _, user := range []string{"ann", "bob"} {
		tw := newCluster(t, 2, 1)
		host, guest := tw.sites[0].start(), tw.sites[1].start()
		host.step(&msg.JobBelongs{Job: host.job, User: "ann"})
		id := host.reserve(model.GroupPack, 1, 1)
		ref := guest.submit(guest.defineIn("f", time.Second, id, 0))
		seen := host.groupView(id)
		guest.step(&msg.GroupSeen{Job: guest.job, Group: id, Bundles: seen.Request.Group.Bundles, At: seen.At})
		tw.run(100 * time.Millisecond) // the job opens at the host
		host.step(&msg.JobBelongs{Job: guest.job, User: user})
		tw.run(time.Minute)
		if ran := guest.values[ref].Kind == msg.Inline; ran != (user == "ann") {
			t.Errorf("a task of %s in a group of ann is %+v", user, guest.values[ref])
		}
	}
}

func TestActorsLeaveTheRicherBundleToWhoNeedsIt(t *testing.T) {
	for _, owner := range []int{0, 1} {
		tw := newCluster(t, 1, 4)
		tw.add("rich", 5, nil, func(c *Config) { c.Resources.Custom = map[string]model.Quantity{"disk": q(1)} })
		s := tw.sites[owner].start()
		rich := model.Bundle{CPU: q(1), Custom: map[string]model.Quantity{"disk": q(1)}}
		bundles := append(slices.Repeat([]model.Bundle{{CPU: q(1)}}, 6), rich)
		id := s.askAbout(&model.Request{Op: model.OpCreateGroup, Group: &model.GroupOptions{
			Strategy: model.GroupSpread, Bundles: bundles,
		}}, nil)
		tw.run(time.Second)
		o := model.Options{CPU: q(1), Actor: &model.ActorOptions{}, Group: &model.Membership{ID: id, Bundle: -1}}
		plain := s.define("plain", &kind{run: time.Hour}, o)
		for _, step := range []struct {
			actors int
			free   []int
		}{{6, []int{6}}, {1, nil}} {
			for range step.actors {
				s.submit(plain)
			}
			tw.run(time.Second)
			var free []int
			for _, b := range slices.Concat(tw.sites[0].c.Bundles(), tw.sites[1].c.Bundles()) {
				if b.Free[model.CPU] > 0 {
					free = append(free, b.Index)
				}
			}
			if !slices.Equal(free, step.free) {
				t.Errorf("with owner %d, the bundles %v are free; want %v", owner, free, step.free)
			}
		}
	}
}

func TestTasksWithoutCPUsShareWorkersInAGroupOrAllGetOne(t *testing.T) {
	const tasks = 40
	for _, run := range []time.Duration{time.Microsecond, time.Hour} {
		tw := newCluster(t, 2, 2)
		s := tw.sites[0].start()
		id := s.reserve(model.GroupStrictSpread, 2, 1)
		tw.run(time.Second)
		for i := range tasks {
			o := model.Options{NumReturns: 1, Group: &model.Membership{ID: id, Bundle: i % 2}}
			s.submit(s.define("f", &kind{run: run}, o))
		}
		tw.run(5 * time.Second)
		workers := len(tw.sites[0].c.Workers()) + len(tw.sites[1].c.Workers())
		if len(tw.where) != tasks || run < time.Second && workers > tasks/4 {
			t.Errorf("%d of %d tasks of %v have begun, on %d workers", len(tw.where), tasks, run, workers)
		}
	}
}
