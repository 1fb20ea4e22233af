//go:build slow

package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/p2p"
)

func TestCommandsThroughABridge(t *testing.T) {
	f := peersElsewhere(t, 2)
	first, second := f.Peers()[0], f.Peers()[1]
	t.Setenv("RAYGO_ADDRESS", first.Addrs[0])

	code, out, errOut := try(t, "list", "nodes", "--format", "json")
	var nodes ipc.Rows[struct {
		PeerID string   `json:"peer_id"`
		Reach  string   `json:"reachability"`
		Addrs  []string `json:"addrs"`
	}]
	if err := json.Unmarshal([]byte(out), &nodes); code != cli.ExitDone || err != nil {
		t.Fatalf("exit code %d, %v: %s", code, err, errOut)
	}
	if nodes.Total != 2 || !strings.Contains(out, `"asked": 2`) || !strings.Contains(out, `"answered": 2`) {
		t.Errorf("the bridge is counted among the peers:\n%s", out)
	}
	for _, r := range nodes.Rows {
		if r.Reach != "local" || len(r.Addrs) == 0 {
			t.Errorf("peer %s is %q at %v", r.PeerID, r.Reach, r.Addrs)
		}
	}
	c := raygoRun(t, "input", "word")
	if b, err := c.Output(); err != nil || string(b) != "9 bytes\n" {
		t.Errorf("raygo run: %v: %s", err, b)
	}
	code, out, errOut = try(t, "status", "--address", second.Addrs[0])
	if code != cli.ExitDone || !strings.Contains(out, "2 alive (2 of 2 peers answered)") ||
		!strings.Contains(out, "/ip4/127.0.0.1/tcp/") {
		t.Errorf("exit code %d: %s%s", code, out, errOut)
	}
	r := demoJSON(t, goSource(t, 3))
	if len(r.Peers) != 3 || r.Totals.Files != 3 {
		t.Errorf("the demo on peers elsewhere: %+v", r)
	}
	for _, p := range r.Peers {
		if p.Driver != p.Bridge || p.Bridge && p.Tasks > 0 {
			t.Errorf("driver, bridge and tasks: %+v", p)
		}
	}
}

// In a cluster of three all three could run a task that waits: the owner counts,
// unless it could not run it.
func TestExplainCountsTheOwnerAmongThePeers(t *testing.T) {
	testmode.OnlyLong(t)
	f := peersElsewhere(t, 2)
	p, err := p2p.Start(t.Context(), p2p.Config{NumCPUs: 1, ObjectStoreMemory: 64 << 20, Bootstrap: f.Peers()[0].Addrs})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Stop(); err != nil {
			t.Errorf("stop the peer: %v", err)
		}
	})
	t.Setenv("RAYGO_ADDRESS", p.Address())
	s := attachTo(t, p)
	s.until("all peers", func() bool {
		return strings.Contains(s.command("status"), "3 alive (3 of 3 peers answered)")
	})
	var refs []raygo.Ref[int]
	for range 5 {
		refs = append(refs, holdTask.Remote(s.ctx, s.gate))
	}
	s.untilStates("raygo.hold", map[string]int{"RUNNING": 3, "PENDING_NODE_ASSIGNMENT": 2})
	s.untilExplained(refs, "3 peers could run it (this one and 2 more)")
	away := holdTask.Options(raygo.Resource("elsewhere", 1))
	if _, err := f.Add(t.Context(), "elsewhere"); err != nil {
		t.Fatal(err)
	}
	refs = refs[:0]
	for range 2 {
		refs = append(refs, away.Remote(s.ctx, s.gate))
	}
	s.untilStates("raygo.hold", map[string]int{"RUNNING": 4, "PENDING_NODE_ASSIGNMENT": 3})
	s.untilExplained(refs, "1 peer could run it (not counting this peer)")
	s.open()
}

// Peers of a cluster with a key may listen on loopback as this user's own do;
// with which membership a bridge comes is told by whom it has met with it.
func TestAnInviteIsNeededOnceOnLoopbackToo(t *testing.T) {
	dir := home(t)
	key := filepath.Join(dir, "cluster.key")
	if code, _, errOut := try(t, "cluster", "create", key); code != cli.ExitDone {
		t.Fatalf("exit code %d: %s", code, errOut)
	}
	peer := func(cfg p2p.Config) string {
		cfg.NumCPUs, cfg.ObjectStoreMemory, cfg.Listen = 1, 64<<20, []string{"/ip4/127.0.0.1/tcp/0"}
		p, err := p2p.Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := p.Stop(); err != nil {
				t.Errorf("stop a peer: %v", err)
			}
		})
		t.Setenv("RAYGO_ADDRESS", p.Address())
		return p.Addrs()[0]
	}
	ours := peer(p2p.Config{})
	theirs := peer(p2p.Config{ClusterKeyFile: key})
	code, invite, errOut := try(t, "cluster", "invite", "--role", "client", "--format", "json")
	var i ipc.Invite
	if err := json.Unmarshal([]byte(invite), &i); code != cli.ExitDone || err != nil {
		t.Fatalf("exit code %d, %v: %s", code, err, errOut)
	}
	for _, args := range [][]string{
		{"--address", theirs, "--join", i.Text}, {"--address", theirs}, {"--address", ours},
	} {
		if code, out, errOut := try(t, append(args, "status")...); code != cli.ExitDone ||
			!strings.Contains(out, "1 of 1 peers answered") {
			t.Errorf("%q: exit code %d: %s%s", args, code, out, errOut)
		}
	}
}
