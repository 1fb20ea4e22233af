//go:build slow

package behaviours

import (
	"fmt"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// TestAdmission has more tasks than fit, of one shape each, and sees how many
// run: a desk has them stand there while it looks.
func TestAdmission(t *testing.T) {
	p := peertest.Start(t, node.Config{
		CPUs: 4, GPUs: 2, Memory: 1 << 30, Resources: map[string]float64{"x": 2, "y": 1},
	})
	for _, c := range []struct {
		name string
		opts []raygo.Option
		n    int // submitted
		run  int // at once
		free map[string]float64
	}{
		// behaviour 60
		{"two CPUs", []raygo.Option{raygo.NumCPUs(2)}, 5, 2, map[string]float64{"CPU": 0}},
		// behaviour 61
		{"no CPU", []raygo.Option{raygo.NumCPUs(0)}, 9, 9, map[string]float64{"CPU": 4}},
		// behaviour 62
		{"half a CPU", []raygo.Option{raygo.NumCPUs(0.5)}, 10, 8, map[string]float64{"CPU": 0}},
		// behaviour 62
		{
			"above half", []raygo.Option{raygo.NumCPUs(0.5001), raygo.Resource("x", 0.0001)}, 9, 7,
			map[string]float64{"CPU": 0.4993, "x": 1.9993},
		},
		// behaviour 63
		{
			"the scarcest", []raygo.Option{raygo.NumCPUs(1), raygo.Resource("x", 1), raygo.Resource("y", 1)}, 3, 1,
			map[string]float64{"CPU": 3, "x": 1, "y": 0},
		},
		// behaviour 66
		{"a custom resource", []raygo.Option{raygo.Resource("x", 1)}, 4, 2, map[string]float64{"CPU": 2, "x": 0}},
		// behaviour 72
		{"memory", []raygo.Option{raygo.Memory(1 << 29)}, 4, 2, map[string]float64{"CPU": 2, "memory": 0}},
		{
			"half a GPU",
			[]raygo.Option{raygo.NumCPUs(0), raygo.NumGPUs(0.5)}, 5, 4, map[string]float64{"CPU": 4, "GPU": 0},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name == "memory" {
				peertest.NeedsOwnPeers(t, "other peers would add to the free memory")
			}
			ctx, d := p.DriverFor(t), newDesk(t)
			var refs []raygo.Ref[string]
			for i := range c.n {
				refs = append(refs, visit.Options(c.opts...).Remote(ctx, d.path, fmt.Sprint(i)))
			}
			standing := d.several(t, c.run)
			eventually(t, "the others wait", func() bool {
				return statesOf(ctx, t, p)["PENDING_NODE_ASSIGNMENT"] == c.n-c.run
			})
			if s := statesOf(ctx, t, p); s["RUNNING"] != c.run {
				t.Errorf("of %d tasks %d have to run: %v", c.n, c.run, s)
			}
			d.nobody(t)
			isFree(t, ctx, c.free)
			for i := range c.n { // one goes, one comes
				standing[i].leave(t, "")
				if len(standing) < c.n {
					standing = append(standing, d.next(t))
					isFree(t, ctx, c.free)
				}
			}
			d.nobody(t)
			if _, err := raygo.GetAll(ctx, refs); err != nil {
				t.Error(err)
			}
			allBack(t, ctx)
		})
	}
	t.Run("use is not bounded", func(t *testing.T) { // behaviour 72
		ctx := p.DriverFor(t)
		if n, err := raygo.Get(ctx, fill.Options(raygo.Memory(1<<20)).Remote(ctx, 32<<20)); err != nil || n != 32<<20 {
			t.Errorf("%d, %v", n, err)
		}
	})
	t.Run("GPUs have numbers", func(t *testing.T) { testGPUs(t, p) })
}

// behaviour 62, behaviour 71, behaviour 73
func TestAccountsAreExact(t *testing.T) {
	peertest.NeedsDriver(t, "it needs an idle peer")
	p := peertest.Start(t, node.Config{CPUs: 2, Resources: map[string]float64{"x": 1}})
	ctx := p.Driver()
	before, err := raygo.ClusterResources(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var refs []raygo.Ref[int]
	tasks := 10_000
	if testmode.Reduced() { // the accounts cost the square of it
		tasks = 2_000
	}
	for i := range tasks {
		share := []float64{0.1, 0.3, 0.7, 0.0001, 1.1}[i%5]
		refs = append(refs, square.Options(raygo.NumCPUs(share), raygo.Resource("x", share/2)).Remote(ctx, i))
	}
	fell := false
	for i, ref := range refs {
		if _, err := raygo.Get(ctx, ref); err != nil {
			t.Fatal(err)
		}
		if i%100 != 0 { // an account looks at every object
			continue
		}
		if a := p.Account(); a.Free["CPU"] > a.Total["CPU"] || a.Free["x"] > a.Total["x"] || a.Free["CPU"] < 0 ||
			a.Free["x"] < 0 {
			t.Fatalf("free %v of %v", a.Free, a.Total)
		} else if a.Free["CPU"] < a.Total["CPU"] {
			fell = true
		}
	}
	if !fell {
		t.Errorf("while %d tasks ran every resource was free", tasks)
	}
	allBack(t, ctx)
	after, err := raygo.ClusterResources(ctx)
	if err != nil || fmt.Sprint(after) != fmt.Sprint(before) {
		t.Errorf("in all %v, before %v, %v", after, before, err)
	}
	var st ipc.ClusterStatus
	p.Ask(t, &ipc.Query{Op: ipc.QueryStatus}, &st)
	if n := st.Nodes.Rows[0]; n.Pending != 0 || n.Running != 0 || len(st.Demands) != 0 || p.Account().Tasks != 0 {
		t.Errorf("an idle peer reports %+v, %+v", n, st.Demands)
	}
}
