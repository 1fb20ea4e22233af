package sched

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A peer for which there is no build of the program gets no task, and where only
// such peers are, the command that makes one is named.
func TestPlatforms(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	c := New(Config{Self: "here", Seed: 1})
	step := func(ev msg.Event) (text string) {
		now = now.Add(time.Millisecond)
		for _, e := range c.Step(now, ev) {
			switch e := e.(type) {
			case *msg.Warn:
				text += e.Text
			case *msg.Send:
				t.Errorf("peer %s is told %T", e.To, e.Msg)
			}
		}
		return text
	}
	job := model.JobID{1}
	totals := map[string]model.Quantity{model.CPU: 4 * model.Unit, model.Memory: 1 << 30}
	step(&msg.PeerUp{Peer: "arm", Tag: 7, Totals: totals, Platform: "linux/arm64"})
	step(&msg.JobStarted{Job: job, Driver: 1, Platforms: []string{"linux/amd64", "darwin/arm64"}})
	step(&msg.ClassDefined{Class: 1, Job: job, Function: "f", Options: model.DefaultOptions()})
	task := model.NewTaskID(job, 1, 1)
	warning := step(&msg.Submit{Task: task, Class: 1, Proc: 1})
	if !strings.Contains(warning, "raygo run --platform linux/arm64") {
		t.Errorf("the driver is told %q", warning)
	}
	if v, _ := c.Task(task); !strings.Contains(v.Reason, "--platform linux/arm64") {
		t.Errorf("it waits because %q", v.Reason)
	}
	asked := false
	for _, e := range c.Step(now.Add(time.Second),
		&msg.PeerUp{Peer: "mac", Tag: 8, Totals: totals, Platform: "darwin/arm64"}) {
		if s, ok := e.(*msg.Send); ok {
			asked = asked || s.To == "mac"
		}
	}
	if !asked {
		t.Error("a peer that has a build is not asked")
	}
}

// A driver brings its own Python, so its peer runs the job's tasks. A peer that takes the job over
// may not have that Python.
func TestASuccessorRunsOnlyWhatItCan(t *testing.T) {
	tw := newCluster(t, 0, 0)
	for _, id := range []string{"a", "b", "c"} {
		tw.add(id, 1, nil, func(c *Config) { c.Platform = "linux/amd64" })
	}
	a := tw.sites[0]
	a.nextP++
	a.job, a.driver = model.JobID{1}, model.ProcID(uint64(a.tag)<<32|uint64(a.nextP))
	a.step(&msg.JobStarted{Job: a.job, Driver: a.driver, Detached: true, Platforms: []string{"python3.12"}})
	task := a.submit(a.define("long", &kind{run: time.Minute}, opts())).Task()
	tw.run(time.Second)
	tw.crash(a)
	tw.run(10 * time.Second)
	waits := tw.ownerOf(a.job).c.Demands()
	if tw.where[task] != a || len(waits) != 1 || !strings.Contains(waits[0].Infeasible, "needs Python 3.12") {
		t.Fatalf("tasks run by each peer: %v; waiting: %+v", tw.counts(), waits)
	}
	able := tw.add("d", 1, nil, func(c *Config) { c.Platform = "linux/amd64+python3.12" })
	tw.run(10 * time.Second)
	if tw.where[task] != able {
		t.Fatalf("tasks run by each peer: %v", tw.counts())
	}
}
