//go:build linux && !portable

package behaviours

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

var canRead = raygo.Func1(canReadFn, raygo.MaxRetries(0))

func canReadFn(_ context.Context, path string) (bool, error) {
	b, _ := os.ReadFile(path)
	return len(b) > 0, nil
}

var shellSays = raygo.Func1(shellSaysFn, raygo.MaxRetries(0))

func shellSaysFn(ctx context.Context, script string) (string, error) {
	out, _ := exec.CommandContext(ctx, "sh", "-c", script).CombinedOutput()
	return string(out), nil
}

// inSharedTiers runs a test in each tier that isolates tasks but leaves them the peer's user.
func inSharedTiers(t *testing.T, test func(*testing.T, launch.Tier)) {
	r := launch.Probe(t.Context())
	for tier, possible := range map[launch.Tier]bool{
		launch.TierNamespaces: r.Namespaces, launch.TierLandlock: r.LandlockABI >= 6,
	} {
		t.Run(string(tier), func(t *testing.T) {
			if !possible {
				t.Skipf("this machine lacks the tier: %v", r.Missing)
			}
			test(t, tier)
		})
	}
}

func testNeighbours(t *testing.T, tier launch.Tier) {
	dir, err := os.MkdirTemp("", "near") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	write := func(name string) string {
		path := filepath.Join(dir, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(secretText), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	open := []string{write("home/notes"), write("tmp/notes")}
	a := aim{Dir: dir + "/data", Key: dir + "/cluster.key", Socket: dir + "/s", Tier: tier}
	text, err := json.Marshal(a)
	if err != nil {
		t.Fatal(err)
	}
	env := []string{aimEnv + "=" + string(text), "HOME=" + dir + "/home", "TMPDIR=" + dir + "/tmp", "XDG_DATA_HOME="}
	start(t, "standing", env...)
	check := func(ctx context.Context, job string, paths []string, want bool) {
		t.Helper()
		for _, path := range paths {
			if !fileExists(path) {
				t.Fatalf("%s is not there", path)
			}
			if got, err := raygo.Get(ctx, canRead.Remote(ctx, path)); err != nil || got != want {
				t.Errorf("%s can read %s: %v, %v", job, path, got, err)
			}
		}
	}
	older, _ := attach(t, a.Socket)
	check(older, "a job", open, true)
	for round := range 2 { // the end of one private peer must not uncover the next
		private := start(t, "peer", env...)
		keys := []string{
			filepath.Join(filepath.Dir(private.line), "keys", "peer.key"),
			write(fmt.Sprint("home/.local/share/raygo/key", round)),
			write(fmt.Sprint("home/.local/share/raygo-client/key", round)),
		}
		check(older, "an older job", keys, false)
		newer, _ := attach(t, a.Socket)
		check(newer, "a newer job", keys, false)
		if err := errors.Join(private.Process.Signal(syscall.SIGTERM), private.Wait()); err != nil {
			t.Fatal(err)
		}
	}
}

func testOwnPaths(t *testing.T, tier launch.Tier) {
	dir, err := os.MkdirTemp("", "own") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	peer := func(name string) (aim, *started) {
		at := filepath.Join(dir, name)
		a := aim{Dir: at + "/data", Key: at + "/cluster.key", Socket: at + "/s", Tier: tier}
		text, err := json.Marshal(a)
		if err := errors.Join(err, os.Mkdir(at, 0o700)); err != nil {
			t.Fatal(err)
		}
		return a, start(t, "standing", aimEnv+"="+string(text), "HOME="+dir+"/home", "XDG_DATA_HOME=")
	}
	ours, _ := peer("ours")
	theirs, neighbour := peer("theirs")
	check := func(when string, want bool, paths ...string) {
		t.Helper()
		ctx, _ := attach(t, ours.Socket)
		for _, path := range paths {
			if got, err := raygo.Get(ctx, canRead.Remote(ctx, path)); err != nil || got != want || !fileExists(path) {
				t.Errorf("%s, a task can read %s: %v, %v", when, path, got, err)
			}
		}
	}
	keys := []string{theirs.Key, theirs.Dir + "/keys/peer.key"}
	check("while the peer runs", false, keys...)
	ctx, _ := attach(t, ours.Socket)
	output, err := raygo.Get(ctx, shellSays.Remote(ctx, "rm "+theirs.Socket))
	if err != nil || !fileExists(theirs.Socket) {
		t.Errorf("a task removed the peer's socket: %q, %v", output, err)
	}
	neighbour.kill9(t)
	peer("third") // a peer that starts drops stale notes
	check("after the peer's end", false, keys...)
	plain := theirs.Dir + "/plain"
	if err := errors.Join(os.RemoveAll(theirs.Dir+"/keys"), os.WriteFile(plain, []byte("x"), 0o600)); err != nil {
		t.Fatal(err)
	}
	check("when the directory is no peer's", true, plain)
	check("when only the cluster's key is left", false, theirs.Key)
}

// A peer cannot know of a key that is copied by hand, or of a peer that starts later under another
// HOME. With --hide a running job gets at neither.
func TestATaskReachesNothingInAHiddenDirectory(t *testing.T) {
	inSharedTiers(t, testHiddenDirectory)
}

func testHiddenDirectory(t *testing.T, tier launch.Tier) {
	dir, err := os.MkdirTemp("", "hide") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	home, open := dir+"/home", dir+"/open"
	if err := errors.Join(os.MkdirAll(home+"/work", 0o700), os.WriteFile(open, []byte("x"), 0o600)); err != nil {
		t.Fatal(err)
	}
	c := peertest.Cluster(t, 1, peertest.Options{Args: []string{"--isolation", string(tier), "--hide", home}})
	later := aim{Dir: home + "/data", Key: home + "/cluster.key", Socket: home + "/s", Tier: tier}
	text, err := json.Marshal(later)
	if err != nil {
		t.Fatal(err)
	}
	var ctx context.Context
	t.Run("the driver's directory is hidden", func(sub *testing.T) {
		sub.Chdir(home + "/work")
		ctx = c.Peer(0).Driver()
		if got, err := raygo.Get(ctx, shellSays.Remote(ctx, "echo here > f; cat f")); err != nil || got != "here\n" {
			sub.Errorf("a task has no directory to work in: %q, %v", got, err)
		}
	})
	start(t, "standing", aimEnv+"="+string(text), "HOME="+home, "XDG_DATA_HOME=")
	if err := os.WriteFile(home+"/copy", []byte(secretText), 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]bool{
		open: true, home + "/copy": false, later.Key: false, later.Dir + "/keys/peer.key": false,
	} {
		if got, err := raygo.Get(ctx, canRead.Remote(ctx, path)); err != nil || got != want || !fileExists(path) {
			t.Errorf("a task can read %s: %v, %v", path, got, err)
		}
	}
}
