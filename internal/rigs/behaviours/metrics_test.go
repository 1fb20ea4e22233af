package behaviours

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 227
func TestMetricsOfAJobGoWithIt(t *testing.T) {
	peertest.NeedsOwnPeers(t, "it reads the metrics of the job's owner")
	p := peertest.Start(t, node.Config{HTTP: "127.0.0.1:0"})
	scrape := func() string { return p.Metrics(t) }
	const series = `raygo_job_tasks{job_name="measured",state="finished"}`
	t.Run("job", func(t *testing.T) {
		ctx := p.DriverFor(t, raygo.JobName("measured"))
		if _, err := raygo.Get(ctx, whoami.Remote(ctx)); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(scrape(), series+" 1\n") {
			t.Errorf("no series of the job:\n%s", scrape())
		}
	})
	eventually(t, "the job's series go away", func() bool { return !strings.Contains(scrape(), series) })
	if !strings.Contains(scrape(), "raygo_workers") || !strings.Contains(scrape(), "raygo_resource_free") {
		t.Error("the peer's own series went, too")
	}
}
