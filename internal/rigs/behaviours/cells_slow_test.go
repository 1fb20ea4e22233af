//go:build slow

package behaviours

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

func TestAProgramThatATaskStartsJoinsItsJob(t *testing.T) {
	c := peertest.Cluster(t, 2, peertest.Options{Args: []string{"--isolation", "user"}})
	ctx := soon(c.Peer(0).Driver(), t, time.Minute)
	for _, id := range c.IDs() {
		got, err := raygo.Get(ctx, startChild.Options(peertest.On(id)).Remote(ctx))
		if want := raygo.Info(ctx).JobID; err != nil || got != want {
			t.Errorf("its task ran in job %q, want %s: %v", got, want, err)
		}
	}
}

// What programs count on works in the strongest tier, at the driver's peer and at one
// that was sent the program.
func TestTasksLiveInTheirCells(t *testing.T) {
	testmode.OnlyLinux(t, "isolation")
	c := peertest.Cluster(t, 2, peertest.Options{Args: []string{"--isolation", "user"}})
	ctx := soon(c.Peer(0).Driver(), t, time.Minute)
	for i, id := range c.IDs() {
		failed, err := raygo.Get(ctx, live.Options(peertest.On(id)).Remote(ctx))
		if err != nil {
			t.Fatal(err)
		}
		for _, what := range failed {
			t.Errorf("at peer %d a task could not %s", i, what)
		}
	}
}

// A peer gives no tasks to one that isolates them less than it asks for.
func TestPeersThatIsolateLessGetNoTasks(t *testing.T) {
	best := launch.Probe(t.Context())
	if best.Tier == launch.TierProcessGroup {
		t.Skipf("this machine isolates nothing: %v", best.Missing)
	}
	c := peertest.Cluster(t, 2, peertest.Options{CPUs: 2, Each: func(i int) []string {
		if i == 0 {
			return []string{"--isolation", string(best.Tier), "--require-isolation", string(best.Tier)}
		}
		return []string{"--isolation", string(launch.TierProcessGroup)}
	}})
	const warning = "tasks are not isolated from this user"
	eventually(t, "the one that isolates nothing says so", func() bool { return c.Peer(1).Logged(warning) })
	if best.Tier.AtLeast(launch.TierNamespaces) && c.Peer(0).Logged(warning) {
		t.Errorf("a peer of tier %s says that %s", best.Tier, warning)
	}
	ids := c.IDs()
	there := c.Peer(1).Driver()
	at, err := raygo.Get(there, whereAfter.Options(peertest.On(ids[0])).Remote(there, 0))
	if err != nil || at != ids[0] {
		t.Errorf("the one that isolates less runs its own tasks at the other: %s, %v", at, err)
	}
	ctx := soon(c.Peer(0).Driver(), t, time.Minute)
	var refs []raygo.Ref[string]
	for range 8 {
		refs = append(refs, whereAfter.Options(peertest.On(ids[1])).Remote(ctx, 50*time.Millisecond))
	}
	for at := range where(ctx, t, refs) {
		if at != ids[0] {
			t.Error("a task ran at a peer that isolates less than was asked for")
		}
	}
}
