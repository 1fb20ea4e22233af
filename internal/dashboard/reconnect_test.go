//go:build slow

package dashboard_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/internal/rigs/browsertest"
)

func TestOutputComesBackAndAnExpiredAddressDoesNot(t *testing.T) {
	t.Parallel()
	source, err := newFake("three", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	var hasOutput, hasExpired atomic.Bool
	page := dashboard.New(source, dashboard.Options{})
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case hasExpired.Load():
			http.Error(w, "a token is required", http.StatusUnauthorized)
		case strings.HasPrefix(r.URL.Path, "/api/logs/") && !hasOutput.Load():
			w.Header().Set("Content-Type", "text/event-stream")
			_, _ = io.WriteString(w, "event: problem\ndata: {\"error\": \"the peer is away\"}\n\n")
		default:
			page.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	p := browsertest.Open(t, s.URL+"/#/task/"+source.taskID(&source.runs[0]).String())
	p.Wait(`document.body.innerText.includes("the peer is away")`)
	hasOutput.Store(true)
	p.Wait(`document.querySelector(".logs") && !document.body.innerText.includes("the peer is away")`)

	hasExpired.Store(true)
	s.CloseClientConnections()
	p.Wait(`document.querySelector(".problem")?.innerText.includes("This address has expired")`)
	if text := browsertest.Value[string](p, `document.body.innerText`); strings.Contains(text, "reconnects") {
		t.Errorf("the page promises to reconnect: %s", text)
	}
	p.Go("about:blank")
	for _, text := range p.Complaints() {
		if !strings.Contains(text, "Failed to load resource") { // the browser says so of each try
			t.Errorf("the page complains: %s", text)
		}
	}
}

func TestTheOverviewSaysWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	url, _ := serve(t, "empty")
	p := browsertest.Open(t, url)
	p.Wait(shown)
	// A job that has just ended, and one of an hour ago. A hidden page gets no news that would replace them.
	browsertest.Value[bool](p, `import("./page/data.js").then(({ live }) => {
		Object.defineProperty(document, "hidden", { value: true });
		document.dispatchEvent(new Event("visibilitychange"));
		const ago = (ms) => new Date(Date.now() - ms).toISOString();
		const job = (job_id, ms) => ({ job_id, state: "FINISHED", start_time: ago(ms + 9), end_time: ago(ms) });
		const row = (job_id, FAILED) => ({
			job_id, func_name: job_id, state_counts: { FAILED }, per_second: 1, run: {}, wait: {},
		});
		live.jobs.value = { rows: [job("new", 0), job("old", 3600000)], total: 2 };
		live.functions.value = { functions: [row("new", 9), row("old", 6)], all: { state_counts: { FAILED: 15 } } };
		return true;
	})`)
	p.Wait(`document.querySelector(".figure.bad b")?.innerText === "15"`)
	p.Wait(`document.querySelector("main").innerText.includes("leave out those that ended more than ten minutes ago")`)
	if browsertest.Value[bool](p, `[...document.querySelectorAll("h2")].some((h) => h.innerText === "Running")`) {
		t.Error("a job that has ended is under Running")
	}
}
