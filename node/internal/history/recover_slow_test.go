//go:build slow

package history

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

func TestACutHistorySaysSo(t *testing.T) {
	job := model.NewJobID()
	dir, segment := archived(t, job, ipc.JobRunning, true)
	whole, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	if r := reopened(t, dir, job); r.Cut || r.State != ipc.JobFinished {
		t.Fatalf("a whole history: %+v", r)
	}
	for size := range len(whole) { // some sizes end between two records
		files, _ := filepath.Glob(filepath.Join(dir, "*-"+job.String()))
		for _, name := range files {
			_ = os.Remove(name)
		}
		if err := os.WriteFile(segment, whole[:size], 0o600); err != nil {
			t.Fatal(err)
		}
		for start := range 2 {
			if r := reopened(t, dir, job); !r.Cut || r.State != ipc.JobUnknown {
				t.Fatalf("%d of %d bytes, start %d: %+v", size, len(whole), start, r)
			}
		}
	}
}
