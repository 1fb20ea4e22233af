package names

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/remotes"
)

const (
	// answerWait is how long a survey waits for one peer's answer. The next survey asks that peer
	// again.
	answerWait = 2 * time.Second
	// maxSurveys is how many surveys this peer runs at a time, since another peer answers only so
	// many questions at once.
	maxSurveys = 8
)

// survey has the answers of several peers to one question, by peer. A peer that did not answer has
// no entry.
type survey struct{ answers map[string]*wire.NameAnswer }

// askAbout returns the question that other peers are asked about a name.
func askAbout(k msg.Key) *wire.NameAsk {
	return &wire.NameAsk{
		Step: wire.NameFind, User: k.User, Namespace: k.Namespace, Name: k.Name, Group: k.Kind == msg.GroupKey,
	}
}

// holderOf returns the first of some actors or groups, or nil.
func holderOf(found []wire.NamedActor) *msg.NameHolder {
	if len(found) == 0 {
		return nil
	}
	return &msg.NameHolder{ID: found[0].Actor, Unordered: found[0].Unordered, Meta: found[0].Meta}
}

func (s *Service) isClient(id string) bool { return s.Mesh.RoleOf(id) != member.RolePeer }

// everyone lists this peer, the linked peers, and the linked clients of a user.
func (s *Service) everyone(user string) []string {
	isStranger := func(id string) bool { return s.isClient(id) && s.Mesh.UserOf(id) != user }
	return append(slices.DeleteFunc(s.Mesh.Linked(), isStranger), s.Self)
}

// askEach puts a question to peers, of which this one may be one.
func (s *Service) askEach(ctx context.Context, peers []string, q *wire.NameAsk) *survey {
	r := &survey{answers: map[string]*wire.NameAnswer{}}
	select {
	case s.surveys <- struct{}{}:
		defer func() { <-s.surveys }()
	case <-ctx.Done():
		return r
	}
	isSelf := func(id string) bool { return id == s.Self }
	if slices.ContainsFunc(peers, isSelf) {
		r.answers[s.Self] = s.answer(q)
	}
	take := func(id string, body []byte) error {
		a := &wire.NameAnswer{}
		if err := wire.Decoded(body, a); err != nil {
			return err
		}
		r.answers[id] = a
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(peers), isSelf)
	for id, err := range s.Mesh.AskEach(ctx, others, wire.OpName, wire.Encoded(q), answerWait, take) {
		s.Logger.Debug("ask about names", "peer", id, "err", err)
	}
	return r
}

// actors are those that were found, each once.
func (r *survey) actors() (all []wire.NamedActor) {
	for _, a := range r.answers {
		all = append(all, a.Actors...)
	}
	slices.SortFunc(all, func(a, b wire.NamedActor) int { return bytes.Compare(a.Actor[:], b.Actor[:]) })
	return slices.CompactFunc(all, func(a, b wire.NamedActor) bool { return a.Actor == b.Actor })
}

// whyIncomplete says why a survey may have missed something, or returns "" if it is complete. A
// complete survey has answers from the needed peers, and from every owner that an answer names,
// except those that are gone.
func (s *Service) whyIncomplete(r *survey, needed []string) string {
	for _, id := range slices.Sorted(maps.Keys(r.answers)) {
		a := r.answers[id]
		if a.Unsure != "" {
			return a.Unsure
		}
		needed = slices.Concat(needed, a.Holders)
	}
	if r.answers[s.Self] == nil {
		return "this peer is busy with other names"
	}
	s.Loop.Lock()
	defer s.Loop.Unlock()
	for _, id := range needed {
		if id != "" && r.answers[id] == nil && !s.Loop.Core().Presence(id).Gone() {
			return fmt.Sprintf("peer %s may have it, and does not answer", id)
		}
	}
	return ""
}

// askThroughPeer has a peer make a survey for a client, which has no links to other clients.
func (w *wait) askThroughPeer(q *wire.NameAsk) ([]wire.NamedActor, error) {
	all := *q
	all.All = true
	var a wire.NameAnswer
	var refusal error
	err := w.retry(func() string {
		peers := slices.DeleteFunc(w.Mesh.Linked(), w.isClient)
		if len(peers) == 0 {
			return "no peer is reachable"
		}
		if connected := slices.DeleteFunc(slices.Clone(peers), w.Mesh.IsIdle); len(connected) > 0 {
			peers = connected
		}
		refusal = w.Mesh.Ask(w.ctx, peers[rand.N(len(peers))], wire.OpName, &all, &a)
		if refusal == nil || remotes.FailedWith(refusal, model.CodeNotYours) {
			return ""
		}
		return refusal.Error()
	})
	return a.Actors, cmp.Or(err, refusal)
}
