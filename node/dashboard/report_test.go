package dashboard_test

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/node/dashboard"
	"github.com/raygo/raygo/sdk/ipc"
)

// report writes the report of a made-up cluster's job to a file.
func report(t *testing.T, scenario, job string) (path string, left []string) {
	t.Helper()
	source, err := newFake(scenario, 5*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	var jobs ipc.Rows[ipc.JobRow]
	_, body := get(t, dashboard.New(source, dashboard.Options{}), "/api/jobs")
	if err := json.Unmarshal([]byte(body), &jobs); err != nil {
		t.Fatal(err)
	}
	id := ""
	for _, j := range jobs.Rows {
		if j.Name == job {
			id = j.JobID
		}
	}
	if left, err = dashboard.WriteReport(t.Context(), &b, source, id, dashboard.Options{Version: "0.9.0"}); err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), "run.html")
	if err := os.WriteFile(path, b.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return path, left
}

// elsewhere finds what a file would have to load.
var elsewhere = regexp.MustCompile(`(?:src|href)="[^"#]{0,60}|\b(?:from|import)\s*["']\.[^"']*`)

// A report is one file, whose text of tasks is text.
//
// behaviour 263
func TestAReportIsOneFile(t *testing.T) {
	path, _ := report(t, "broken", "ingest")
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range elsewhere.FindAllString(string(b), -1) {
		if !strings.HasPrefix(s, `href="data:`) {
			t.Errorf("it loads %s", s)
		}
	}
	if strings.Contains(string(b), "<img src=x") || strings.Contains(string(b), "<script>alert") {
		t.Error("text of a task is a part of the page")
	}
}

var recordedTag = regexp.MustCompile(`(?s)<script type="application/json".*?</script>`)

// It opens from a disk, without a peer, in a browser that knows nothing of raygo.
//
// behaviour 263
func TestAReportOpensInABrowser(t *testing.T) {
	browser, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("there is no chromium on PATH to open it with")
	}
	path, _ := report(t, "broken", "ingest")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := exec.CommandContext(ctx, browser, "--headless", "--no-sandbox", "--disable-gpu", "--disable-quic",
		"--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--enable-logging=stderr", "--user-data-dir="+t.TempDir(),
		"--virtual-time-budget=5000", "--dump-dom", "file://"+path+"#/functions")
	var errOut bytes.Buffer
	c.Stderr = &errOut
	dom, err := c.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, &errOut)
	}
	_, shown, _ := strings.Cut(string(dom), "<body>")
	shown = recordedTag.ReplaceAllString(shown, "")
	for _, want := range []string{"<b>Report</b>", "&lt;img src=x onerror="} {
		if !strings.Contains(shown, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(string(dom), "<title>owned") || strings.Contains(string(dom), "This view crashed") {
		t.Errorf("the page is %.2000s", dom)
	}
	for line := range strings.Lines(errOut.String()) {
		if strings.Contains(line, "CONSOLE") {
			t.Errorf("it complains: %s", line)
		}
	}
}
