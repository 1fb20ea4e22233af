//go:build slow

package behaviours

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// What a session can see of costly habits it says, once each; it can be told not
// to, and has nothing to say to others. behaviours 245, 247, 248
// and 253
func TestHints(t *testing.T) {
	p := peertest.Start(t, node.Config{ObjectStoreMemory: 64 << 20})
	for _, c := range []struct {
		name, habits, hints string
		want                []string
	}{
		{
			"bad", "bad", "", []string{
				"behaviours.lossy.weight arrives empty", "make all calls, then Get",
				"10 calls of lengthFn carried the same 262144 bytes", "outside of raygo's calls",
				"get them in batches",
			},
		},
		{"bad but silent", "bad", "off", nil},
		{"good", "good", "", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmd := exec.Command(platform.Self())
			cmd.Env = append(os.Environ(), roleEnv+"=habits", "RAYGO_ADDRESS=unix://"+p.Ready.Socket,
				"BEHAVIOURS_HABITS="+c.habits, raygo.HintsEnv+"="+c.hints)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			lines := slices.DeleteFunc(strings.Split(string(out), "\n"), func(l string) bool {
				return l == "" || strings.HasPrefix(l, "(raygo) this program runs ")
			})
			if len(lines) != len(c.want) {
				t.Fatalf("it said %q, not %q", lines, c.want)
			}
			for i, line := range lines {
				if !strings.HasPrefix(line, "(raygo hint) ") || !strings.Contains(line, c.want[i]) {
					t.Errorf("it said %q, not %q", line, c.want[i])
				}
			}
		})
	}
}
