package sched_test

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/transcript"
)

var rewrite = flag.Bool("rewrite", false, "write what the core decides now into testdata/*.txt")

// TestStories holds the core to the transcripts in testdata. A recording of raygo-peer
// --record becomes one by being copied there, with a line at its top that says what it shows.
func TestStories(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d stories, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			was, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var is bytes.Buffer
			if err := transcript.Rewrite(&is, bytes.NewReader(was)); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			if *rewrite {
				if err := os.WriteFile(file, is.Bytes(), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			a, b := strings.Split(string(was), "\n"), strings.Split(is.String(), "\n")
			for i := range a {
				if i >= len(b) || a[i] != b[i] {
					t.Fatalf("%s:%d: the core decides otherwise now:\nwas %s\nis  %s\nif that is right: "+
						"go test ./sched -run Stories -rewrite", file, i+1, a[i],
						strings.Join(b[min(i, len(b)):min(i+1, len(b))], ""))
				}
			}
		})
	}
}
