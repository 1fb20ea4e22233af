//go:build slow

package behaviours

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
)

var firstProgram = flag.Uint64("first-program", 0, "the first seed of TestRandomProgramsGiveSequentialValues")

func TestRandomProgramsGiveSequentialValues(t *testing.T) {
	testmode.NeedsPeer(t)
	program, command := peertest.Program(t, "sdk/internal/randomprogram"), peertest.Program(t, "cmd/raygo")
	rounds, steps := testmode.Size(1, 10), testmode.Size("-steps=20", "-steps=60")
	seed := *firstProgram
	for _, peers := range []int{1, 3} {
		t.Run(fmt.Sprint(peers, " peers"), func(t *testing.T) {
			cluster := peertest.Cluster(t, peers, peertest.Options{CPUs: 2})
			run := func(name string, args ...string) string {
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
				defer cancel()
				cmd := exec.CommandContext(ctx, name, args...)
				cmd.Dir = t.TempDir()
				cmd.Env = append(os.Environ(), "RAYGO_ADDRESS=unix://"+cluster.Peer(0).Ready.Socket)
				var stderr strings.Builder
				cmd.Stderr = &stderr
				out, err := cmd.Output()
				if err != nil {
					t.Errorf("%s: %v\n%s%s", args, err, out, &stderr)
				}
				return strings.TrimSpace(string(out))
			}
			for range rounds {
				for _, job := range []string{"ordinary", "namespaced", "detached", "submitted"} {
					args := []string{fmt.Sprint("-seed=", seed), steps, "-job=" + job}
					seed++
					var printed string
					if job == "submitted" {
						id := run(command, append([]string{"submit", program}, args...)...)
						printed = run(command, "logs", id, "-f", "--raw")
					} else {
						printed = run(program, args...)
					}
					if !strings.Contains(printed, "all values are right") {
						t.Errorf("%s printed %q", args, printed)
					}
				}
			}
		})
	}
}
