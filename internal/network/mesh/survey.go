package mesh

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/network/wire"
)

// A survey asks peers whose links are idle, without waking those links. The question travels along a tree of
// neighbours, and each peer sends the replies of those below it upward in one piece.
//
// The peers in between may have other rights than the asker. So a survey carries only what every member may
// see. A peer that has more to say replies that it wants to be asked directly.

// Bounds of questions to many peers.
const (
	maxAskedAtOnce = 64 // by one AskEach, or for one survey at one peer
	// bypassAfter is how long a peer may take to confirm a survey. Then those below it are asked in its place.
	bypassAfter = 700 * time.Millisecond
	// repliesEvery is how long a reply waits for others to travel with, while some are missing.
	repliesEvery = 100 * time.Millisecond
	maxReply     = 256 << 10 // bytes of one peer's reply
	maxReplies   = 1 << 20   // bytes at which the replies that have come are sent on
)

// ErrAskDirectly is a Handler's reply to a survey if the answer is not for other peers to carry.
var ErrAskDirectly = errors.New("ask this peer directly")

// AskEach puts one question to several peers at the same time, and waits up to wait for each. It calls part with the
// parts of their answers, one call at a time. It returns the errors of those that refused or did not answer.
func (m *Mesh) AskEach(
	ctx context.Context, peers []string, op wire.Op, body []byte, wait time.Duration,
	part func(peer string, body []byte) error,
) map[string]error {
	if len(peers) == 0 {
		return nil
	}
	var (
		mu     sync.Mutex // guards errs, and is held while part runs
		errs   = map[string]error{}
		asking sync.WaitGroup
		slots  = make(chan struct{}, maxAskedAtOnce)
	)
	take := func(peer string, body []byte) error {
		mu.Lock()
		defer mu.Unlock()
		return part(peer, body)
	}
	end := func(peer string, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			errs[peer] = err
		}
	}
	askDirectly := func(peer string) {
		asking.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(ctx, wait)
			defer cancel()
			end(peer, m.AskParts(ctx, peer, op, body, func(b []byte) error { return take(peer, b) }))
		})
	}

	tree, surveyed := m.planSurvey(peers, op)
	for _, peer := range peers {
		if !surveyed[peer] {
			askDirectly(peer)
		}
	}
	if len(surveyed) > 0 {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		m.asks.surveys.Add(1)
		q := &wire.SurveyAsk{Op: op, Body: body, Tree: tree}
		replied := map[string]bool{}
		m.collect(ctx, q, func(r *wire.Reply) {
			replied[r.Peer] = true
			switch {
			case r.Directly:
				askDirectly(r.Peer)
			case r.Failure != nil:
				end(r.Peer, r.Failure)
			default:
				end(r.Peer, take(r.Peer, r.Body))
			}
		})
		for peer := range surveyed {
			if !replied[peer] {
				end(peer, fmt.Errorf("ask peer %s through its neighbours: no reply within %s", peer, wait))
			}
		}
	}
	asking.Wait()
	return errs
}

// planSurvey chooses which of the peers are asked along a tree, and returns the tree and those peers. Queries are
// polled, so they also spare a link that only waits to go idle: each direct question would restart its timer.
func (m *Mesh) planSurvey(peers []string, op wire.Op) (tree []wire.Branch, surveyed map[string]bool) {
	if len(peers) < 2 {
		return nil, nil
	}
	polled := op == wire.OpQuery || op == wire.OpLook
	var spared []string
	for _, peer := range peers {
		if m.IsIdle(peer) || polled && !(*linkHandler)(m).Needs(peer) {
			spared = append(spared, peer)
		}
	}
	if len(spared) == 0 {
		return nil, nil
	}
	tree, surveyed = m.roster.surveyTree(spared), map[string]bool{}
	for _, branch := range tree {
		if branch.Asked {
			surveyed[branch.Peer] = true
		}
	}
	return tree, surveyed
}

// collector gets the replies of the peers below this one in the tree of a survey.
type collector struct {
	m        *Mesh
	question *wire.SurveyAsk
	// asking counts the questions to children that are under way, and slots limits them to maxAskedAtOnce.
	asking sync.WaitGroup
	slots  chan struct{}
	done   context.CancelFunc // ends what is under way once all have replied

	mu sync.Mutex // guards missing, and is held while take runs
	// missing has the asked peers that have not replied yet. It also filters duplicates: a reply may come twice,
	// through a slow peer and around it.
	missing map[string]bool
	take    func(*wire.Reply)
}

// collect passes a survey on to this peer's children. It calls take once for each peer below that replies, one
// call at a time.
func (m *Mesh) collect(ctx context.Context, q *wire.SurveyAsk, take func(*wire.Reply)) {
	ctx, done := context.WithCancel(ctx)
	defer done()
	c := &collector{
		m: m, question: q, slots: make(chan struct{}, maxAskedAtOnce), done: done,
		missing: map[string]bool{}, take: take,
	}
	for _, below := range q.Tree[1:] {
		if below.Asked {
			c.missing[below.Peer] = true
		}
	}
	c.askChildren(ctx, q.Tree)
	c.asking.Wait()
}

func (c *collector) askChildren(ctx context.Context, tree []wire.Branch) {
	for _, child := range subtrees(tree) {
		c.asking.Go(func() { c.ask(ctx, child) })
	}
}

// ask asks the root of a tree. If that fails or is slow to confirm, it asks the root's children too, so a silent
// peer does not hide those below it.
func (c *collector) ask(ctx context.Context, tree []wire.Branch) {
	c.slots <- struct{}{}
	defer func() { <-c.slots }()
	if ctx.Err() != nil {
		return
	}
	bypass := sync.OnceFunc(func() {
		if len(tree) > 1 && ctx.Err() == nil {
			c.m.asks.bypasses.Add(1)
			c.askChildren(ctx, tree)
		}
	})
	slow, confirmed := time.AfterFunc(bypassAfter, bypass), false
	body := wire.Encoded(&wire.SurveyAsk{Op: c.question.Op, Body: c.question.Body, Tree: tree})
	err := c.m.AskParts(ctx, tree[0].Peer, wire.OpSurvey, body, func(b []byte) error {
		confirmed = confirmed || slow.Stop()
		return c.takePart(b)
	})
	// If the timer has fired, this waits for it: nothing may be added to c.asking after the last ask has ended.
	if err != nil || !confirmed {
		bypass()
	}
}

// takePart passes on the new replies in one part of a child's answer, and ends the survey when none is missing.
func (c *collector) takePart(body []byte) error {
	var a wire.SurveyAnswer
	if err := wire.Decoded(body, &a); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range a.Replies {
		r := &a.Replies[i]
		if c.missing[r.Peer] {
			delete(c.missing, r.Peer)
			c.take(r)
		}
	}
	if len(c.missing) == 0 {
		c.done()
	}
	return nil
}

// answerSurvey replies for this peer, and passes on the replies of those below it.
func (m *Mesh) answerSurvey(ctx context.Context, q *Question) ([]byte, error) {
	var survey wire.SurveyAsk
	if err := wire.Decoded(q.Body, &survey); err != nil {
		return nil, err
	}
	if len(survey.Tree) == 0 || survey.Tree[0].Peer != m.id {
		return nil, errors.New("the tree of the survey does not begin with this peer")
	}
	if len(survey.Tree) > 1 {
		q.Part(wire.Encoded(&wire.SurveyAnswer{}))
	}

	replies := make(chan *wire.Reply)
	var replying sync.WaitGroup
	if survey.Tree[0].Asked {
		replying.Go(func() { replies <- m.ownReply(ctx, q, &survey) })
	}
	replying.Go(func() { m.collect(ctx, &survey, func(r *wire.Reply) { replies <- r }) })
	go func() {
		replying.Wait()
		close(replies)
	}()

	tick := time.NewTicker(repliesEvery)
	defer tick.Stop()
	var waiting wire.SurveyAnswer
	for size := 0; ; {
		select {
		case r, more := <-replies:
			if !more {
				return wire.Encoded(&waiting), nil
			}
			waiting.Replies = append(waiting.Replies, *r)
			size += len(r.Body)
			if size < maxReplies {
				continue
			}
		case <-tick.C:
		}
		if len(waiting.Replies) > 0 {
			q.Part(wire.Encoded(&waiting))
			waiting.Replies, size = nil, 0
		}
	}
}

// ownReply has the Handler answer a survey.
func (m *Mesh) ownReply(ctx context.Context, from *Question, survey *wire.SurveyAsk) *wire.Reply {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	q := &Question{
		Ask: &wire.Ask{Op: survey.Op, Body: survey.Body}, From: from.From, Lists: from.Lists,
		Part: func([]byte) { cancel(ErrAskDirectly) },
	}
	body, err := m.cfg.Handler.ReplyToSurvey(ctx, q)
	switch {
	case errors.Is(err, ErrAskDirectly), errors.Is(context.Cause(ctx), ErrAskDirectly), len(body) > maxReply:
		return &wire.Reply{Peer: m.id, Directly: true}
	case err != nil:
		return &wire.Reply{Peer: m.id, Failure: m.asFailure(err)}
	}
	return &wire.Reply{Peer: m.id, Body: body}
}
