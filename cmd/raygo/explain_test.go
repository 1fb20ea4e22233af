package main

import (
	"context"
	"encoding/json"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

var burnTask = raygo.Func0(burn)

func burn(ctx context.Context) (rounds int, _ error) {
	for ctx.Err() == nil {
		rounds++
	}
	return rounds, nil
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
