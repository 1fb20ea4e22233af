//go:build slow

package main

import (
	"encoding/json"
	"runtime"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

func TestActorsAreSeenFromAnyPeerAndAfterARestart(t *testing.T) {
	testmode.OnlyLong(t)
	c := peertest.Cluster(t, 2)
	owner, other := c.Peer(0), c.Peer(1)
	t.Setenv("RAYGO_ADDRESS", "unix://"+other.Ready.Socket)
	ctx, session := owner.Session(t, raygo.LogToDriver(false))
	s, job := &seen{t: t, ctx: ctx}, session.JobID()
	polly := parrotActor.Options(raygo.Named("polly"), peertest.On(c.IDs()[1])).Remote(ctx)
	quiet := parrotActor.Options(raygo.EnableTaskEvents(false), raygo.NumGPUs(1)).Remote(ctx)
	group, err := raygo.Reserve(ctx, raygo.GroupPack, raygo.Bundle{"CPU": 1})
	if err != nil {
		t.Fatal(err)
	}
	s.say(polly, "first life")

	followed := make(chan string)
	go func() {
		_, out, _ := try(t, "logs", polly.ID(), "-f", "--raw")
		followed <- out
	}()
	s.prints("logs polly", "first life")
	parrotExit.Remote(ctx, polly, 3)
	s.say(polly, "second life")
	s.prints("explain polly", "is ALIVE", "after 1 restart")
	s.prints("explain "+quiet.ID(), "PENDING_CREATION", "needs 1 GPU")
	s.prints("stack polly", "actor "+polly.ID(), "0 running tasks and 1 idle actor")
	s.prints("list workers --filter actor_id="+polly.ID(), "IDLE")
	s.prints("summary actors", "total_actors: 2", "ALIVE: 1", "PENDING_CREATION: 1")
	runtime.KeepAlive(quiet) // It ends when its handle is collected.
	parrotExit.Remote(ctx, polly, 4)
	const all = "hatched\nfirst life\nhatched\nsecond life\n"
	if out := <-followed; out != all {
		t.Errorf("following the actor gave %q", out)
	}

	member := parrotActor.Options(raygo.InGroup(group, 0), raygo.NumCPUs(1)).Remote(ctx)
	s.say(member, "in a group")
	// The history has no order among actors, so the new one can be on disk before the other's death.
	s.until("both actors in the history on disk", func() bool {
		return inHistory(t, c.Dir(), member.ID(), "ALIVE") && inHistory(t, c.Dir(), polly.ID(), "DEAD")
	})
	owner.Kill()
	other.Kill()
	owner.Start()
	other.Start()
	c.Meet()
	s.prints("get actor "+polly.ID(), "DEAD", "exit", "4")
	s.prints("get actor "+member.ID(), "DEAD", "its job has ended", group.ID())
	s.prints("get placement-group "+group.ID(), "REMOVED")
	s.prints("summary actors "+job, "DEAD: 3")
	s.prints("summary tasks "+job, "total_actor_scheduled: 3", "total_tasks: 0")
	s.prints("explain "+polly.ID(), "is DEAD, after 1 restart")
	if out := s.command("logs", polly.ID(), "--raw"); out != all {
		t.Errorf("after the restart, the actor's output is %q", out)
	}
	var rows ipc.Rows[ipc.TaskRow]
	out := s.command("list", "tasks", "--filter", "actor_id="+member.ID(), "--format", "json")
	if err := json.Unmarshal([]byte(out), &rows); err != nil || len(rows.Rows) != 2 ||
		rows.Rows[0].Type != ipc.ActorTask || rows.Rows[1].GroupID != group.ID() {
		t.Errorf("%v: the actor's tasks are %s", err, out)
	}
}
