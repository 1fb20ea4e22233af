package results

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/raygo/raygo/internal/jobdir"
)

func TestAFileThatAPowerCutMayHaveEmptiedReplacesNothing(t *testing.T) {
	own := filepath.Join(t.TempDir(), "train.py")
	if err := os.WriteFile(own, []byte("pass"), 0o600); err != nil {
		t.Fatal(err)
	}
	empty := &Choice{Item: jobdir.Item{To: "train.py"}, From: &jobdir.Reachable{}, doubtful: true}
	err := new(Kept).Save(t.Context(), []*Choice{empty}, filepath.Dir(own), true, &Progress{To: io.Discard})
	if text, _ := os.ReadFile(own); err != nil || string(text) != "pass" || !errors.Is(empty.Err, ErrMayBeEmptied) {
		t.Errorf("the file has %q, with the errors %v and %v", text, err, empty.Err)
	}
}
