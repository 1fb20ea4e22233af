package timeline

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
)

// OwnLane is this peer's process number in a trace. A peer that no longer reports gets a number
// derived from its ID, so all owners agree on it.
const OwnLane = 1

func laneOf(peer string) int {
	if peer == "" {
		return OwnLane
	}
	return 1_000_000 + int(crc32.ChecksumIEEE([]byte(history.PeerID(peer)))%1_000_000)
}

// LaneName is the event that labels a lane with its peer.
func LaneName(lane int, peer string) ipc.TraceEvent {
	return ipc.TraceEvent{Name: "process_name", Phase: "M", PID: lane, Args: map[string]string{"name": "peer " + peer}}
}

// Trace is an event for each attempt in the lane of its worker, the spans that
// tasks named inside of them, and arrows from parents to children.
func Trace(born time.Time, ended []history.Attempt, spans []history.Span) []ipc.TraceEvent {
	events := make([]ipc.TraceEvent, 0, len(ended)+len(spans))
	micros := func(t int64) float64 { return float64(t-born.UnixNano()) / 1e3 }
	began := map[model.TaskID]*history.Attempt{} // parents, by the attempt that succeeded or was the last
	parents := map[model.TaskID]bool{}
	gone := map[string]bool{"": true} // peers whose lanes have names
	for i := range ended {
		parents[ended[i].Parent] = true
		if peer := history.PeerID(ended[i].At()); !gone[peer] {
			gone[peer] = true
			events = append(events, LaneName(laneOf(peer), peer))
		}
	}
	for i := range ended {
		if a := &ended[i]; parents[a.Task] && a.Started != 0 {
			began[a.Task] = a
		}
	}
	for i := range ended {
		a := &ended[i]
		if a.Started == 0 {
			continue
		}
		start, end := micros(a.Started), micros(a.Ended)
		events = append(events, ipc.TraceEvent{
			Name: a.Function, Cat: "task", Phase: "X", TS: start, Dur: end - start, PID: laneOf(a.At()),
			TID: int(a.PID),
			Args: map[string]string{
				"task_id": a.Task.String(), "attempt": fmt.Sprint(a.Number), "state": a.State.String(),
				"job_id": a.Task.Job().String(),
			},
		})
		if up := began[a.Parent]; up != nil && a.Started >= up.Started {
			id := fmt.Sprintf("%x", ipc.AttemptSpan(a.Task, a.Number)) // Perfetto takes one hexadecimal uint64
			at := min(max(micros(a.Created), micros(up.Started)), micros(up.Ended))
			events = append(events,
				ipc.TraceEvent{
					Name: "submit", Cat: "flow", Phase: "s", TS: at, PID: laneOf(up.At()), TID: int(up.PID), ID: id,
				},
				ipc.TraceEvent{
					Name: "submit", Cat: "flow", Phase: "f", BP: "e", TS: start, PID: laneOf(a.At()),
					TID: int(a.PID), ID: id,
				})
		}
	}
	for i := range spans {
		s := &spans[i]
		start := micros(s.Note.Start.UnixNano())
		events = append(events, ipc.TraceEvent{
			Name: s.Note.Span, Cat: "span", Phase: "X", TS: start, Dur: micros(s.Note.End.UnixNano()) - start,
			PID: OwnLane, TID: s.PID,
			Args: map[string]string{"task_id": s.Note.Task.String()},
		})
	}
	return slices.Clip(events)
}

// firstTransferRow is the thread number of the first row of transfers. It is above all process IDs.
const firstTransferRow = 1 << 23

// Transfers is an event for each object that came to this peer. It sorts transfers. Those that overlap get rows of
// their own, since viewers take the events of one row to be nested.
func Transfers(born time.Time, transfers []history.Transfer) (events []ipc.TraceEvent) {
	slices.SortFunc(transfers, func(a, b history.Transfer) int { return cmp.Compare(a.Start, b.Start) })
	var ends []int64 // of the last transfer in each row
	for _, t := range transfers {
		row := slices.IndexFunc(ends, func(end int64) bool { return end <= t.Start })
		if row < 0 {
			row, ends = len(ends), append(ends, 0)
			events = append(events, ipc.TraceEvent{
				Name: "thread_name", Phase: "M", PID: OwnLane, TID: firstTransferRow + row,
				Args: map[string]string{"name": "transfers"},
			})
		}
		ends[row] = t.End
		events = append(events, ipc.TraceEvent{
			Name: "transfer", Cat: "transfer", Phase: "X", PID: OwnLane, TID: firstTransferRow + row,
			TS: float64(t.Start-born.UnixNano()) / 1e3, Dur: float64(t.End-t.Start) / 1e3,
			Args: map[string]string{
				"object_id": t.Object.String(), "bytes": fmt.Sprint(t.Bytes), "from": t.From,
				"job_id": t.Object.Job().String(),
			},
		})
	}
	return events
}
