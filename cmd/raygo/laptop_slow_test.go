//go:build slow

package main

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/sdk/p2p"
)

// No peer ever has the key. The laptop joins by a token in a file, and is revoked in the end.
func TestALaptopRemembersItsCluster(t *testing.T) {
	dir := home(t)
	key, tokenFile := filepath.Join(dir, "key"), filepath.Join(dir, "token")
	succeeds(t, "cluster", "create", key)
	peer, err := p2p.Start(t.Context(), p2p.Config{
		NumCPUs: 1, ObjectStoreMemory: 64 << 20, Listen: []string{"/ip4/127.0.0.1/tcp/0"},
		Join: succeeds(t, "cluster", "token", "--cluster-key", key),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = peer.Stop() })
	token := succeeds(t, "cluster", "token", "--cluster-key", key, "--role", "client", "--address", peer.Address())
	if err := os.WriteFile(tokenFile, []byte("\ufeff  "+token), 0o600); err != nil {
		t.Fatal(err)
	}
	var first sync.WaitGroup
	for range 2 {
		first.Go(func() { succeeds(t, "--join-file", tokenFile, "status") })
	}
	first.Wait()

	bridge, err := p2p.Bridge(t.Context(), peer.Addrs()[0], p2p.Config{})
	if err != nil {
		t.Fatalf("a program with the machine's membership: %v", err)
	}
	t.Setenv("RAYGO_HINTS", "")
	out, err := raygoRun(t, "input", "word").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "9 bytes") || !strings.Contains(string(out), "in the cluster of") {
		t.Errorf("raygo run beside it: %v: %s", err, out)
	}
	if err := bridge.Stop(); err != nil {
		t.Error(err)
	}
	if out := succeeds(t, "list", "jobs"); !strings.Contains(out, "FINISHED") {
		t.Errorf("that job is not in the machine's history: %s", out)
	}
	if code, _, errOut := try(t, "status", "--address", "local"); code != cli.ExitNoPeer {
		t.Errorf("without the cluster: exit code %d: %s", code, errOut)
	}

	succeeds(t, "cluster", "revoke", tokenFile, "--members", "--cluster-key", key)
	if code, _, errOut := try(t, "status"); code != cli.ExitFailed || !strings.Contains(errOut, "revoked") {
		t.Errorf("after the expulsion: exit code %d: %s", code, errOut)
	}
}
