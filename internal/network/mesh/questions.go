package mesh

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/link"
	"github.com/raygo/raygo/internal/network/wire"
)

// Bounds of questions between peers.
const (
	// maxOpenAsks bounds this peer's questions that are not answered yet.
	maxOpenAsks = 1024
	// maxPeerAsks bounds the questions of one other peer that are being answered here.
	maxPeerAsks = 32
	// A question that may wait longer than pollsAbove is a long poll, as for a followed log. Those have bounds of their
	// own, so that they leave room for all other questions. One log takes a poll at each peer of its job.
	pollsAbove   = MaxAskWait / 2
	maxOpenPolls = 8192
	maxPeerPolls = 256
	// AskWait is how long a question waits for its answer, if its context has no deadline.
	AskWait     = 5 * time.Second
	MaxAskWait  = 10 * time.Minute // the longest that a peer may request, to follow a log
	peerLists   = 4                // concurrent long answers to one peer, for all its programs
	answerParts = 64               // buffered parts of one answer
	// sendTimeout is how long a question or an answer waits for room in a link's queue.
	sendTimeout = 5 * time.Second
)

// ErrPeerGone fails a question whose link has ended.
var ErrPeerGone = errors.New("the peer is gone")

// Question is what another peer asks. Its role allows the Op.
type Question struct {
	*wire.Ask
	From string
	// Lists is a semaphore for the long answers to that peer. Hold a place in it while making one.
	Lists chan struct{}
	Part  func([]byte) // sends a part of the answer before the last
}

// asks are the questions to other peers that are not answered yet, and those of
// others that are being answered.
type asks struct {
	// surveys counts the surveys that this peer has begun.
	surveys atomic.Uint64
	// bypasses counts the slow or silent peers that a survey went around.
	bypasses atomic.Uint64

	mu sync.Mutex
	// next is the ID of the latest question that this peer has asked.
	next uint32
	// open has this peer's unanswered questions, by ID.
	open map[uint32]*askState
	// polls counts the long polls in open.
	polls int
	// serves has the other peers whose questions are being answered here.
	serves map[string]*served
}

// served counts the questions of one other peer that are being answered.
type served struct {
	asks, polls int
	// lists is the Question.Lists of them all.
	lists chan struct{}
}

// askState is one question under way.
type askState struct {
	peer  string
	poll  bool
	parts chan *wire.Answer
	// gone is closed when the link has ended, or when the asker has let parts overflow.
	gone chan struct{}
}

func newAsks() *asks {
	return &asks{open: map[uint32]*askState{}, serves: map[string]*served{}}
}

// begin registers a question to a peer and returns its ID. The caller must call end.
func (a *asks) begin(peer string, wait time.Duration) (uint32, *askState, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	poll := wait > pollsAbove
	switch {
	case poll && a.polls >= maxOpenPolls:
		return 0, nil, model.Fail(model.CodeQueueFull,
			"this peer follows output at other peers %d times, which is the limit: follow fewer logs here",
			maxOpenPolls)
	case poll:
		a.polls++
	case len(a.open)-a.polls >= maxOpenAsks:
		return 0, nil, model.Fail(model.CodeQueueFull, "%d queries to other peers are in flight, which is the limit",
			maxOpenAsks)
	}
	a.next++
	s := &askState{peer: peer, poll: poll, parts: make(chan *wire.Answer, answerParts), gone: make(chan struct{})}
	a.open[a.next] = s
	return a.next, s, nil
}

func (a *asks) end(id uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.remove(id)
}

// remove forgets a question, if it is still open. The mutex is held.
func (a *asks) remove(id uint32) {
	if s := a.open[id]; s != nil && s.poll {
		a.polls--
	}
	delete(a.open, id)
}

// answered passes a part of an answer to the asker. If the asker reads too slowly the question
// fails, because a link must not wait for one reader.
func (a *asks) answered(peer string, m *wire.Answer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.open[m.ID]
	if s == nil || s.peer != peer {
		return
	}
	select {
	case s.parts <- m:
	default:
		a.remove(m.ID)
		close(s.gone)
	}
}

// peerGone fails what was asked of a peer.
func (a *asks) peerGone(peer string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, s := range a.open {
		if s.peer == peer {
			a.remove(id)
			close(s.gone)
		}
	}
}

// AskParts puts a question to a peer and calls each with the parts of the answer.
func (m *Mesh) AskParts(ctx context.Context, peer string, op wire.Op, body []byte, each func([]byte) error) error {
	wait := AskWait
	if t, ok := ctx.Deadline(); ok {
		wait = time.Until(t)
	}
	id, s, err := m.asks.begin(peer, wait)
	if err != nil {
		return err
	}
	defer m.asks.end(id)
	frame, err := wire.Frame(wire.KindAsk,
		&wire.Ask{ID: id, Op: op, Wait: uint32(max(wait, 0).Milliseconds()), Body: body})
	if err == nil {
		err = m.sendControl(ctx, peer, frame)
	}
	if err != nil {
		return fmt.Errorf("ask peer %s: %w", peer, err)
	}
	for {
		select {
		case part := <-s.parts:
			if part.Failure != nil {
				return part.Failure
			}
			if err := each(part.Body); err != nil || !part.More {
				return err
			}
		case <-s.gone:
			if len(s.parts) > 0 {
				continue // a peer may answer and leave at once
			}
			return fmt.Errorf("ask peer %s: %w", peer, ErrPeerGone)
		case <-time.After(wait):
			return fmt.Errorf("ask peer %s: no answer within %s: %w",
				peer, wait.Round(time.Millisecond), context.DeadlineExceeded)
		case <-ctx.Done():
			return fmt.Errorf("ask peer %s: %w", peer, ctx.Err())
		}
	}
}

// Ask puts a question to a peer whose answer is one body.
func (m *Mesh) Ask(ctx context.Context, peer string, op wire.Op, question, into any) error {
	if m == nil {
		return ErrPeerGone
	}
	return m.AskParts(ctx, peer, op, wire.Encoded(question), func(b []byte) error { return wire.Decoded(b, into) })
}

// sendControl sends a frame on a peer's control stream. Answers can be long, so it waits a little
// if the queue is full.
func (m *Mesh) sendControl(ctx context.Context, peer string, frame []byte) error {
	deadline := time.Now().Add(sendTimeout)
	for pause := time.Millisecond; ; pause = backoff.Next(pause, time.Millisecond, 50*time.Millisecond) {
		err := m.Links.Send(peer, link.Control, frame)
		if err == nil {
			m.Links.Flush(peer)
			return nil
		}
		if !errors.Is(err, link.ErrFull) || time.Now().After(deadline) {
			return err
		}
		if !beat.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}

// serve counts a question of another peer until done is called. At the bound it returns a refusal instead.
func (a *asks) serve(self, peer string, wait time.Duration) (lists chan struct{}, done func(), _ *model.Failure) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.serves[peer]
	if s == nil {
		s = &served{lists: make(chan struct{}, peerLists)}
		a.serves[peer] = s
	}
	count, most, what := &s.asks, maxPeerAsks, "questions"
	if wait > pollsAbove {
		count, most, what = &s.polls, maxPeerPolls, "requests to follow output"
	}
	if *count >= most {
		return nil, nil, model.Fail(model.CodeQueueFull,
			"peer %s is already answering %d %s from this peer, its limit", self, most, what)
	}
	*count++
	return s.lists, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		*count--
		if s.asks+s.polls == 0 {
			delete(a.serves, peer)
		}
	}, nil
}

// asked answers a peer's question in a goroutine of its own.
func (m *Mesh) asked(peer string, q *wire.Ask) {
	wait := min(time.Duration(q.Wait)*time.Millisecond, MaxAskWait)
	lists, done, refusal := m.asks.serve(m.id, peer, wait)
	m.work.Go(func() {
		if refusal != nil {
			m.answer(m.ctx, peer, &wire.Answer{ID: q.ID, Failure: refusal})
			return
		}
		defer done()
		ctx, cancel := context.WithTimeout(m.ctx, wait)
		defer cancel()
		part := func(b []byte) { m.answer(ctx, peer, &wire.Answer{ID: q.ID, Body: b, More: true}) }
		body, err := m.reply(ctx, &Question{Ask: q, From: peer, Lists: lists, Part: part})
		last := &wire.Answer{ID: q.ID, Body: body}
		if err != nil {
			last.Body, last.Failure = nil, m.asFailure(err)
		}
		m.answer(ctx, peer, last)
	})
}

// reply checks that the asker's role allows a question, and returns the last part of the answer.
func (m *Mesh) reply(ctx context.Context, q *Question) ([]byte, error) {
	if err := m.mayAsk(q.From, q.Op); err != nil {
		return nil, err
	}
	switch q.Op {
	case wire.OpSurvey:
		return m.answerSurvey(ctx, q)
	case wire.OpImport:
		return m.answerImport(q)
	case wire.OpCallBack:
		return m.answerCallBack(ctx, q)
	}
	return m.cfg.Handler.Reply(ctx, q)
}

// asFailure is an error as the peer that asked gets it.
func (m *Mesh) asFailure(err error) *model.Failure {
	if f, ok := errors.AsType[*model.Failure](err); ok {
		return f
	}
	return model.Fail(model.CodeRefused, "peer %s: %v", m.id, err)
}

// answer sends one part of an answer. If the part cannot be encoded, it sends a failure instead.
func (m *Mesh) answer(ctx context.Context, peer string, a *wire.Answer) {
	frame, err := wire.Frame(wire.KindAnswer, a)
	if err != nil {
		frame, err = wire.Frame(wire.KindAnswer,
			&wire.Answer{ID: a.ID, Failure: model.Fail(model.CodeRefused, "peer %s: %v", m.id, err)})
	}
	if err == nil {
		err = m.sendControl(ctx, peer, frame)
	}
	if err != nil && ctx.Err() == nil {
		m.log.Debug("answer a peer", "peer", peer, "err", err)
	}
}
