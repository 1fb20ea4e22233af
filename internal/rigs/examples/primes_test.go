//go:build slow

package examples

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
)

func TestTheTutorialShowsThisProgram(t *testing.T) {
	wantProgram(t, "docs/learn/go-tutorial.md", "primes")
}

func TestPrimes(t *testing.T) {
	binary := build(t, "primes")
	t.Setenv("PATH", filepath.Dir(peertest.Command(t))+":"+os.Getenv("PATH")) // It embeds no peer.
	out, _ := execute(t, binary, "100_000_000")
	wantLines(t, out, "5761455 primes below 100000000")
}
