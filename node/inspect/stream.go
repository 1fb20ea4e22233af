package inspect

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sdk/ipc"
)

// Bounds of a stream.
const (
	streamSpan  = time.Minute // up to now, if the question does not say
	streamWidth = 1_000       // columns, likewise
	maxWidth    = 10_000
	maxLanes    = 500 // of one peer; those that did nothing for longest are left out
	maxBars     = 60_000
	barsSent    = 10_000 // at once, to another peer
)

// scene is a stream that is being drawn: what happened here between two moments.
type scene struct {
	from, to, now, column int64 // Unix nanoseconds
	most                  int   // bars
	job                   raygo.JobID
	lanes                 map[laneKey]*lane
	order                 []*lane // those that did something last come first
	functions             map[string]int
	stream                *ipc.Stream

	// What was looked up last. Attempts in a row mostly have one worker and one function.
	lastLane     *lane
	lastFunction int
}

// laneKey is a worker of this peer or, if it tells nothing any more, of another one. Process 0
// has what was brought here. Below 0 are workers of peers that were lost with what they ran:
// nobody was told of their processes.
type laneKey struct {
	peer string
	pid  int
}

// lane is what one worker did.
type lane struct {
	laneKey
	next int64 // when what it did after that began

	ran, waits, spans drawing
}

func (l *lane) drawings() []*drawing { return []*drawing{&l.ran, &l.waits, &l.spans} }

// stream draws what this peer's workers did, and do now.
func (in *Inspector) stream(a *Asker, q *ipc.Query) (*ipc.Stream, error) {
	job, err := jobIn(q)
	if err != nil {
		return nil, err
	}
	s := newScene(q, job)
	in.state.Lock()
	for _, v := range in.core.Workers() {
		if w, ok := in.state.Worker(v.ID); ok {
			s.worker(&v, w.Quiet, w.WaitsSince)
		}
	}
	in.state.Unlock()
	away := in.tellers()
	s.history(in.book, away)
	sees := in.seesInto(a.Caller)
	in.book.mu.Lock()
	first, dropped, missing := in.book.attempts.first(), in.book.attempts.dropped(), in.book.missing
	since := s.from - int64(time.Minute) // they are noted in about the order of their ends
	spans := in.book.spans.newest(func(v *span) bool { return v.note.End.UnixNano() >= since })
	waits := in.book.waits.newest(func(v *waited) bool { return v.end >= since })
	transfers := in.book.transfers.newest(func(v *transfer) bool { return v.end >= since })
	in.book.mu.Unlock()
	if s.stream.First = first; first.After(s.stream.From) {
		if s.stream.Missing = missing; dropped > 0 {
			s.stream.Missing += in.forgotten(job, away)
		}
	}
	for i := range waits {
		w := &waits[i]
		s.within(int(w.pid), stretch{start: w.start, end: w.end, function: -1, kind: ipc.BarWaited, task: w.task})
	}
	for i := range spans {
		if note := &spans[i].note; sees(note.Task.Job().String()) { // its name is in the words of the program
			s.within(spans[i].pid, stretch{
				start: note.Start.UnixNano(), end: note.End.UnixNano(), function: s.function(note.Span), kind: ipc.BarSpan, task: note.Task, attempt: note.Attempt,
			})
		}
	}
	for i := range transfers {
		if t := &transfers[i]; s.shows(t.object.Job(), t.start, t.end) {
			s.lane(laneKey{}).ran.add(stretch{start: t.start, end: t.end, function: -1, kind: ipc.BarTransfer, bytes: t.bytes})
		}
	}
	return s.answer(in.id), nil
}

func newScene(q *ipc.Query, job raygo.JobID) *scene {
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

func blankScene(from, to, column int64, job raygo.JobID) *scene {
	return &scene{
		from: from, to: to, column: column, job: job, lanes: map[laneKey]*lane{}, functions: map[string]int{},
		stream: &ipc.Stream{Functions: []string{}, Lanes: []ipc.Lane{}, Peers: ipc.Asked{Asked: 1, Answered: 1}},
	}
}

func (s *scene) lane(k laneKey) *lane {
	if s.lastLane != nil && s.lastLane.laneKey == k {
		return s.lastLane
	}
	l := s.lanes[k]
	if l == nil {
		l = &lane{laneKey: k, next: math.MaxInt64, ran: drawing{column: s.column}, waits: drawing{column: s.column}, spans: drawing{column: s.column}}
		s.lanes[k] = l
		s.order = append(s.order, l)
	}
	s.lastLane = l
	return l
}

func (s *scene) function(name string) int {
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
func (s *scene) shows(job raygo.JobID, start, end int64) bool {
	return start < s.to && end >= s.from && (s.job.IsZero() || s.job == job)
}

// worker has a lane while it lives, with what it runs now.
func (s *scene) worker(w *sched.WorkerView, quiet bool, waitsSince int64) {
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
	l.ran.add(stretch{start: l.next, end: s.now, function: s.function(w.Func), kind: ipc.BarRunning, task: w.Task, attempt: w.Attempt})
	if waitsSince > 0 {
		l.waits.add(stretch{start: waitsSince, end: s.now, function: -1, kind: ipc.BarWaited, task: w.Task})
	}
}

// ended draws an attempt that ran here. The ends of several are noted at one moment when they
// come together, but the worker ran one after the other.
func (s *scene) ended(r *record) {
	if r.started == 0 || r.pid == 0 && r.peer == nil || !s.job.IsZero() && r.task.Job() != s.job {
		return
	}
	k := laneKey{pid: int(r.pid)}
	if r.peer != nil {
		k.peer = peerNamed(*r.peer)
	}
	if k.pid == 0 && !s.lost(&k, r.ended) {
		return
	}
	l := s.lane(k)
	end := min(r.ended, l.next)
	l.next = end - (r.ended - r.started)
	if l.next >= s.to {
		return
	}
	kind := ipc.BarRan
	if r.state == raygo.Failed {
		kind = ipc.BarFailed
	}
	l.ran.add(stretch{start: l.next, end: end, function: s.function(r.function), kind: kind, task: r.task, attempt: r.attempt})
}

// lost finds a worker of a lost peer that could have run something up to that moment.
func (s *scene) lost(k *laneKey, end int64) bool {
	for k.pid = -1; k.pid >= -maxLanes; k.pid-- {
		if l := s.lanes[*k]; l == nil || l.next >= end {
			return true
		}
	}
	return false
}

// within draws what a task did in its run.
func (s *scene) within(pid int, what stretch) {
	if l := s.lanes[laneKey{pid: pid}]; l != nil && s.shows(what.task.Job(), what.start, what.end) {
		if what.kind == ipc.BarSpan {
			l.spans.add(what)
		} else {
			l.waits.add(what)
		}
	}
}

func (s *scene) answer(peer string) *ipc.Stream {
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
		s.stream.Lanes = append(s.stream.Lanes, ipc.Lane{PeerID: cmp.Or(l.peer, peer), PID: l.pid, Bars: slices.Concat(l.ran.bars(s.from), l.waits.bars(s.from), l.spans.bars(s.from))})
	}
	slices.SortFunc(s.stream.Lanes, func(a, b ipc.Lane) int { return cmp.Compare(a.PID, b.PID) })
	return s.stream
}

// smooth says how many bars there are now.
func (s *scene) smooth() (bars int) {
	for _, l := range s.order {
		for _, d := range l.drawings() {
			d.smooth()
			bars += len(d.marks)
		}
	}
	return bars
}

// stream joins those of all peers, by this one's clock.
func (g *gathering) stream(ctx context.Context, a *Asker) (*ipc.Stream, error) {
	s := newScene(g.q, raygo.JobID{})
	asked := *g.q
	asked.From, asked.To, asked.Limit = s.stream.From, s.stream.To, max(s.most/(1+len(g.peers)), 100)
	g.q = &asked
	own := here[ipc.Stream](ctx, g, a)
	if own == nil {
		return nil, g.err
	}
	add := func(_ string, part *ipc.Stream) {
		for i := range part.Lanes {
			for k := range part.Lanes[i].Bars {
				if b := &part.Lanes[i].Bars[k]; b.Function >= 0 && b.Function < len(part.Functions) {
					b.Function = s.function(part.Functions[b.Function])
				} else {
					b.Function = -1
				}
			}
		}
		s.stream.Lanes = append(s.stream.Lanes, part.Lanes...)
		s.stream.Total += part.Total
		s.stream.Missing += part.Missing
		if !part.First.IsZero() && (s.stream.First.IsZero() || part.First.Before(s.stream.First)) {
			s.stream.First = part.First
		}
	}
	add("", own)
	each(ctx, g, gatherWait, add)
	slices.SortStableFunc(s.stream.Lanes, func(a, b ipc.Lane) int { return strings.Compare(a.PeerID, b.PeerID) })
	s.stream.Peers = g.answered()
	return s.stream, nil
}

// sendLanes sends the lanes of a long answer to the peer that asked, and returns the last ones.
func sendLanes(a *Asker, s *ipc.Stream) []ipc.Lane {
	first, bars := 0, 0
	for i := range s.Lanes {
		if bars += len(s.Lanes[i].Bars); bars > barsSent && i > first {
			a.Part(ipc.Marshal(&ipc.Stream{Functions: s.Functions, Lanes: s.Lanes[first:i]}))
			first, bars = i, len(s.Lanes[i].Bars)
		}
	}
	return s.Lanes[first:]
}
