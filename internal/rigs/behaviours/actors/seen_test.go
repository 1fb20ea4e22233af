package actors

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// seenFromAnotherPeer asks the peer that runs an actor, and does not own its job.
func seenFromAnotherPeer(t *testing.T, c *peertest.Processes) {
	ctx, session := c.Peer(0).Session(t)
	p, ofJob := c.Peer(1), []string{"job_id=" + session.JobID()}
	counter := NewCounter.Options(peertest.On(c.IDs()[1]), raygo.Named("seen")).Remote(ctx, 0)
	pid := answer(ctx, t, counter).PID
	Sleep.Remote(ctx, counter, time.Hour)
	peertest.Eventually(t, "the actor's stack shows its method", func() bool {
		var stacks ipc.Rows[ipc.StackRow]
		p.Ask(&ipc.Query{Op: ipc.QueryStacks, ID: counter.ID()}, &stacks)
		return len(stacks.Rows) == 1 && strings.Contains(stacks.Rows[0].Stack, "(*Counter).Sleep")
	})
	row := func() ipc.ActorRow {
		var rows ipc.Rows[ipc.ActorRow]
		p.Ask(&ipc.Query{Op: ipc.QueryActors, Filters: ofJob}, &rows)
		if len(rows.Rows) != 1 {
			t.Fatalf("actors: %+v", rows)
		}
		return rows.Rows[0]
	}
	if r := row(); r.State != "ALIVE" || r.Name != "seen" || r.PID != pid || r.PeerID != c.IDs()[1] || r.Calls != 1 {
		t.Errorf("while it lives: %+v", r)
	}
	var calls ipc.Rows[ipc.TaskRow]
	p.Ask(&ipc.Query{Op: ipc.QueryTasks, Filters: []string{"actor_id=" + counter.ID(), "type=ACTOR_TASK"}}, &calls)
	if len(calls.Rows) != 2 {
		t.Errorf("its calls: %+v", calls.Rows)
	}
	var sum ipc.Summary
	p.Ask(&ipc.Query{Op: ipc.QuerySummary, ID: "tasks", Filters: ofJob}, &sum)
	types := map[string]int{}
	for _, g := range sum.Groups {
		types[g.Type]++
	}
	if sum.Total != 3 || types[ipc.ActorCreationTask] != 1 || types[ipc.ActorTask] != 2 {
		t.Errorf("summary: %+v", sum)
	}
	var x ipc.Explanation
	p.Ask(&ipc.Query{Op: ipc.QueryExplain, ID: counter.ID()}, &x)
	if text := strings.Join(x.Decisions, "\n"); !strings.Contains(text, "is ALIVE on peer") {
		t.Errorf("explain: %s", text)
	}
	if !strings.Contains(c.Peer(0).Metrics(), `raygo_actors{state="ALIVE"} 1`) {
		t.Error("the metrics lack the actor")
	}
	if err := raygo.Kill(ctx, counter); err != nil {
		t.Fatal(err)
	}
	if err := session.Close(); err != nil {
		t.Fatal(err)
	}
	if r := row(); r.State != "DEAD" || !strings.Contains(r.DeathCause, "killed") || r.Ended.IsZero() {
		t.Errorf("after its end: %+v", r)
	}
}
