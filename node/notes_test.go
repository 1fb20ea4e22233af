package node

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/raygo/raygo/internal/rawjson"
)

func TestNotesAreBoundedAndNoneIsLost(t *testing.T) {
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	dir := t.TempDir()
	all := make([]note, maxNotes+1)
	for i := range all {
		all[i].Path = rawjson.String(filepath.Join(dir, fmt.Sprint(i)))
		if err := os.WriteFile(string(all[i].Path), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var wg sync.WaitGroup
	for i := 0; i < maxNotes; i += maxNotes / 4 {
		wg.Go(func() {
			if err := addNotes(all[i : i+maxNotes/4]); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if err := addNotes(all[maxNotes:]); err == nil {
		t.Error("a note was added to a full file")
	}
	if err := os.Remove(string(all[0].Path)); err != nil {
		t.Fatal(err)
	}
	if err := addNotes(all[maxNotes-1:]); err != nil {
		t.Errorf("a stale note made no room: %v", err)
	}
	if got, err := readNotes(); err != nil || len(got) != maxNotes {
		t.Errorf("%d notes, want %d: %v", len(got), maxNotes, err)
	}
}
