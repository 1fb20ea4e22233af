//go:build slow

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 229
func TestALongListIsQuick(t *testing.T) {
	s := look(t)
	refs := raygo.Map(s.ctx, numberTask, make([]int, 10_000))
	if _, err := raygo.GetAll(s.ctx, refs); err != nil {
		t.Fatal(err)
	}
	c, err := ask.Dial(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	began := time.Now()
	rows, err := ask.List[ipc.TaskRow](t.Context(), c, ipc.Query{Op: ipc.QueryTasks, Limit: 10_000})
	if err != nil || len(rows.Rows) != 10_000 {
		t.Fatalf("%d rows: %v", len(rows.Rows), err)
	}
	if took := time.Since(began); took > 30*time.Second {
		t.Errorf("10,000 rows took %s", took)
	}
}

func TestReplayRunsTheSameCallAgain(t *testing.T) {
	s := look(t)
	a, err := raygo.Put(s.ctx, 20)
	if err != nil {
		t.Fatal(err)
	}
	good, bad := addTask.RemoteArgs(s.ctx, a,
		raygo.Val(22)), onceTask.Options(raygo.RetryExceptions(false)).Remote(s.ctx, "no luck")
	if _, err := raygo.Get(s.ctx, good); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(s.ctx, bad); err == nil {
		t.Fatal("the call did not fail")
	}
	s.until("the program's CID", func() bool {
		return strings.Contains(s.command("list", "jobs", "--format", "json"), `"program_cid": "b`)
	})
	if out := s.command("replay", taskOf(good)); !strings.Contains(out, "result 0: 42") {
		t.Errorf("the replay says %q", out)
	}
	code, out, errOut := try(t, "replay", taskOf(bad))
	if code != cli.ExitFailed || !strings.Contains(out, "no luck") {
		t.Errorf("the replay of a failure: exit code %d, %q, %s", code, out, errOut)
	}
}

// The job is over long before its program is hashed and copied.
func TestReplayOfAVeryShortJob(t *testing.T) {
	s := look(t)
	ref := addTask.Remote(s.ctx, 20, 22)
	if _, err := raygo.Get(s.ctx, ref); err != nil {
		t.Fatal(err)
	}
	task := taskOf(ref)
	_ = s.session.Close()
	s.until("the job's end", func() bool { return !strings.Contains(s.command("list", "jobs"), ipc.JobRunning) })
	for range 2 { // while the copy is made, and afterwards
		if out := s.command("replay", task); !strings.Contains(out, "result 0: 42") {
			t.Errorf("the replay says %q", out)
		}
	}
}
