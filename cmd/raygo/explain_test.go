package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/ipc"
)

var burnTask = raygo.Func0(burn)

func burn(ctx context.Context) (rounds int, _ error) {
	for ctx.Err() == nil {
		rounds++
	}
	return rounds, nil
}

func TestAProfileShowsTheJobsOwnCode(t *testing.T) {
	s := look(t)
	defer raygo.Release(burnTask.Remote(s.ctx))
	s.until("the task runs", func() bool { return len(s.tasks("state=RUNNING")) == 1 })
	file := filepath.Join(t.TempDir(), "cpu.pprof")
	if out := s.command("profile", s.session.JobID(), "--seconds=1", "-o", file); !strings.Contains(out, ".burn") {
		t.Errorf("the function is missing:\n%s", out)
	}
	written, _ := os.ReadFile(file)
	if _, err := profile.ParseData(written); err != nil {
		t.Error(err)
	}
}

func TestExplainCountsTimeOnSpilledData(t *testing.T) {
	s := look(t)
	var refs []raygo.Ref[[]byte]
	for i := range 10 { // more than the store holds
		ref, err := raygo.Put(s.ctx, make([]byte, 8<<20+i))
		if err != nil {
			t.Fatal(err)
		}
		refs = append(refs, ref)
	}
	s.until("reading them back shows", func() bool {
		for _, ref := range refs {
			if _, err := raygo.Get(s.ctx, lengthTask.RemoteArgs(s.ctx, ref)); err != nil {
				t.Fatal(err)
			}
		}
		var job ipc.JobRow
		out := s.command("explain", s.session.JobID()[:8], "--format=json")
		if err := json.Unmarshal([]byte(out), &job); err != nil {
			t.Fatal(err)
		}
		return job.Breakdown != nil && slices.ContainsFunc(job.Breakdown.Parts, func(p ipc.TimePart) bool {
			return p.Cause == ipc.CauseSpilling && p.Seconds > 0
		})
	})
}

var lengthTask = raygo.Func1(lengthOf)

func lengthOf(_ context.Context, b []byte) (int, error) { return len(b), nil }
