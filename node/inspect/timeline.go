package inspect

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// traceEvents is how many events of a timeline are sent in one answer.
const traceEvents = 10_000

// answerTimeline sends the peer's history as a Chrome trace, in parts. The query's
// ID, if any, is what to count time from, in Unix nanoseconds.
func (in *Inspector) answerTimeline(a *Asker, q *ipc.Query) (*ipc.Timeline, error) {
	job, err := jobAsked(q)
	if err != nil {
		return nil, err
	}
	others := func(t raygo.TaskID) bool { return !job.IsZero() && t.Job() != job }
	origin := in.born
	if t, err := strconv.ParseInt(q.ID, 10, 64); err == nil {
		origin = time.Unix(0, t)
	}
	ended, _ := in.book.endedSince(0)
	away := in.tellers()
	ended = slices.DeleteFunc(ended, func(a attempt) bool { return others(a.task) || away[a.peer] })
	for i := range ended {
		ended[i].peer = peerNamed(ended[i].peer)
	}
	in.book.mu.Lock()
	spans := make([]span, 0, len(in.book.spans.all))
	in.book.spans.each(func(s *span) {
		if !others(s.note.Task) {
			spans = append(spans, *s)
		}
	})
	in.book.mu.Unlock()
	events := trace(origin, ended, spans)
	if in.looksBack { // nobody else names this lane
		events = append(events, laneName(ownLane, in.id))
	}
	for len(events) > traceEvents {
		a.Part(ipc.Marshal(&ipc.Timeline{Events: events[:traceEvents]}))
		events = events[traceEvents:]
	}
	return &ipc.Timeline{Events: events}, nil
}

// ownLane is the number of this peer's lane. One that ran tasks and does not tell of them
// any more has one with a number made of its ID, the same whoever tells.
const ownLane = 1

func laneOf(peer string) int {
	if peer == "" {
		return ownLane
	}
	return 1_000_000 + int(crc32.ChecksumIEEE([]byte(peer))%1_000_000)
}

func laneName(lane int, peer string) ipc.TraceEvent {
	return ipc.TraceEvent{Name: "process_name", Phase: "M", PID: lane, Args: map[string]string{"name": "peer " + peer}}
}

// trace is an event for each attempt in the lane of its worker, the spans that
// tasks named inside of them, and arrows from parents to children.
func trace(born time.Time, ended []attempt, spans []span) []ipc.TraceEvent {
	events := make([]ipc.TraceEvent, 0, len(ended)+len(spans))
	micros := func(t time.Time) float64 { return float64(t.Sub(born).Nanoseconds()) / 1e3 }
	began := map[raygo.TaskID]*attempt{} // parents, by the attempt that succeeded or was the last
	parents := map[raygo.TaskID]bool{}
	gone := map[string]bool{"": true} // peers whose lanes have names
	for i := range ended {
		parents[ended[i].parent] = true
		if peer := ended[i].peer; !gone[peer] {
			gone[peer] = true
			events = append(events, laneName(laneOf(peer), peer))
		}
	}
	for i := range ended {
		if a := &ended[i]; parents[a.task] && !a.started.IsZero() {
			began[a.task] = a
		}
	}
	for i := range ended {
		a := &ended[i]
		if a.started.IsZero() {
			continue
		}
		start, end := micros(a.started), micros(a.ended)
		events = append(events, ipc.TraceEvent{
			Name: a.function, Cat: "task", Phase: "X", TS: start, Dur: end - start, PID: laneOf(a.peer), TID: a.pid,
			Args: map[string]string{"task_id": a.task.String(), "attempt": fmt.Sprint(a.attempt), "state": a.state.String(), "job_id": a.task.Job().String()},
		})
		if up := began[a.parent]; up != nil && !a.started.Before(up.started) {
			id := fmt.Sprintf("%s.%d", a.task, a.attempt)
			at := min(max(micros(a.created), micros(up.started)), micros(up.ended))
			events = append(events,
				ipc.TraceEvent{Name: "submit", Cat: "flow", Phase: "s", TS: at, PID: laneOf(up.peer), TID: up.pid, ID: id},
				ipc.TraceEvent{Name: "submit", Cat: "flow", Phase: "f", BP: "e", TS: start, PID: laneOf(a.peer), TID: a.pid, ID: id})
		}
	}
	for i := range spans {
		s := &spans[i]
		start := micros(s.note.Start)
		events = append(events, ipc.TraceEvent{
			Name: s.note.Span, Cat: "span", Phase: "X", TS: start, Dur: micros(s.note.End) - start, PID: ownLane, TID: s.pid,
			Args: map[string]string{"task_id": s.note.Task.String()},
		})
	}
	return slices.Clip(events)
}
