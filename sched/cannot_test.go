package sched

import (
	"strings"
	"testing"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// behaviours 67, 228: what is missing is told of the cluster, not of the peer
// that the driver happens to be attached to
func TestWhatNoPeerHas(t *testing.T) {
	cpu := func(n float64) raygo.Quantity { return raygo.Quantity(n * float64(raygo.Unit)) }
	for _, tc := range []struct {
		name string
		set  func(*raygo.Options)
		want string
	}{
		{
			"too many CPUs",
			func(o *raygo.Options) { o.CPU = cpu(8) }, "needs 8 CPUs, and no peer has more than 4",
		},
		{
			"too much memory",
			func(o *raygo.Options) { o.Memory = 1 << 31 }, "needs 2 GiB of memory, and no peer has more than 1 GiB",
		},
		{
			"a resource of nobody", func(o *raygo.Options) { o.Custom = map[string]raygo.Quantity{"y": cpu(1)} },
			`needs 1 of resource "y", and no peer has any`,
		},
		{
			"each has one of them", func(o *raygo.Options) {
				o.CPU, o.Custom = cpu(4), map[string]raygo.Quantity{"x": cpu(1)}
			}, "resources that no single peer has together",
		},
		{"among those with the label", func(o *raygo.Options) {
			o.CPU, o.Strategy = cpu(4), raygo.Strategy{Kind: raygo.StrategyLabels, Selector: "zone=a"}
		}, "needs 4 CPUs, and no peer has more than 1"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			now := time.Unix(1, 0)
			c := New(Config{Self: "here", Seed: 1, Resources: msg.Resources{CPU: cpu(2), Memory: 1 << 29}})
			var warnings []string
			step := func(ev msg.Event) {
				now = now.Add(time.Millisecond)
				for _, e := range c.Step(now, ev) {
					if w, ok := e.(*msg.Warn); ok {
						warnings = append(warnings, w.Text)
					}
				}
			}
			step(&msg.PeerUp{
				Peer: "big", Tag: 7, Totals: map[string]raygo.Quantity{raygo.CPU: cpu(4), raygo.Memory: 1 << 30},
			})
			step(&msg.PeerUp{
				Peer: "odd", Tag: 8, Totals: map[string]raygo.Quantity{
					raygo.CPU: cpu(1), raygo.Memory: 1 << 20, "x": cpu(1),
				}, Labels: map[string]string{"zone": "a"},
			})
			job := raygo.JobID{1}
			step(&msg.JobStarted{Job: job, Driver: 1})
			o := raygo.DefaultOptions()
			tc.set(&o)
			step(&msg.ClassDefined{Class: 1, Job: job, Function: "f", Options: o})
			task := raygo.NewTaskID(job, 1, 1)
			step(&msg.Submit{Task: task, Class: 1, Proc: 1})
			if len(warnings) != 1 || !strings.Contains(warnings[0], tc.want) {
				t.Errorf("the driver is told %q, want %q", warnings, tc.want)
			}
			if v, _ := c.Task(task); !strings.Contains(v.Reason, tc.want) {
				t.Errorf("it waits because %q, want %q", v.Reason, tc.want)
			}
		})
	}
}

// Where no other peer can ever come, a call that cannot run here fails at once.
func TestNobodyWillCome(t *testing.T) {
	s := newSim(t, 1, func(c *Config) { c.Alone = true })
	gold := func(o *raygo.Options) { o.Custom = map[string]raygo.Quantity{"gold": raygo.Unit} }
	a := s.submit(s.define(opts(gold)))
	if v := s.failed(a.Object(0), raygo.CodeUnschedulable); !strings.Contains(v.Failure.Message, "gold") {
		t.Errorf("the reason is %q", v.Failure.Message)
	}
	s.expect("nobody was told to wait", len(s.warns), 0)
	s.ok(s.submit(s.define(opts())), "v")
	s.free()
}
