package dashboard_test

import (
	"cmp"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// stream is what each worker did. One task in nine waits in a Get, and one in five had
// something brought to its peer.
func (f *fake) stream(q *ipc.Query, now time.Duration) *ipc.Stream {
	to, from := now, now-time.Minute
	if !q.To.IsZero() {
		to = q.To.Sub(f.origin)
	}
	if !q.From.IsZero() {
		from = q.From.Sub(f.origin)
	}
	s := &ipc.Stream{From: f.origin.Add(from), To: f.origin.Add(to), First: f.origin, Peers: f.asked()}
	column := ((to - from) / time.Duration(cmp.Or(q.Width, 1000))).Microseconds()
	workers, moved := make([]ipc.Lane, f.workers()), make([]ipc.Lane, len(f.peers))
	names := map[string]int{}
	for i := range f.runs {
		r := &f.runs[i]
		if r.start > min(to, now) || r.end < from || q.ID != "" && q.ID != f.jobs[r.job].id.String() {
			continue
		}
		name := f.jobs[r.job].funcs[r.fn].name
		n, ok := names[name]
		if !ok {
			n = len(s.Functions)
			names[name] = n
			s.Functions = append(s.Functions, name)
		}
		start, end := (r.start - from).Microseconds(), (min(r.end, now) - from).Microseconds()
		b := ipc.Bar{Start: start, End: end, Kind: ipc.BarRan, Function: n, TaskID: f.taskID(r).String()}
		switch f.state(r, now) {
		case model.Running:
			b.Kind = ipc.BarRunning
		case model.Failed:
			b.Kind = ipc.BarFailed
		}
		lane := &workers[r.worker]
		if !joins(lane, &b, column) {
			lane.Bars = append(lane.Bars, b)
			if r.seq%9 == 0 && b.Kind == ipc.BarRan {
				lane.Bars = append(lane.Bars,
					ipc.Bar{Start: start + (end-start)/4, End: end - (end-start)/3, Kind: ipc.BarWaited, Function: -1})
			}
		}
		if peer := int(r.worker) / f.cpus; r.seq%5 == 0 && len(f.peers) > 1 {
			size := int64(id("size", r.seq) % (40 << 20))
			moved[peer].Bars = append(moved[peer].Bars,
				ipc.Bar{Start: start - size/100, End: start, Kind: ipc.BarTransfer, Function: -1, Bytes: size})
		}
	}
	for i := range f.peers {
		if f.peers[i].Alive && moved[i].Bars != nil {
			s.Lanes = append(s.Lanes, ipc.Lane{PeerID: f.peers[i].PeerID, Bars: moved[i].Bars})
		}
		for n := i * f.cpus; n < (i+1)*f.cpus && (f.peers[i].Alive || workers[n].Bars != nil); n++ {
			s.Lanes = append(s.Lanes, ipc.Lane{PeerID: f.peers[i].PeerID, PID: 4000 + n, Bars: workers[n].Bars})
		}
	}
	s.Total = len(s.Lanes)
	return s
}

// joins makes a bar a part of the last one in its lane, if both are in one column.
func joins(lane *ipc.Lane, b *ipc.Bar, column int64) bool {
	if len(lane.Bars) == 0 {
		return false
	}
	last := &lane.Bars[len(lane.Bars)-1]
	if last.Kind == ipc.BarWaited || b.End-last.Start >= column {
		return false
	}
	busy := float64(b.End - b.Start)
	if last.Count == 0 {
		last.Count, last.Busy, last.TaskID = 1, 1, ""
	}
	busy += last.Busy * float64(last.End-last.Start)
	last.Count, last.End = last.Count+1, b.End
	last.Busy = busy / max(float64(last.End-last.Start), 1)
	if b.Kind == ipc.BarFailed {
		last.Kind = b.Kind
	}
	return true
}

// workerRows are the processes that run tasks.
func (f *fake) workerRows(now time.Duration) *ipc.Rows[ipc.WorkerRow] {
	rows := &ipc.Rows[ipc.WorkerRow]{Rows: make([]ipc.WorkerRow, f.workers()), Peers: f.asked()}
	for n := range rows.Rows {
		rows.Rows[n] = ipc.WorkerRow{
			WorkerID: fmt.Sprintf("%016x", id("worker", n)), PID: 4000 + n, State: "IDLE", PeerID: f.peerOf(int32(n)),
			Started: f.origin, RSS: int64(id("rss", n) % gib),
			Use: &ipc.WorkerUse{Memory: int64(id("rss", n)%gib) / 2, CPUs: 0.9},
		}
	}
	for i := range f.runs {
		r := &f.runs[i]
		if w := &rows.Rows[r.worker]; r.start <= now {
			w.Calls++
			if r.end > now {
				w.State, w.FuncName, w.TaskID, w.JobID = "BUSY", f.jobs[r.job].funcs[r.fn].name, f.taskID(r).String(),
					f.jobs[r.job].id.String()
			}
		}
	}
	rows.Total = len(rows.Rows)
	return rows
}
