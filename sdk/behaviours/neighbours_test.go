package behaviours

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/raygo/raygo/node/launch"
	raygo "github.com/raygo/raygo/sdk"
)

var canRead = raygo.Func1(canReadFn, raygo.MaxRetries(0))

func canReadFn(_ context.Context, path string) (bool, error) {
	b, _ := os.ReadFile(path)
	return len(b) > 0, nil
}

// A task gets no key of the user's other peers and commands, whether it is older or newer than the
// task's job.
func TestATaskReachesNoKeyOfItsNeighbours(t *testing.T) {
	r := launch.Probe(t.Context())
	for tier, possible := range map[launch.Tier]bool{
		launch.TierNamespaces: r.Namespaces, launch.TierLandlock: r.LandlockABI >= 6,
	} {
		t.Run(string(tier), func(t *testing.T) {
			if !possible {
				t.Skipf("this machine lacks the tier: %v", r.Missing)
			}
			testNeighbours(t, tier)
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
