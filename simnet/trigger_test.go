package simnet_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

func TestAKillMeetsAFunctionThatTakesNoTime(t *testing.T) {
	simnet.Run(t, simnet.Config{}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		c.KillWhenStarts("slowFn")
		on := func(i int) raygo.Ref[string] {
			return slow.Options(raygo.Strategy(raygo.NodeAffinity(c.ID(i), true))).Remote(ctx, 0, 0)
		}
		if peer, err := raygo.Get(ctx, on(0)); peer != c.ID(0) || err != nil {
			t.Errorf("the driver's peer is spared, but the call gave %q, %v", peer, err)
		}
		if peer, err := raygo.Get(ctx, on(1)); peer == c.ID(1) || err != nil {
			t.Errorf("the call was to run again elsewhere, and gave %q, %v", peer, err)
		}
	})
}

func TestAKillThatNeverHappensFailsTheTest(t *testing.T) {
	const inChild = "SIMNET_TEST_MISSES_ITS_KILL"
	if os.Getenv(inChild) != "" {
		simnet.Run(t, simnet.Config{}, func(c *simnet.Cluster) { c.KillWhenStarts("largeFn") })
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), inChild+"=1")
	if out, err := child.CombinedOutput(); err == nil || !strings.Contains(string(out), "largeFn never started") {
		t.Errorf("the test ended with %v:\n%s", err, out)
	}
}
