package dashboard_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// explain tells of one task in detail.
func (f *fake) explain(task string, at time.Duration) (*ipc.Explanation, error) {
	i := slices.IndexFunc(f.runs, func(r run) bool { return f.taskID(&r).String() == task })
	if i < 0 {
		return nil, model.Fail(model.CodeRefused, "task %s is not known: it ended long ago, or its peer is gone", task)
	}
	r := &f.runs[i]
	row := f.row(r, at)
	x := &ipc.Explanation{
		Task: row, Detail: &ipc.TaskDetail{Attempts: []ipc.TaskRow{row}, Replay: "raygo replay " + task},
	}
	if f.state(r, at) == model.Failed {
		first := row
		first.Started, first.Ended = row.Started.Add(-3*time.Second), row.Started.Add(-time.Second)
		x.Task.Attempt = 1
		x.Task.ErrorStack = "goroutine 41 [running]:\nmain.countWords({0xc0001a2000, 0x10000, 0x10000})\n" +
			"\t/home/ada/index/main.go:88 +0x1d4\n" +
			"main.batch(0x7)\n\t/home/ada/index/main.go:61 +0x90\nruntime.main()\n" +
			"\t/usr/lib/go/src/runtime/proc.go:283 +0x28b"
		x.Detail.Attempts = []ipc.TaskRow{first, x.Task}
	}
	for k := range min(len(f.peers), 8) {
		p := (k + int(id("bid", task)%uint64(len(f.peers)))) % len(f.peers)
		b := ipc.Bid{
			PeerID: f.peers[p].PeerID, Won: f.peers[p].PeerID == row.PeerID,
			Run: 1100 * time.Millisecond, Slots: 1 + k%3,
		}
		if !b.Won {
			b.Program, b.Start, b.Load = time.Duration(k%2)*300*time.Millisecond,
				time.Duration(k%3)*40*time.Millisecond, time.Duration(k*130)*time.Millisecond
			b.Bytes = int64(k) * 3 << 20
			b.Move = time.Duration(k*90) * time.Millisecond
		}
		b.Total = b.Run + b.Program + b.Start + b.Load + b.Move
		x.Detail.Bids = append(x.Detail.Bids, b)
	}
	slices.SortFunc(x.Detail.Bids, func(a, b ipc.Bid) int { return int(a.Total - b.Total) })
	x.Decisions = []string{fmt.Sprintf("peer %s was chosen from %d candidates", row.PeerID, len(f.peers))}
	id := f.taskID(r)
	before := model.NewTaskID(id.Job(), id.Proc(), max(id.Seq(), 2)-1)
	x.Detail.Arguments = []ipc.ObjectRow{
		{
			ObjectID: before.Object(0).String(), State: "IN_MEMORY", Size: 8 << 20, TaskID: before.String(),
			FuncName: "main.readBatch", Holders: slices.Compact([]string{f.peers[0].PeerID, row.PeerID}),
		},
	}
	if f.state(r, at) == model.Finished {
		x.Detail.Results = []ipc.ObjectRow{
			{
				ObjectID: id.Object(0).String(), State: "IN_MEMORY", Size: 312 << 10, TaskID: task,
				FuncName: row.FuncName, Holders: []string{row.PeerID},
			},
		}
	}
	if r.seq%5 == 0 {
		for k := i + 1; k < min(i+9, len(f.runs)); k++ {
			x.Detail.Children = append(x.Detail.Children, f.row(&f.runs[k], at))
		}
		x.Detail.ChildrenN = len(x.Detail.Children)
	}
	return x, nil
}

// logs are lines that a task writes, one more each second.
func (f *fake) logs(ctx context.Context, task string, follow bool, fn func([]byte) error) error {
	for n := 1; ; n++ {
		lines := []string{fmt.Sprintf("batch %d: 4,096 lines, %d words", n, id(task, n)%90000)}
		if n == 1 {
			lines = append([]string{
				"reads src/unicode/tables.go",
				"\x1b[33mwarning:\x1b[0m a very long line follows, which is cut: " + fmt.Sprintf("%0150d", n),
			}, lines...)
		}
		if err := fn(ipc.Marshal(&ipc.LogChunk{Lines: lines})); err != nil {
			return err
		}
		if !follow {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
		if n == 60 {
			return nil
		}
	}
}

// objects are results of the newest tasks.
func (f *fake) objects(at time.Duration) *ipc.Rows[ipc.ObjectRow] {
	rows := &ipc.Rows[ipc.ObjectRow]{Rows: []ipc.ObjectRow{}, Peers: f.asked()}
	for i := len(f.runs) - 1; i >= 0; i-- {
		r := &f.runs[i]
		if at < r.end || r.failed {
			continue
		}
		rows.Total++
		if len(rows.Rows) == 100 {
			rows.Truncated = true
			continue
		}
		task := f.taskID(r)
		o := ipc.ObjectRow{
			ObjectID: task.Object(0).String(), State: "IN_MEMORY", Size: int64(id("size", r.seq) % (40 << 20)),
			JobID: task.Job().String(), TaskID: task.String(), PeerID: f.peerOf(r.worker), Refs: 1,
			FuncName: f.jobs[r.job].funcs[r.fn].name,
		}
		if o.Size < 1000 {
			o.State = "INLINE"
		}
		rows.Rows = append(rows.Rows, o)
	}
	return rows
}

// holds is what has memory, by function and job.
func (f *fake) holds(at time.Duration) *ipc.Summary {
	s := &ipc.Summary{Time: f.origin.Add(at), Groups: []ipc.SummaryGroup{}, Peers: f.asked()}
	for i := range f.jobs {
		for k := range f.jobs[i].funcs {
			n := int(id("holds", i, k) % 900)
			g := ipc.SummaryGroup{
				FuncName: f.jobs[i].funcs[k].name, JobID: f.jobs[i].id.String(),
				States: map[string]int{"IN_MEMORY": n, "SPILLED": n / 9},
				Bytes:  int64(n) * int64(id("each", i, k)%(9<<20)),
			}
			s.Groups = append(s.Groups, g)
			s.Total += n + n/9
			s.Bytes += g.Bytes
		}
	}
	return s
}
