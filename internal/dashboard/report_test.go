package dashboard_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/internal/ipc"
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
