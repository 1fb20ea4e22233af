//go:build slow

package main

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/sdk/p2p"
)

// Who may only read has the page of a cluster elsewhere, too, and changes nothing there. It goes
// on when the peer that it was reached at has been away.
func TestTheDashboardOfAReader(t *testing.T) {
	dir := home(t)
	key := filepath.Join(dir, "cluster.key")
	if code, _, errOut := try(t, "cluster", "create", key); code != cli.ExitDone {
		t.Fatalf("exit code %d: %s", code, errOut)
	}
	cfg := p2p.Config{
		NumCPUs: 1, ObjectStoreMemory: 64 << 20, Listen: []string{"/ip4/127.0.0.1/tcp/0"}, ClusterKeyFile: key,
		DataDir: filepath.Join(dir, "peer"), Socket: filepath.Join(dir, "p.sock"),
	}
	p, err := p2p.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	}()
	code, text, errOut := try(t, "--address", p.Address(), "cluster", "invite", "--role", "read", "--format", "json")
	var invite ipc.Invite
	if err := json.Unmarshal([]byte(text), &invite); code != cli.ExitDone || err != nil {
		t.Fatalf("exit code %d, %v: %s", code, err, errOut)
	}
	url := openPage(t, "--address", p.Addrs()[0], "--join", invite.Text)
	seen := func() bool {
		code, body := fetch(t, http.MethodGet, url+"api/status")
		return code == http.StatusOK && strings.Contains(body, `"peer_id":"`+p.ID())
	}
	if !seen() {
		t.Error("it does not see the peer")
	}
	if _, body := fetch(t, http.MethodGet, url+"api/self"); !strings.Contains(body, `"can_cancel":false`) {
		t.Errorf("it offers to cancel: %s", body)
	}
	if code, body := fetch(t, http.MethodPost, url+"api/cancel/00"); code != http.StatusBadRequest ||
		!strings.Contains(body, "role read") {
		t.Errorf("it cancels: %d: %s", code, body)
	}
	cfg.Listen = p.Addrs()
	for i, a := range cfg.Listen {
		cfg.Listen[i], _, _ = strings.Cut(a, "/p2p/")
	}
	if err := p.Stop(); err != nil {
		t.Fatal(err)
	}
	if seen() {
		t.Error("it sees a peer that is gone")
	}
	if p, err = p2p.Start(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(time.Minute); !seen(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the peer is back, and the page does not see it")
		}
	}
}

// The report of a job that has ended has what it ran and wrote, and says what it lacks.
func TestTheReportOfAJob(t *testing.T) {
	servingPeer(t)
	if out, err := raygoRun(t, "", "word").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	path := filepath.Join(t.TempDir(), "run.html")
	code, _, errOut := try(t, "report", "-o", path)
	b, err := os.ReadFile(path)
	if code != cli.ExitDone || err != nil || !strings.Contains(errOut, path) {
		t.Fatalf("exit code %d, %v: %s", code, err, errOut)
	}
	for _, want := range []string{`"name":"prog"`, `"state":"FINISHED"`, "a task says hello"} {
		if !strings.Contains(string(b), want) {
			t.Errorf("it lacks %s; the command says %s", want, errOut)
		}
	}
	for _, args := range [][]string{{"report"}, {"report", "0123456789abcdef", "-o", path}} {
		if code, _, errOut := try(t, args...); code == cli.ExitDone || errOut == "" {
			t.Errorf("%q: exit code %d: %s", args, code, errOut)
		}
	}
}
