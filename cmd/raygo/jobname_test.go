package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

func TestAJobIsNamedAfterItsProgramByDefault(t *testing.T) {
	s := look(t)
	_, named, err := raygo.Init(t.Context(), raygo.JobName("nightly"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = named.Close() }()
	var jobs ipc.Rows[ipc.JobRow]
	if err := json.Unmarshal([]byte(s.command("list", "jobs", "--format", "json")), &jobs); err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, r := range jobs.Rows {
		got[r.JobID] = r.Name
	}
	want := map[string]string{s.session.JobID(): filepath.Base(os.Args[0]), named.JobID(): "nightly"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("names of the jobs (-want +got):\n%s", diff)
	}
}
