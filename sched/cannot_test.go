package sched

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// behaviours 67, 228: what is missing is told of the cluster, not of the peer
// that the driver happens to be attached to
func TestWhatNoPeerHas(t *testing.T) {
	cpu := func(n float64) model.Quantity { return model.Quantity(n * float64(model.Unit)) }
	for _, tc := range []struct {
		name string
		set  func(*model.Options)
		want string
	}{
		{
			"too many CPUs",
			func(o *model.Options) { o.CPU = cpu(8) }, "needs 8 CPUs, and no peer has more than 4",
		},
		{
			"too much memory",
			func(o *model.Options) { o.Memory = 1 << 31 }, "needs 2 GiB of memory, and no peer has more than 1 GiB",
		},
		{
			"a resource of nobody", func(o *model.Options) { o.Custom = map[string]model.Quantity{"y": cpu(1)} },
			`needs 1 of resource "y", and no peer has any`,
		},
		{
			"each has one of them", func(o *model.Options) {
				o.CPU, o.Custom = cpu(4), map[string]model.Quantity{"x": cpu(1)}
			}, "resources that no single peer has together",
		},
		{"among those with the label", func(o *model.Options) {
			o.CPU, o.Strategy = cpu(4), model.Strategy{Kind: model.StrategyLabels, Selector: "zone=a"}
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
				Peer: "big", Tag: 7, Totals: map[string]model.Quantity{model.CPU: cpu(4), model.Memory: 1 << 30},
			})
			step(&msg.PeerUp{
				Peer: "odd", Tag: 8, Totals: map[string]model.Quantity{
					model.CPU: cpu(1), model.Memory: 1 << 20, "x": cpu(1),
				}, Labels: map[string]string{"zone": "a"},
			})
			job := model.JobID{1}
			step(&msg.JobStarted{Job: job, Driver: 1})
			o := model.DefaultOptions()
			tc.set(&o)
			step(&msg.ClassDefined{Class: 1, Job: job, Function: "f", Options: o})
			task := model.NewTaskID(job, 1, 1)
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
	gold := func(o *model.Options) { o.Custom = map[string]model.Quantity{"gold": model.Unit} }
	a := s.submit(s.define(opts(gold)))
	if v := s.failed(a.Object(0), model.CodeUnschedulable); !strings.Contains(v.Failure.Message, "gold") {
		t.Errorf("the reason is %q", v.Failure.Message)
	}
	s.expect("nobody was told to wait", len(s.warns), 0)
	s.ok(s.submit(s.define(opts())), "v")
	s.free()
}
