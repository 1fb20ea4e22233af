package names

import (
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
)

func reopen(path string) (*files, *msg.RegistryStart) {
	d, start := &files{device: disk.Real, path: path, logger: slog.New(slog.DiscardHandler)}, &msg.RegistryStart{}
	d.read(start)
	return d, start
}

func TestTheRegistrysFilesAreReadUnlessTheyAreNewer(t *testing.T) {
	path := filepath.Join(t.TempDir(), "directory", "local")
	want := &msg.RegistryStart{
		Charter: &msg.Charter{Founding: msg.Founding{ID: 1}, Voters: []string{"a"}},
		Records: []replica.Record{{ID: 1, Snapshot: &replica.Snapshot{State: []byte("state")}}, {ID: 1, Commit: 2}},
	}
	d, _ := reopen(path)
	writes := []msg.RegistryWrite{{Record: &want.Records[0]}, {Charter: want.Charter}, {Record: &want.Records[1]}}
	for _, w := range writes {
		if err := d.write(&w); err != nil {
			t.Fatal(err)
		}
	}
	d, got := reopen(path)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatal(diff)
	}

	if err := d.dir.Replace(logFile, format.Header(fileKind, msg.RegistryVersion+1)); err != nil {
		t.Fatal(err)
	}
	d, got = reopen(path)
	if got.Records != nil || got.Unreadable == "" || d.path != "" || !d.dir.Has(logFile) {
		t.Errorf("a newer log gives %v, and the peer would write to %q", got.Records, d.path)
	}
}
