package owner

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// behaviour 113: backoff doubles, has jitter over its upper half, and a limit
func TestBackoff(t *testing.T) {
	g := &Owners{step: &msg.Step{Rand: rand.New(rand.NewPCG(3, 0))}}
	seen := map[time.Duration]bool{}
	for n := uint32(1); n < 90; n++ {
		want := min(time.Second<<min(n-1, 30), 30*time.Second)
		d := g.backoff(time.Second, 30*time.Second, n)
		if d < want/2 || d > want {
			t.Fatalf("delay %d is %s, want %s to %s", n, d, want/2, want)
		}
		seen[d] = true
	}
	if len(seen) < 50 {
		t.Fatal("no jitter")
	}
	if g.backoff(0, time.Second, 3) != 0 || g.backoff(time.Minute, time.Second, 1) < 30*time.Second {
		t.Fatal("no base: at once; a base above the limit is itself the limit")
	}
}
