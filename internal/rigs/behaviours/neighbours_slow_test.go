//go:build slow && linux && !portable

package behaviours

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/process/launch"
	raygo "github.com/raygo/raygo/sdk"
)

// Paths are hidden anew for each job. So one job must not be able to lead the next one's astray.
func TestAJobCannotUncoverAKeyForTheNext(t *testing.T) {
	if r := launch.Probe(t.Context()); !r.Namespaces {
		t.Skipf("this machine lacks the tier: %v", r.Missing)
	}
	for name, trick := range map[string]string{
		"rename": "mv real moved",
		"unlink": "rm link",
		"close":  "chmod 0 real",
		// A directory can be renamed by whoever has left all mounts on it behind.
		"pivot": `unshare -Urm sh -c 'mkdir new; mount -t tmpfs new new; mkdir new/old
			for d in bin sbin lib lib64 usr proc; do mkdir new/$d; mount --rbind /$d new/$d; done
			PATH=$PATH:/sbin pivot_root new new/old && umount -lnc /old && mv real moved'`,
	} {
		t.Run(name, func(t *testing.T) {
			dir, err := os.MkdirTemp("", "next") // t.TempDir may be too long for a socket
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = errors.Join(os.Chmod(dir+"/real", 0o700), os.RemoveAll(dir)) })
			a := aim{Dir: dir + "/data", Key: dir + "/link/key", Socket: dir + "/s", Tier: launch.TierNamespaces}
			text, err := json.Marshal(a)
			if err := errors.Join(err, os.Mkdir(dir+"/real", 0o700), os.Symlink("real", dir+"/link")); err != nil {
				t.Fatal(err)
			}
			// It keeps its notes to itself, or the closed directory would stop the jobs of other tests.
			start(t, "standing", aimEnv+"="+string(text), "XDG_DATA_HOME="+t.TempDir())
			key, err := os.ReadFile(a.Key)
			if err != nil {
				t.Fatal(err)
			}
			job := func(script string) (string, error) {
				ctx, _ := attach(t, a.Socket)
				return raygo.Get(ctx, shellSays.Remote(ctx, "cd "+dir+" || exit; "+script))
			}
			tried, err := job(trick)
			if err != nil {
				t.Fatal(err)
			}
			got, err := job("chmod 700 real; cat real/key moved/key")
			if err != nil && (name != "close" || !strings.Contains(err.Error(), "chmod")) {
				t.Fatal(err)
			}
			if strings.Contains(got, string(key)) {
				t.Errorf("the next job read the key; the first said %q", tried)
			}
		})
	}
}

// A task gets no key of the user's other peers and commands, whether it is older or newer than the
// task's job.
func TestATaskReachesNoKeyOfItsNeighbours(t *testing.T) {
	inSharedTiers(t, testNeighbours)
}

// A task gets nothing of a peer that keeps its files at paths of its own choice, even after that
// peer has stopped. A directory that no longer holds a peer is open again.
func TestATaskReachesNothingOfAPeerWithItsOwnPaths(t *testing.T) {
	inSharedTiers(t, testOwnPaths)
}
