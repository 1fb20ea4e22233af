//go:build slow

package peertest_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// The owner, which has no CPU, and one executor cannot write a program to their disks. The third peer
// gets the program from the driver's own file, and runs what was meant for the second.
func TestPeersThatCannotKeepAProgram(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3, peertest.Options{Each: func(i int) []string {
		if i == 0 {
			return []string{"--num-cpus", "0"}
		}
		return []string{"--http", "127.0.0.1:0"}
	}})
	for _, peer := range []string{"0", "1"} { // unlike a mode, a file in its place also stops root
		dir := filepath.Join(c.Dir(), peer, "programs")
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(dir, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(c.Peer(0).Driver(), time.Minute)
	defer cancel()
	got, err := raygo.Get(ctx, whereAmI.Options(peertest.On(c.IDs()[1]), raygo.MaxRetries(0)).Remote(ctx))
	if err != nil || got != c.IDs()[2] {
		t.Fatalf("it ran on %q, want %s: %v", got, c.IDs()[2], err)
	}

	var status ipc.ClusterStatus
	c.Peer(2).Ask(&ipc.Query{Op: ipc.QueryStatus}, &status)
	for _, row := range status.Nodes.Rows {
		faults := row.Unhealthy
		if row.PeerID == c.IDs()[1] && (len(faults) != 1 || !strings.Contains(faults[0].Reason, "programs")) {
			t.Errorf("the second peer has the faults %v", faults)
		}
	}
	if !strings.Contains(c.Peer(1).Metrics(), "\nraygo_unhealthy 1\n") {
		t.Error("the second peer's metrics do not say that it is unhealthy")
	}
}
