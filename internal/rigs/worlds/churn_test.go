//go:build slow

package worlds_test

import (
	"flag"
	"runtime"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/world"
)

var (
	churnPeers    = flag.Int("churn", 200, "peers in TestChurn")
	churnWatchers = flag.Int("churn-watchers", 7, "peers in TestChurn that know all others, besides the owner")
	churnSpan     = flag.Duration("churn-span", 3*time.Minute, "virtual time in which TestChurn replaces peers")
)

// A job loses no result while a hundredth of the peers is replaced each minute.
func TestChurn(t *testing.T) {
	c := world.Churn{Seed: 1, Peers: *churnPeers, Watchers: *churnWatchers, PerMinute: 0.01, Span: *churnSpan}
	begin := time.Now()
	m, err := c.Run()
	if err != nil {
		t.Fatal(err)
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	t.Logf("%d peers, %d replaced; %d tasks ran on %d peers, %d of them newcomers, in %s of virtual time",
		c.Peers, m.Replaced, m.Tasks, m.Used, m.Newcomers, m.Lasted.Round(s))
	t.Logf("%d tasks were interrupted, and %d results rebuilt; %d dials, %d rumours, %d calls for bids",
		m.Interrupted, m.Rebuilt, m.Dials, m.Rumours, m.Messages["Call"])
	t.Logf("%d steps took %s and %d MiB", m.Steps, time.Since(begin).Round(100*ms), memory.Sys/mib)
	if m.Interrupted == 0 || m.Rebuilt == 0 || m.Newcomers == 0 || m.Rumours == 0 && c.Watchers > 0 {
		t.Error("the job was not put to the test")
	}
	if m.Used < c.Peers*9/10 {
		t.Errorf("the job has used %d of %d peers", m.Used, c.Peers)
	}
	// The last task may wait until its argument's holder is given up, and then for two runs.
	if late := m.Lasted - c.Span; late > 3*time.Minute {
		t.Errorf("the job ended %s after its last submission", late)
	}
}
