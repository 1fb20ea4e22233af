package dashboard_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/internal/ipc"
)

var (
	serveAt = flag.String("serve", "",
		"serve the page of a made-up cluster at this `ADDRESS` until the test is stopped")
	scenario = flag.String("scenario", "three", "which one: "+strings.Join(scenarios, ", "))
	pageDir  = flag.String("page", "", "`FOLDER` to read the page's files from, so that a change is seen on reload")
)

// TestServe is for looking at the page while working on it:
//
//	go test ./internal/dashboard -run TestServe -timeout 0 -serve 127.0.0.1:8000 -scenario busy -page page
func TestServe(t *testing.T) {
	if *serveAt == "" {
		t.Skip("this serves the page for people to look at, and needs -serve ADDRESS")
	}
	source, err := newFake(*scenario, 2*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	o := dashboard.Options{Version: "0.9.0", Peer: source.peers[0].PeerID, CanCancel: true}
	if *pageDir != "" {
		o.Files = os.DirFS(*pageDir)
	}
	l, err := net.Listen("tcp", *serveAt)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("http://%s shows %s", l.Addr(), *scenario)
	t.Fatal(http.Serve(l, dashboard.New(source, o))) //nolint:gosec // it ends with the test
}

// Every question of the page has an answer, whatever the cluster is like.
func TestAnswersOfEachScenario(t *testing.T) {
	for _, name := range scenarios {
		source, err := newFake(name, 2*time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		h := dashboard.New(source, dashboard.Options{})
		for _, path := range []string{
			"status", "jobs", "functions", "tasks", "tasks?limit=5&filter=state=FAILED", "stream?width=500", "series",
			"nodes", "objects", "memory", "holds",
		} {
			if r, body := get(t, h, "/api/"+path); r.StatusCode != http.StatusOK ||
				!strings.HasPrefix(cmp.Or(body, "-"), "{") {
				t.Errorf("%s, /api/%s: %s %.200s", name, path, r.Status, body)
			}
		}
	}
}

func TestFiguresOfAllPeers(t *testing.T) {
	source, err := newFake("three", 2*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	_, body := get(t, dashboard.New(source, dashboard.Options{}), "/api/series")
	var s ipc.Series
	if err := json.Unmarshal([]byte(body), &s); err != nil {
		t.Fatal(err)
	}
	if len(s.Rows) != len(source.peers) || s.Peers.Answered != len(source.peers) {
		t.Errorf("figures of %d peers came, %d are there: %+v", len(s.Rows), len(source.peers), s.Peers)
	}
}

// unsafe are ways to make text of a task a part of the page, or an address in it.
var unsafe = regexp.MustCompile(`innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\(|new ` +
	`Function|srcdoc|javascript:|href=\$\{(?:text|row|task|group|line)\b`)

func TestTextOfTasksStaysText(t *testing.T) {
	read := 0
	err := filepath.WalkDir("page", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasPrefix(path, "page/lib/") || filepath.Ext(path) == ".css" {
			return err
		}
		read++
		text, err := os.ReadFile(path)
		for i, line := range strings.Split(string(text), "\n") {
			if what := unsafe.FindString(line); what != "" {
				t.Errorf("%s:%d has %s: give text to html`…` as a value, and addresses to to()", path, i+1, what)
			}
		}
		return err
	})
	if err != nil || read == 0 {
		t.Fatalf("%d files of the page were read: %v", read, err)
	}
}
