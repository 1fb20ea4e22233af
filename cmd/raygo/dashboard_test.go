package main

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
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
