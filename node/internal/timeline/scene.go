// Package timeline builds timelines of when and where tasks ran. A [Scene] is the dashboard's stream: a lane for
// each worker, with a bounded number of bars however many tasks ran. [Trace] is the same history in Chrome's trace
// format, with an event for each attempt.
package timeline

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/sched"
)

// Bounds of a stream.
const (
	streamSpan  = time.Minute // default window, up to now
	streamWidth = 1_000       // default number of columns
	maxWidth    = 10_000
	maxLanes    = 500 // per peer; the least recently active are left out
	maxBars     = 60_000
)

// Scene is a stream that is being drawn: what happened here between two moments.
type Scene struct {
	// from, to and now are Unix times in nanoseconds. column is the width of one column, also in nanoseconds.
	from, to, now, column int64
	// most is the greatest number of bars to draw.
	most  int
	job   model.JobID
	lanes map[laneKey]*lane
	order []*lane // most recently active first
	// functions maps a function's name to its index in stream.Functions.
	functions map[string]int
	stream    *ipc.Stream

	// What was looked up last. Attempts in a row mostly have one worker and one function.
	lastLane     *lane
	lastFunction int
}

// laneKey names a lane: a worker of this peer, or of a peer that no longer reports. PID 0 is the
// lane of transfers. Negative PIDs stand in for the unknown workers of a lost peer.
type laneKey struct {
	peer string
	pid  int
}

// lane is what one worker did.
type lane struct {
	laneKey
	next int64 // start of the earliest run drawn so far; drawing goes backwards

	ran, waits, spans drawing
}

func (l *lane) drawings() []*drawing { return []*drawing{&l.ran, &l.waits, &l.spans} }

// Book draws what has ended. Call it after Worker. It leaves out the attempts of the peers in away,
// which draw their own, and the spans of jobs for which sees is false.
func (s *Scene) Book(b *history.Book, away map[string]bool, sees func(job string) bool) {
	s.attempts(b, away)
	spans, waits, transfers := b.Recent(s.from - int64(time.Minute)) // their order is only rough
	for i := range waits {
		w := &waits[i]
		s.within(int(w.PID), stretch{start: w.Start, end: w.End, function: -1, kind: ipc.BarWaited, task: w.Task})
	}
	for i := range spans {
		if note := &spans[i].Note; sees(note.Task.Job().String()) {
			// a span's name comes from the program, so it is private
			s.within(spans[i].PID, stretch{
				start: note.Start.UnixNano(), end: note.End.UnixNano(), function: s.function(note.Span),
				kind: ipc.BarSpan, task: note.Task, attempt: note.Attempt,
			})
		}
	}
	for i := range transfers {
		if t := &transfers[i]; s.shows(t.Object.Job(), t.Start, t.End) {
			s.lane(laneKey{}).ran.add(stretch{
				start: t.Start, end: t.End, function: -1, kind: ipc.BarTransfer, bytes: t.Bytes,
			})
		}
	}
}

// NewScene returns an empty scene for the window and width of q. A zero job means all jobs.
func NewScene(q *ipc.Query, job model.JobID) *Scene {
	now := time.Now()
	to := q.To
	if to.IsZero() {
		to = now
	}
	from := q.From
	if from.IsZero() || !from.Before(to) {
		from = to.Add(-streamSpan)
	}
	width := min(max(cmp.Or(q.Width, streamWidth), 1), maxWidth)
	s := blankScene(from.UnixNano(), to.UnixNano(), max(int64(to.Sub(from))/int64(width), 1), job)
	s.now, s.most = now.UnixNano(), cmp.Or(max(q.Limit, 0), maxBars)
	s.stream.From, s.stream.To = from, to
	return s
}

func blankScene(from, to, column int64, job model.JobID) *Scene {
	return &Scene{
		from: from, to: to, column: column, job: job, lanes: map[laneKey]*lane{}, functions: map[string]int{},
		stream: &ipc.Stream{Functions: []string{}, Lanes: []ipc.Lane{}, Peers: ipc.Asked{Asked: 1, Answered: 1}},
	}
}

func (s *Scene) lane(k laneKey) *lane {
	if s.lastLane != nil && s.lastLane.laneKey == k {
		return s.lastLane
	}
	l := s.lanes[k]
	if l == nil {
		l = &lane{
			laneKey: k, next: math.MaxInt64, ran: drawing{column: s.column}, waits: drawing{column: s.column},
			spans: drawing{column: s.column},
		}
		s.lanes[k] = l
		s.order = append(s.order, l)
	}
	s.lastLane = l
	return l
}

// function returns the index of name in the stream's list of functions, adding it if it is new.
func (s *Scene) function(name string) int {
	if names := s.stream.Functions; len(names) > 0 && names[s.lastFunction] == name {
		return s.lastFunction
	}
	i, ok := s.functions[name]
	if !ok {
		i = len(s.stream.Functions)
		s.functions[name] = i
		s.stream.Functions = append(s.stream.Functions, name)
	}
	s.lastFunction = i
	return i
}

// shows reports whether something belongs into the picture.
func (s *Scene) shows(job model.JobID, start, end int64) bool {
	return start < s.to && end >= s.from && (s.job.IsZero() || s.job == job)
}

// Worker gives a living worker a lane, and draws the task that it runs now.
func (s *Scene) Worker(w *sched.WorkerView, quiet bool, waitsSince int64) {
	if w.PID == 0 || !s.job.IsZero() && w.Job != s.job {
		return
	}
	l := s.lane(laneKey{pid: w.PID})
	if w.Task.IsZero() || w.Began.IsZero() {
		return
	}
	l.next = w.Began.UnixNano()
	if quiet || l.next >= s.to {
		return
	}
	l.ran.add(stretch{
		start: l.next, end: s.now, function: s.function(w.Func), kind: ipc.BarRunning, task: w.Task, attempt: w.Attempt,
	})
	if waitsSince > 0 {
		l.waits.add(stretch{start: waitsSince, end: s.now, function: -1, kind: ipc.BarWaited, task: w.Task})
	}
}

// ended draws an attempt. Results that arrive together share an end time, so they are shifted back
// to follow one another.
func (s *Scene) ended(r *history.Attempt) {
	if r.Started == 0 || r.PID == 0 && r.Peer == nil || !s.job.IsZero() && r.Task.Job() != s.job {
		return
	}
	k := laneKey{pid: int(r.PID)}
	if r.Peer != nil {
		k.peer = history.PeerID(*r.Peer)
	}
	if k.pid == 0 && !s.lost(&k, r.Ended) {
		return
	}
	l := s.lane(k)
	end := min(r.Ended, l.next)
	l.next = end - (r.Ended - r.Started)
	if l.next >= s.to {
		return
	}
	kind := ipc.BarRan
	if r.State == model.Failed {
		kind = ipc.BarFailed
	}
	l.ran.add(stretch{
		start: l.next, end: end, function: s.function(r.Function), kind: kind, task: r.Task, attempt: r.Number,
	})
}

// lost picks a stand-in lane of a lost peer that is free until end.
func (s *Scene) lost(k *laneKey, end int64) bool {
	for k.pid = -1; k.pid >= -maxLanes; k.pid-- {
		if l := s.lanes[*k]; l == nil || l.next >= end {
			return true
		}
	}
	return false
}

// within draws a span or a wait inside a task's run.
func (s *Scene) within(pid int, what stretch) {
	if l := s.lanes[laneKey{pid: pid}]; l != nil && s.shows(what.task.Job(), what.start, what.end) {
		if what.kind == ipc.BarSpan {
			l.spans.add(what)
		} else {
			l.waits.add(what)
		}
	}
}

// Stream finishes the drawing, made coarser until it has few enough bars. peer is this peer.
func (s *Scene) Stream(peer string) *ipc.Stream {
	s.stream.Total = len(s.order)
	s.order = s.order[:min(len(s.order), maxLanes)]
	for column := s.column; s.smooth() > max(s.most, 2*len(s.order)); {
		column *= 2
		for _, l := range s.order {
			for _, d := range l.drawings() {
				d.coarsen(column)
			}
		}
	}
	for _, l := range s.order {
		s.stream.Lanes = append(s.stream.Lanes, ipc.Lane{
			PeerID: cmp.Or(l.peer, peer), PID: l.pid,
			Bars: slices.Concat(l.ran.bars(s.from), l.waits.bars(s.from), l.spans.bars(s.from)),
		})
	}
	slices.SortFunc(s.stream.Lanes, func(a, b ipc.Lane) int { return cmp.Compare(a.PID, b.PID) })
	return s.stream
}

// smooth smooths all lanes and returns the number of bars.
func (s *Scene) smooth() (bars int) {
	for _, l := range s.order {
		for _, d := range l.drawings() {
			d.smooth()
			bars += len(d.marks)
		}
	}
	return bars
}
