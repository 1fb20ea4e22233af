//go:build slow

package behaviours

import (
	"bytes"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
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
	peertest.NeedsOwnPeers(t, "its program connects to the peer by itself")
	p := peertest.Start(t, node.Config{ObjectStoreMemory: 64 << 20})
	for _, c := range []struct {
		name, habits, hints string
		want                []string
	}{
		{
			"bad", "bad", "", []string{
				"make all calls, then Get",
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

// behaviour 240
func TestDivideAndConquer(t *testing.T) {
	p := peertest.Start(t, node.Config{})
	ctx := p.Driver()
	rng := rand.New(rand.NewPCG(1, 2))
	x := make([]int64, 64*sortCutoff)
	for i := range x {
		x[i] = rng.Int64()
	}
	got, err := raygo.Get(ctx, sortInts.Remote(ctx, x))
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(x)
	if !slices.Equal(got, x) {
		t.Fatal("it is not sorted")
	}
	eventually(t, "every CPU is free", func() bool { return p.Account().Free["CPU"] == 2 })
}

// behaviour 244
func TestLargeResultsOneByOne(t *testing.T) {
	p, _ := spillPeer(t, node.Config{})
	ctx := p.Driver()
	const n, size = 40, 2 << 20
	i := 0
	for b, err := range wideItems.Options(raygo.Backpressure(2, 2*size)).Remote(ctx, n, size).Values(ctx) {
		switch {
		case err != nil:
			t.Fatal(err)
		case i < n && !bytes.Equal(b, blobOf(i, size)):
			t.Fatalf("item %d is another", i)
		case i == n:
			if most, err := strconv.Atoi(string(b)); err != nil || most > 4*size {
				t.Fatalf("the producer had %s bytes more in use, one item has %d", b, size)
			}
		}
		i++
	}
	if u := p.Account().Store; i != n+1 || u.Used > u.Limit {
		t.Fatalf("%d items, %+v", i, u)
	}
}
