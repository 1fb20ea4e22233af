package jobfiles

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sdk/ipc"
)

const (
	// partSize is the most bytes of a job's files in one answer, and partWait the timeout for that answer.
	partSize = 512 << 10
	partWait = 30 * time.Second
	// findWait bounds the search for a job's manifest.
	findWait = 5 * time.Second
)

// AnswerPeer answers another member. A peer may read all files, since it keeps them for any user.
func (s *Store) AnswerPeer(peer string, q *wire.FilesAsk) (*wire.FilesAnswer, error) {
	isPeer := s.Mesh.RoleOf(peer) == member.RolePeer
	if q.Offer && isPeer {
		held, err := s.accept(peer, q)
		return &wire.FilesAnswer{Held: held}, err
	}
	a, err := s.answerHere(q)
	if a.Held && !isPeer && !s.Mesh.CallerAt(peer).MayUse(a.BelongsTo) {
		return nil, history.NotYours(q.Job, a.BelongsTo)
	}
	return a, err
}

// LacksCopy reports whether a question only asks for files of which this peer has no copy.
func (s *Store) LacksCopy(q *wire.FilesAsk) bool {
	_, held := s.entry(q.Job)
	return !held && !q.Offer
}

// answerHere answers a question from this peer's own copy. Like ask, it never returns a nil answer.
func (s *Store) answerHere(q *wire.FilesAsk) (*wire.FilesAnswer, error) {
	e, held := s.entry(q.Job)
	a := &wire.FilesAnswer{Held: held, BelongsTo: e.belongsTo}
	if !held {
		return a, nil
	}
	if !q.Read {
		m, err := s.manifest(q.Job)
		a.Manifest = ipc.Marshal(m)
		return a, err
	}
	data, err := os.Open(s.path(q.Job, dataName))
	if err != nil {
		return a, err
	}
	defer data.Close()
	a.Data, err = io.ReadAll(io.NewSectionReader(data, max(q.Offset, 0), partSize))
	return a, err
}

func (s *Store) ask(ctx context.Context, peer string, q *wire.FilesAsk) (*wire.FilesAnswer, error) {
	if peer == s.Self {
		return s.answerHere(q)
	}
	ctx, cancel := context.WithTimeout(ctx, partWait)
	defer cancel()
	a := &wire.FilesAnswer{}
	return a, s.Mesh.Ask(ctx, peer, wire.OpFiles, q, a)
}

// manifestAt fetches and checks a peer's manifest of a job's files. It returns nil if the peer has no copy.
func (s *Store) manifestAt(ctx context.Context, peer string, id raygo.JobID) (*ipc.Manifest, error) {
	a, err := s.ask(ctx, peer, &wire.FilesAsk{Job: id})
	if err != nil {
		return nil, err
	}
	return manifestIn(a)
}

// manifestIn is manifestAt for an answer that has arrived.
func manifestIn(a *wire.FilesAnswer) (*ipc.Manifest, error) {
	if !a.Held {
		return nil, nil
	}
	m := &ipc.Manifest{}
	if err := errors.Join(ipc.Unmarshal(a.Manifest, m), check(m)); err != nil {
		return nil, err
	}
	return m, nil
}

// Answer answers ipc.QueryFiles.
func (s *Store) Answer(ctx context.Context, caller member.Caller, q *ipc.Query) (*ipc.JobFiles, error) {
	id, err := raygo.ParseJobID(q.ID)
	if err != nil {
		return nil, err
	}
	if q.Part != nil {
		a, err := s.ask(ctx, q.Part.Holder, &wire.FilesAsk{Job: id, Read: true, Offset: q.Part.Offset})
		if a.Held && !caller.MayUse(a.BelongsTo) {
			return nil, history.NotYours(id, a.BelongsTo)
		}
		return &ipc.JobFiles{Data: a.Data}, err
	}
	found, err := s.find(ctx, id)
	if found.Manifest != nil && !caller.MayUse(found.Manifest.Job.BelongsTo) {
		return nil, history.NotYours(id, found.Manifest.Job.BelongsTo)
	}
	return found, err
}

// find asks all peers for the manifest of the latest attempt. It fails only if none has any.
func (s *Store) find(ctx context.Context, id raygo.JobID) (*ipc.JobFiles, error) {
	var others []string
	for _, p := range s.peers() {
		others = append(others, p.Peer)
	}
	own, err := s.manifestAt(ctx, s.Self, id)
	manifests := map[string]*ipc.Manifest{s.Self: own}
	take := func(peer string, body []byte) (err error) {
		var a wire.FilesAnswer
		if err := wire.Decoded(body, &a); err != nil {
			return err
		}
		manifests[peer], err = manifestIn(&a)
		return err
	}
	errs := s.Mesh.AskEach(ctx, others, wire.OpFiles, wire.Encoded(&wire.FilesAsk{Job: id}), findWait, take)
	for _, peer := range others {
		err = cmp.Or(err, errs[peer])
	}
	found := &ipc.JobFiles{}
	for _, peer := range append([]string{s.Self}, others...) {
		m := manifests[peer]
		switch {
		case m == nil:
		case found.Manifest == nil || m.Attempt > found.Manifest.Attempt:
			found, err = &ipc.JobFiles{Manifest: m, Holders: []string{peer}}, nil
		case m.Attempt == found.Manifest.Attempt:
			found.Holders = append(found.Holders, peer)
		}
	}
	return found, err
}
