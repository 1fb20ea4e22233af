package node

import (
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
)

// get asks a peer's HTTP port under a name of its machine, with a token or "".
func get(t *testing.T, n *Node, path, host, token string) (status int, body string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.port.Addr+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Host = host
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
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

func running(t *testing.T, cfg Config) *Node {
	t.Helper()
	n, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- n.Run(t.Context(), func(Ready) {}) }()
	t.Cleanup(func() {
		if err := <-served; err != nil {
			t.Errorf("the peer ended with %v", err)
		}
	})
	return n
}

// The port answers who has the token, under names of this machine; that the peer
// lives anybody may know.
//
// behaviour 260
func TestHTTPAnswersItsOwner(t *testing.T) {
	n := running(t, Config{Private: true, CPUs: 1})
	const metric = "raygo_object_store_limit_bytes"
	for _, c := range []struct {
		path, host, token string
		status            int
	}{
		{"/metrics", n.port.Addr, n.port.Token, http.StatusOK},
		{"/metrics", "localhost:7421", n.port.Token, http.StatusOK},
		{"/metrics", "[::1]:7421", n.port.Token, http.StatusOK},
		{"/metrics", "127.0.0.1", n.port.Token, http.StatusOK},
		{"/metrics", n.port.Addr, "", http.StatusUnauthorized},
		{"/metrics", n.port.Addr, n.port.Token + "x", http.StatusUnauthorized},
		{"/metrics", "example.org", n.port.Token, http.StatusMisdirectedRequest},
		{"/metrics", "127.0.0.1.example.org:7421", n.port.Token, http.StatusMisdirectedRequest},
		{"/nothing", n.port.Addr, "", http.StatusUnauthorized},
		{"/nothing", n.port.Addr, n.port.Token, http.StatusNotFound},
		{"/healthz", "10.0.0.1", "", http.StatusOK},
	} {
		status, body := get(t, n, c.path, c.host, c.token)
		if status != c.status || strings.Contains(body, metric) != (c.path == "/metrics" && status == http.StatusOK) {
			t.Errorf("%+v: %d: %.200s", c, status, body)
		}
	}
	st, err := os.Stat(n.port.TokenFile)
	if err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("the token's file: %v, %v", st, err)
	}
	if again, err := os.ReadFile(n.port.TokenFile); err != nil || string(again) != n.port.Token+"\n" {
		t.Errorf("after a restart the token is another: %v", err)
	}
}

// Connections that say nothing, or only ask whether the peer lives, keep nobody out.
func TestHTTPIdleConnectionsKeepNobodyOut(t *testing.T) {
	n := running(t, Config{Private: true, CPUs: 1})
	for range 300 {
		c, err := net.Dial("tcp", n.port.Addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, _ = io.WriteString(c, "GET /healthz HTTP/1.1\r\nHost: peer\r\n\r\n")
	}
	if status, _ := get(t, n, "/metrics", n.port.Addr, n.port.Token); status != http.StatusOK {
		t.Errorf("its owner is told %d", status)
	}
}
