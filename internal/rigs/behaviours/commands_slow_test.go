//go:build slow

package behaviours

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// The shell's child holds the task's pipe, so the task has its CPU until that child has ended.
func TestCancelEndsTheCommandsOfItsTaskOnly(t *testing.T) {
	t.Parallel()
	ctx := peertest.Start(t, node.Config{CPUs: 1}).Driver()
	server, err := raygo.Get(ctx, startServer.Remote(ctx))
	if err != nil {
		t.Fatal(err)
	}
	began := filepath.Join(t.TempDir(), "began")
	ref := runShell.Remote(ctx, "sh -c 'trap \"\" INT; touch "+began+"; sleep 600'; true")
	eventually(t, "the command runs", func() bool { return fileExists(began) })
	if _, err := raygo.Cancel(ctx, ref); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, ref); !errors.Is(err, raygo.ErrTaskCancelled) {
		t.Fatalf("got %v", err)
	}
	if runs, err := raygo.Get(ctx, stillRuns.Remote(ctx, server)); err != nil || !runs {
		t.Fatalf("the server of an earlier task runs: %v, %v", runs, err)
	}
}
