//go:build slow

package behaviours

import (
	"strings"
	"syscall"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 231
func TestDriverEnds(t *testing.T) {
	peertest.NeedsOwnPeers(t, "it counts the tasks that one peer both owns and runs")
	p, spilled := spillPeer(t, node.Config{})
	var pids []string
	t.Run("in order", func(t *testing.T) {
		ctx := p.DriverFor(t)
		putBlobs(t, ctx, 40, 512<<10)
		var err error
		if pids, err = family(ctx, t.TempDir(), 2); err != nil {
			t.Fatal(err)
		}
		waits := stayUp.Remote(ctx, t.TempDir())
		eventually(t, "one waits for a CPU", func() bool {
			a := p.Account()
			return a.Free["CPU"] == 0 && a.Tasks == 3
		})
		raygo.Release(waits)
	})
	gone(t, pids)
	empty(t, p)
	for _, how := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		t.Run(how.String(), func(t *testing.T) { // behaviour 153
			d := start(t, "driver", "RAYGO_ADDRESS=unix://"+p.Ready.Socket, "BEHAVIOURS_DIR="+t.TempDir())
			pids := strings.Fields(d.line)
			if len(pids) != 4 || !alive(pids[0]) || !alive(pids[1]) || len(entries(t, spilled)) == 0 {
				t.Fatalf("processes %v, spill files %v", pids, entries(t, spilled))
			}
			if err := d.Process.Signal(how); err != nil {
				t.Fatal(err)
			}
			_ = d.Wait()
			gone(t, pids)
			empty(t, p)
			eventually(t, "the spill files go", func() bool { return len(entries(t, spilled)) == 0 })
		})
	}
}
