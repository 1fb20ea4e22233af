//go:build slow

package behaviours

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// Tasks have the arguments and the environment of their driver: here, on another
// machine but for what describes that one, and after the job has changed hands. No
// other job and no list has them.
func TestTasksHaveWhatTheirDriverWasStartedWith(t *testing.T) {
	c := peertest.Cluster(t, 3, peertest.Options{CPUs: 1})
	ids := c.IDs()
	peers := invocation{Env: os.Environ()}
	for name, v := range map[string]string{
		"INVOCATION_FRUIT": "pear", "INVOCATION_TOKEN": "hushhush", "CLOUD_KEY": "hushhush", "CLOUD_ID": "hushhush",
		"HOME": "/nowhere", "SSH_AUTH_SOCK": "/nowhere", raygo.PrivateEnv: "INVOCATION_TOKEN",
		"RAYGO_CLUSTER_KEY": "hushhush",
	} {
		t.Setenv(name, v)
	}
	ctx, s := c.Peer(0).Session(t, raygo.Detached(), raygo.KeepPrivate("CLOUD_*"))
	check := func(ctx context.Context, where int, home, agent string) {
		t.Helper()
		v, err := raygo.Get(ctx, invoked.Options(peertest.On(ids[where])).Remote(ctx))
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(v.Args, os.Args) {
			t.Errorf("at peer %d a task has the arguments %q, its driver %q", where, v.Args, os.Args)
		}
		for name, want := range map[string]string{
			"INVOCATION_FRUIT": "pear", "HOME": home, "SSH_AUTH_SOCK": agent, "PATH": peers.get("PATH"),
		} {
			if got := v.get(name); got != want {
				t.Errorf("at peer %d $%s is %q, want %q", where, name, got, want)
			}
		}
		if text := strings.Join(v.Env, "\n"); strings.Contains(text, "hushhush") {
			t.Errorf("at peer %d a task has what is private:\n%s", where, text)
		}
	}
	check(ctx, 0, "/nowhere", "/nowhere")
	check(ctx, 1, peers.get("HOME"), "")

	t.Setenv("INVOCATION_FRUIT", "plum")
	other := c.Peer(0).Driver()
	if v, err := raygo.Get(other, invoked.Remote(other)); err != nil || v.get("INVOCATION_FRUIT") != "plum" {
		t.Errorf("another job has %q: %v", v.get("INVOCATION_FRUIT"), err)
	}
	for _, op := range []string{ipc.QueryJobs, ipc.QueryWorkers, ipc.QueryTasks, ipc.QueryNodes} {
		var rows ipc.Rows[map[int]any]
		c.Peer(0).Ask(&ipc.Query{Op: op, Detail: true}, &rows)
		if strings.Contains(string(ipc.Marshal(rows)), "pear") {
			t.Errorf("%s tells the environment of a job: %v", op, rows.Rows)
		}
	}

	eventually(t, "a follower has the whole job", func() bool {
		var jobs ipc.Rows[ipc.JobRow]
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryJobs, Detail: true}, &jobs)
		return slices.ContainsFunc(jobs.Rows, func(r ipc.JobRow) bool {
			return r.JobID == s.JobID() && len(r.Followers) == 2
		})
	})
	c.Peer(0).Kill()
	heir, _ := c.Peer(2).Session(t, raygo.Attach(s.JobID()))
	check(soon(heir, t, time.Minute), 2, peers.get("HOME"), "")
}
