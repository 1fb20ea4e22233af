//go:build slow

package dashboard_test

import (
	"bytes"
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"
)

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
