package door_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/door"
)

const token = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

// serve runs a port whose own answer is "secret" and the path that it was asked at.
func serve(t *testing.T, own http.HandlerFunc) (p *door.Port, addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if own == nil {
		own = func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "secret ", r.URL.Path) }
	}
	p = &door.Port{Token: token, Own: own}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- p.Serve(ctx, l) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return p, l.Addr().String()
}

// head is an answer without its body.
type head struct {
	Status     string
	StatusCode int
	Header     http.Header
}

// ask asks without following redirects.
func ask(t *testing.T, addr, path string, change func(*http.Request)) (head, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	if change != nil {
		change(r)
	}
	c := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return head{resp.Status, resp.StatusCode, resp.Header}, string(b)
}

// behaviour 260
func TestAPortAnswersItsOwner(t *testing.T) {
	_, addr := serve(t, nil)
	bearer := func(s string) func(*http.Request) {
		return func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+s) }
	}
	host := func(s string) func(*http.Request) { return func(r *http.Request) { r.Host = s } }
	for _, c := range []struct {
		path   string
		change func(*http.Request)
		status int
		body   string // of what is its owner's
	}{
		{"/" + token + "/", nil, 200, "secret /"},
		{"/" + token + "/api/jobs", nil, 200, "secret /api/jobs"},
		{"/" + token + "/api/jobs", host("localhost:80"), 200, "secret /api/jobs"},
		{"/metrics", bearer(token), 200, "secret /metrics"},
		{"/" + token, nil, 303, ""},
		{"/", nil, 401, ""},
		{"/", bearer(token + "A"), 401, ""},
		{"/", bearer(""), 401, ""},
		{"/?token=" + token, nil, 401, ""},
		{"/" + token[1:] + "/", nil, 401, ""},
		{"/" + strings.ToLower(token) + "/", nil, 401, ""},
		{"/open/" + token, nil, 401, ""},
		{"/healthz", nil, 401, ""},
		{"/" + token + "/", host("example.org"), 421, ""},
		{"/" + token + "/", host("127.0.0.1.example.org:80"), 421, ""},
		{"/", func(r *http.Request) { r.Host = "example.org"; bearer(token)(r) }, 421, ""},
	} {
		r, body := ask(t, addr, c.path, c.change)
		if r.StatusCode != c.status || c.body != "" && body != c.body ||
			c.body == "" && strings.Contains(body, "secret") {
			t.Errorf("%s: %s: %s; want %d %s", c.path, r.Status, body, c.status, c.body)
		}
		if loc := r.Header.Get("Location"); c.status != 303 && loc != "" {
			t.Errorf("%s leads to %s", c.path, loc)
		}
	}
}

// A pass lets one browser in, which learns the token so; the next one learns nothing.
func TestAPassIsGoodOnce(t *testing.T) {
	p, addr := serve(t, nil)
	pass := p.Pass()
	if strings.Contains(pass, token) {
		t.Fatalf("the pass shows the token: %s", pass)
	}
	if r, _ := ask(t, addr, pass, nil); r.StatusCode != http.StatusSeeOther ||
		r.Header.Get("Location") != "/"+token+"/" {
		t.Errorf("it leads to %q: %s", r.Header.Get("Location"), r.Status)
	}
	if r, _ := ask(t, addr, pass, nil); r.StatusCode != http.StatusUnauthorized || r.Header.Get("Location") != "" {
		t.Errorf("again it leads to %q: %s", r.Header.Get("Location"), r.Status)
	}
	for range 100 { // nobody keeps them
		p.Pass()
	}
	if r, _ := ask(t, addr, p.Pass(), nil); r.StatusCode != http.StatusSeeOther {
		t.Errorf("after many others one is answered %s", r.Status)
	}
}

// Of a pass that another user reads in the list of processes they get nothing, and the
// browser that it is for still gets in.
//
// behaviour 260
func TestAPassIsForThisUser(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can make a connection of another user")
	}
	p, addr := serve(t, nil)
	pass := p.Pass()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var chown error
	if err := raw.Control(func(fd uintptr) { chown = unix.Fchown(int(fd), 65534, 65534) }); err != nil || chown != nil {
		t.Fatal(err, chown)
	}
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", pass, addr)
	if b, err := io.ReadAll(c); err != nil || !strings.HasPrefix(string(b), "HTTP/1.1 401 ") ||
		strings.Contains(string(b), token) {
		t.Errorf("another user is told %s, %v", b, err)
	}
	if r, _ := ask(t, addr, pass, nil); r.StatusCode != http.StatusSeeOther {
		t.Errorf("then its own user is answered %s", r.Status)
	}
}

// Serve returns when its answers have ended, those that go on too.
func TestAnswersEndWithThePort(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var ended atomic.Bool
	p := &door.Port{Token: token, Own: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, "begun")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
		ended.Store(true)
	})}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan error, 1)
	go func() { done <- p.Serve(ctx, l) }()
	r, err := http.Get("http://" + l.Addr().String() + "/" + token + "/")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if ended.Load() {
		t.Error("the answer ended before the port")
	}
	stop()
	if err := <-done; err != nil || !ended.Load() {
		t.Errorf("the port ended with %v; its answer had: %t", err, ended.Load())
	}
}
