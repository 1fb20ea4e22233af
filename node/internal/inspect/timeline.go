package inspect

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/timeline"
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
	others := func(t model.TaskID) bool { return !job.IsZero() && t.Job() != job }
	origin := in.born
	if t, err := strconv.ParseInt(q.ID, 10, 64); err == nil {
		origin = time.Unix(0, t)
	}
	ended := in.book.Attempts()
	away := in.linked()
	ended = slices.DeleteFunc(ended, func(a history.Attempt) bool { return others(a.Task) || away[a.At()] })
	spans, _, transfers := in.book.Recent(math.MinInt64)
	spans = slices.DeleteFunc(spans, func(s history.Span) bool { return others(s.Note.Task) })
	slices.Reverse(spans)
	events := timeline.Trace(origin, ended, spans)
	transfers = slices.DeleteFunc(transfers, func(t history.Transfer) bool { return others(t.Object.Task()) })
	events = append(events, timeline.Transfers(origin, transfers)...)
	if in.archived { // nobody else names this lane
		events = append(events, timeline.LaneName(timeline.OwnLane, in.id))
	}
	for len(events) > traceEvents {
		a.Part(ipc.Marshal(&ipc.Timeline{Events: events[:traceEvents]}))
		events = events[traceEvents:]
	}
	lost := in.book.Dropped(job)
	// Its owner and its executor both have an attempt, so attempts are counted as in lists, at one of them.
	dropped := ipc.Dropped{Attempts: in.forgotten(job, away), Spans: lost.Spans, Transfers: lost.Transfers}
	return &ipc.Timeline{Events: events, Peers: in.alone(), Dropped: dropped}, nil
}

// timeline joins the histories of all peers, each in a lane of its own.
func (g *gathering) timeline(ctx context.Context, a *Asker) (*ipc.Timeline, error) {
	g.q = &ipc.Query{Op: ipc.QueryTimeline, ID: fmt.Sprint(g.in.born.UnixNano()), Filters: g.q.Filters}
	lanes := map[string]int{g.in.id: timeline.OwnLane}
	for i, peer := range slices.Sorted(slices.Values(g.peers)) {
		lanes[peer] = i + 2
	}
	last := here[ipc.Timeline](ctx, g, a)
	if last == nil {
		return nil, g.err
	}
	for peer, lane := range lanes {
		last.Events = append(last.Events, timeline.LaneName(lane, peer))
	}
	each(ctx, g, gatherWait, func(peer string, part *ipc.Timeline) {
		for i := range part.Events {
			if part.Events[i].PID == timeline.OwnLane {
				part.Events[i].PID = lanes[peer]
			}
		}
		last.Dropped.Add(part.Dropped)
		part.Dropped = ipc.Dropped{}
		a.Part(ipc.Marshal(part))
	})
	last.Peers = g.answered()
	return last, nil
}

// barsSent is how many bars of a stream go to another peer at once.
const barsSent = 10_000

// stream draws what this peer's workers did, and do now.
func (in *Inspector) stream(a *Asker, q *ipc.Query) (*ipc.Stream, error) {
	job, err := jobIn(q)
	if err != nil {
		return nil, err
	}
	s := timeline.NewScene(q, job)
	in.state.Lock()
	for _, v := range in.core.Workers() {
		if w, ok := in.state.Worker(v.ID); ok {
			if in.isIdleActor(&v) {
				v.Task = model.TaskID{}
			}
			s.Worker(&v, w.Quiet, w.WaitsSince)
		}
	}
	in.state.Unlock()
	away := in.linked()
	s.Book(in.book, away, in.seesInto(a))
	stream, totals := s.Stream(in.id), in.book.Tallies(nil)
	stream.First, stream.Dropped = totals.First, in.book.DroppedSince(job, stream.From.UnixNano())
	if totals.First.After(stream.From) {
		stream.Missing = totals.Missing
		if totals.Dropped > 0 {
			stream.Missing += in.forgotten(job, away)
		}
	}
	return stream, nil
}

// stream joins the streams of all peers. This peer's clock sets the window.
func (g *gathering) stream(ctx context.Context, a *Asker) (*ipc.Stream, error) {
	s := timeline.NewScene(g.q, model.JobID{})
	g.q = s.Share(*g.q, 1+len(g.peers))
	peers, err := join(ctx, g, a, s.Add)
	if err != nil {
		return nil, err
	}
	all := s.Joined()
	all.Peers = peers
	return all, nil
}

// sendLanes sends the lanes of a long answer to the peer that asked, and returns the last ones.
func sendLanes(a *Asker, s *ipc.Stream) []ipc.Lane {
	first, bars := 0, 0
	for i := range s.Lanes {
		bars += len(s.Lanes[i].Bars)
		if bars > barsSent && i > first {
			a.Part(ipc.Marshal(&ipc.Stream{Functions: s.Functions, Lanes: s.Lanes[first:i]}))
			first, bars = i, len(s.Lanes[i].Bars)
		}
	}
	return s.Lanes[first:]
}
