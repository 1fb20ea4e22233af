//go:build slow

package peertest_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var writeFile = raygo.Func1(writeFileFn, raygo.MaxRetries(0))

func writeFileFn(_ context.Context, path string) (uid int, err error) {
	return os.Getuid(), os.WriteFile(path, nil, 0o600)
}

// At a peer that runs as root, the jobs of its user run as root. Other members' jobs get a user of
// their own, and an error that says so.
func TestWhoseJobsRunAsThePeersUser(t *testing.T) {
	t.Parallel()
	if r := launch.Probe(t.Context()); r.Tier != launch.TierUser {
		t.Skipf("no job gets a user of its own here: %v", r.Missing)
	}
	_, peers := keyed(t)
	holder := peers[0]
	anns, annsLaptop := invited(t, holder, "peer", "ann"), invited(t, holder, "client", "ann")
	fleet := invited(t, holder, "peer", "cluster")
	var inv ipc.Invite
	holder.Ask(t, &ipc.Query{Op: ipc.QueryInvite, ID: "peer", Filters: []string{"user=cluster"}}, &inv)
	strict := peertest.Start(t, node.Config{
		CPUs: 1, Join: inv.Text, LoopbackDir: t.TempDir(), Listen: []string{"/ip4/127.0.0.1/tcp/0"}, Isolation: "user",
	})
	waitFor(t, "they meet", func() bool { return answered(t, holder) >= 5 && answered(t, annsLaptop) >= 5 })
	for name, c := range map[string]struct {
		from, at *peertest.Peer
		own      bool
	}{
		"a holder of the key":          {holder, fleet, true},
		"a holder, at another user's":  {holder, anns, false},
		"the same user":                {annsLaptop, anns, true},
		"another member":               {annsLaptop, holder, false},
		"a holder, at a stricter peer": {holder, strict, false},
	} {
		ctx := c.from.Driver()
		uid, err := raygo.Get(ctx, writeFile.Options(on(c.at.Ready.ID)).Remote(ctx, filepath.Join(t.TempDir(), "out")))
		switch {
		case c.own && (err != nil || uid != os.Getuid()):
			t.Errorf("the job of %s runs as user %d: %v", name, uid, err)
		case !c.own && (err == nil || !strings.Contains(err.Error(), "--isolation namespaces")):
			t.Errorf("the job of %s runs as user %d, or its error names no remedy: %v", name, uid, err)
		}
	}
}
