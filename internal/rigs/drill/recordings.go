package drill

import (
	"os"
	"testing"
)

// RecordingDir returns a registry for the recordings of a cluster's cores. It is kept only if the test fails. A seed
// does not fix the order of goroutines, so a recording is the only exact replay of a failure.
func RecordingDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "raygo-drill-") //nolint:usetesting // It has to outlast a failed test.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the cores' recordings are in %s: read one with raygo debug replay FILE", dir)
		} else if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}
