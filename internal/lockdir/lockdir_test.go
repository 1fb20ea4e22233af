package lockdir

import (
	"os"
	"testing"
)

func TestOnlyAbandonedDirectoriesAreSwept(t *testing.T) {
	parent, ours := t.TempDir(), Kind{"ours-", "lock"}
	makeDir := func(k Kind, abandon bool) string {
		path, lock, err := k.Make(parent)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { lock.Close() })
		if abandon {
			lock.Close()
		}
		return path
	}
	used, others, abandoned := makeDir(ours, false), makeDir(Kind{"others-", "lock"}, true), makeDir(ours, true)
	makeDir(ours, false)
	for path, stays := range map[string]bool{used: true, others: true, abandoned: false} {
		if _, err := os.Stat(path); (err == nil) != stays {
			t.Errorf("%s should stay: %v; got %v", path, stays, err)
		}
	}
}
