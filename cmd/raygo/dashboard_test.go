package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/sdk/ipc"
	"github.com/raygo/raygo/sdk/p2p"
)

// openPage runs raygo dashboard until the test ends, and gives the address that it prints.
func openPage(t testing.TB, args ...string) (url string) {
	t.Helper()
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context())) // it ends after the browser that shows it
	in, out := io.Pipe()
	var errOut bytes.Buffer
	code := make(chan int, 1)
	go func() {
		code <- run(ctx, append(args, "dashboard", "--no-browser"), out, &errOut)
		_ = out.Close()
	}()
	t.Cleanup(func() {
		stop()
		if c := <-code; c != cli.ExitDone {
			t.Errorf("the dashboard's exit code is %d: %s", c, &errOut)
		}
	})
	url, err := bufio.NewReader(in).ReadString('\n')
	if err != nil {
		t.Fatalf("it prints %q, %v", url, err)
	}
	return strings.TrimSpace(url)
}

// fetch asks the page for something and gives the status and the answer.
func fetch(t *testing.T, method, url string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("X-Raygo", "cancel")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// While its peer is away the page says so; when the peer is back it goes on.
//
// behaviour 262
func TestTheDashboardOutlivesItsPeer(t *testing.T) {
	dir := home(t)
	cfg := p2p.Config{
		NumCPUs: 1, ObjectStoreMemory: 64 << 20, DataDir: filepath.Join(dir, "peer"),
		Socket: filepath.Join(dir, "p.sock"),
	}
	p, err := p2p.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	url := openPage(t, "--address", p.Address())
	if code, body := fetch(t, http.MethodGet, url+"api/status"); code != http.StatusOK ||
		!strings.Contains(body, p.ID()) {
		t.Errorf("%d: %s", code, body)
	}
	if err := p.Stop(); err != nil {
		t.Fatal(err)
	}
	if code, body := fetch(t, http.MethodGet, url+"api/status"); code != http.StatusBadGateway ||
		!strings.Contains(body, "no peer answers") {
		t.Errorf("without a peer: %d: %s", code, body)
	}
	if p, err = p2p.Start(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	}()
	if code, body := fetch(t, http.MethodGet, url+"api/status"); code != http.StatusOK ||
		!strings.Contains(body, p.ID()) {
		t.Errorf("with the peer back: %d: %s", code, body)
	}
}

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
