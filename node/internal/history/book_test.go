package history

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func endedTask(job model.JobID, i int) *msg.Ended {
	now := time.Now()
	return &msg.Ended{
		Task: model.NewTaskID(job, 1, uint32(i)), Function: "f", State: model.Finished, PID: 7, Created: now,
		Started: now, Ended: now, Final: true,
		Args: []byte{0, 1, 2},
	}
}

func TestTheBookKeepsTheLastAttempts(t *testing.T) {
	const limit = 10_000
	b, job, cl := NewBook(limit), model.NewJobID(), &Class{}
	quiet := &Class{Def: ipc.Class{Options: model.Options{NoEvents: true}}}
	before := 0
	for i := range limit + 500 {
		if i == limit {
			before = b.EverEnded()
		}
		b.Ended(endedTask(job, i), cl)
		b.Ended(endedTask(job, i), quiet) // behaviour 218
	}
	all, fresh := b.Attempts(), b.EverEnded()-before
	if len(all) != limit || fresh != 500 || all[0].Task.Seq() != 500 || all[limit-1].Task.Seq() != limit+499 {
		t.Errorf("it has %d attempts, %d of them new, from %d to %d",
			len(all), fresh, all[0].Task.Seq(), all[len(all)-1].Task.Seq())
	}
}

// Replay keeps the arguments of few attempts, and of none that were large.
func TestArgumentsForReplayAreBounded(t *testing.T) {
	b, job, cl := NewBook(10_000), model.NewJobID(), &Class{}
	for i := range 3 * maxReplays {
		e := endedTask(job, i)
		e.Args = make([]byte, maxReplaySize)
		if i%2 == 1 {
			e.Args = make([]byte, maxReplaySize+1)
		}
		b.Ended(e, cl)
	}
	kept, last := 0, uint32(0)
	b.replays.each(func(r *replay) {
		e := r.ended
		kept += replaySize(e)
		if len(e.Args) > 0 {
			last = e.Task.Seq()
		}
	})
	if kept > maxReplayAll || kept != b.kept || last != 3*maxReplays-2 {
		t.Errorf("%d bytes are kept (it says %d), the last is of task %d", kept, b.kept, last)
	}
}

func BenchmarkEnded(b *testing.B) {
	bk, job, cl := NewBook(200_000), model.NewJobID(), &Class{}
	e := endedTask(job, 1)
	b.ReportAllocs()
	for b.Loop() {
		bk.Ended(e, cl)
	}
}

func TestAReplayAtAnotherPeerSaysWhereToAsk(t *testing.T) {
	_, _, err := NewBook(1).Replay(model.NewTaskID(model.NewJobID(), 1, 0))
	if err == nil || !strings.Contains(err.Error(), "the peer that ran it") {
		t.Error(err)
	}
}
