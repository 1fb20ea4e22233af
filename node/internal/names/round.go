package names

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/node/wire"
)

const (
	answerWait = 2 * time.Second // for one peer; a silent one loses its link soon after
	maxAtOnce  = 64              // peers that one round asks at a time
	maxRounds  = 8               // at once at this peer; another answers only so many questions at a time
)

// round is what the peers have said to one question.
type round struct {
	answers map[string]*wire.NameAnswer
	silent  map[string]error
}

// askEach puts a question to peers, of which this one may be one.
func (s *Service) askEach(ctx context.Context, peers []string, q *wire.NameAsk) *round {
	r := &round{answers: map[string]*wire.NameAnswer{}, silent: map[string]error{}}
	var mu sync.Mutex
	var asking sync.WaitGroup
	room := make(chan struct{}, maxAtOnce)
	for _, id := range peers {
		room <- struct{}{}
		asking.Go(func() {
			defer func() { <-room }()
			a, err := s.ask(ctx, id, q)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				r.silent[id] = err
			} else {
				r.answers[id] = a
			}
		})
	}
	asking.Wait()
	return r
}

func (s *Service) ask(ctx context.Context, id string, q *wire.NameAsk) (*wire.NameAnswer, error) {
	if id == s.Self {
		return s.answer(q), nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	a := &wire.NameAnswer{}
	return a, s.Mesh.Ask(ctx, id, wire.OpName, q, a)
}

func (r *round) add(more *round) {
	maps.Copy(r.answers, more.answers)
	maps.Copy(r.silent, more.silent)
}

// actors are those that were found, each once, the newest first.
func (r *round) actors() (all []wire.NamedActor) {
	for _, a := range r.answers {
		all = append(all, a.Actors...)
	}
	slices.SortFunc(all, newestFirst)
	return slices.CompactFunc(all, func(a, b wire.NamedActor) bool { return a.Actor == b.Actor })
}

// objection says why the answers so far do not let a claim go on, or is empty.
func (r *round) objection() string {
	for _, id := range slices.Sorted(maps.Keys(r.answers)) {
		if why := r.answers[id].Unsure; why != "" {
			return why
		}
	}
	for _, id := range slices.Sorted(maps.Keys(r.silent)) {
		return fmt.Sprintf("peer %s does not answer: %v", id, r.silent[id])
	}
	for _, a := range r.answers {
		if a.Reserved {
			return "another is about to get it"
		}
	}
	return ""
}

// doubt says why there may be actors that the round has not found, or is empty. peers is how many were
// asked, without clients. owner, if there is one, must be among them.
func (r *round) doubt(peers int, owner string) string {
	if why := r.objection(); why != "" {
		return why
	}
	if owner != "" && r.answers[owner] == nil {
		return fmt.Sprintf("peer %s, which owns this job, is unreachable", owner)
	}
	for _, id := range slices.Sorted(maps.Keys(r.answers)) {
		a := r.answers[id]
		if 2*peers < a.Members {
			return fmt.Sprintf("only %d of the %d peers that peer %s counts are reachable", peers, a.Members, id)
		}
		for _, holder := range a.Holders {
			if r.answers[holder] == nil {
				return fmt.Sprintf("peer %s may have it, and is unreachable", holder)
			}
		}
	}
	return ""
}

// try asks once. If doubt is not empty, there is no outcome yet.
func (s *Service) try(ctx context.Context, q *wire.NameAsk) (actors []wire.NamedActor, doubt string) {
	select {
	case s.rounds <- struct{}{}:
		defer func() { <-s.rounds }()
	case <-ctx.Done():
		return nil, "this peer is busy with other names"
	}
	likely, peers, clients := s.whomToAsk(q)
	all := slices.Concat(peers, clients)
	switch q.Step {
	case wire.NameRelease:
		s.askEach(ctx, all, q)
		return nil, ""
	case wire.NameList:
		r := s.askEach(ctx, all, q)
		return r.actors(), r.doubt(len(peers), q.Owner)
	}
	find := *q
	find.Step = wire.NameFind
	if actors = s.askEach(ctx, likely, &find).actors(); len(actors) > 0 {
		return actors, ""
	}
	asked := all
	if q.Step == wire.NameClaim {
		asked = all[:1]
	}
	r := s.askEach(ctx, asked, q)
	if len(r.actors()) == 0 && r.objection() == "" {
		r.add(s.askEach(ctx, all[len(asked):], q))
		asked = all
	}
	actors, doubt = r.actors(), r.doubt(len(peers), q.Owner)
	if q.Step == wire.NameClaim && (len(actors) > 0 || doubt != "") {
		s.askEach(context.WithoutCancel(ctx), asked, releaseOf(q))
	}
	if len(actors) > 0 {
		s.noteFound(q, r)
		return actors, ""
	}
	return nil, doubt
}

// noteFound remembers who has what a round has found, so that the next lookup need not ask all peers.
func (s *Service) noteFound(q *wire.NameAsk, r *round) {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	for id, a := range r.answers {
		if len(a.Actors) > 0 {
			s.members.note(id, keyOf(q))
		}
	}
}

func releaseOf(claim *wire.NameAsk) *wire.NameAsk {
	release := *claim
	release.Step = wire.NameRelease
	return &release
}

// whomToAsk lists the peers in reach with this one, in the same order at each, and the user's clients in
// reach. likely are this peer and those of them that have had the name.
func (s *Service) whomToAsk(q *wire.NameAsk) (likely, peers, clients []string) {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	k := keyOf(q)
	likely = append(s.members.those(func(p *peer) bool { return p.lost.IsZero() && p.mayHave(k) }), s.Self)
	peers = append(s.members.those(func(p *peer) bool { return p.lost.IsZero() }), s.Self)
	slices.Sort(peers)
	for id, user := range s.clients {
		if user == q.User {
			clients = append(clients, id)
		}
	}
	return likely, peers, clients
}
