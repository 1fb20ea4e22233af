package jobfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// A holder offers its copy, and the other peer pulls it. The submitter's peer gets one as soon as it is
// linked, since the machines of raygo up take their disks with them. Until then another peer has the second.

const (
	deliverEvery = 2 * time.Second
	deliverPause = time.Minute    // after a delivery that has failed
	awaitAtMost  = 72 * time.Hour // an idle peer stays so long for an absent submitter: over a weekend
	offerWait    = time.Second    // for a pull, before the offer is answered with "not yet"
	maxPulls     = 8
	maxOffers    = 3 // peers that are tried for one copy
)

// peers lists the linked peers. A transient one comes first: it is the machine of
// raygo up, which outlasts the others.
func (s *Store) peers() (all []msg.PeerUp) {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	for _, p := range s.Remotes.Peers() {
		if p.Transient {
			all = slices.Insert(all, 0, p)
		} else {
			all = append(all, p)
		}
	}
	return all
}

// Share returns once another peer that stays has a copy of a job's files, or if there is no such peer.
func (s *Store) Share(ctx context.Context, id raygo.JobID) (failed error) {
	e, _ := s.entry(id)
	var peers []string
	for _, p := range s.peers() {
		switch {
		case p.Draining:
		case p.Peer == e.submitter:
			peers = slices.Insert(peers, 0, p.Peer)
		default:
			peers = append(peers, p.Peer)
		}
	}
	for _, peer := range peers[:min(len(peers), maxOffers)] {
		err := s.offer(ctx, id, peer)
		if err == nil {
			return nil
		}
		failed = cmp.Or(failed, err)
	}
	return failed
}

// HandOver shares all that this peer has, before it leaves.
func (s *Store) HandOver(ctx context.Context) (failed error) {
	for id := range s.entries() {
		failed = cmp.Or(failed, s.Share(ctx, id))
	}
	return failed
}

// Awaited reports whether this peer has files that their submitter has yet to get.
func (s *Store) Awaited() bool {
	for _, e := range s.entries() {
		if e.awaited() {
			return true
		}
	}
	return false
}

// awaited reports whether the submitter still lacks these files, and is still waited for.
func (e *entry) awaited() bool { return !e.delivered && time.Since(e.ended) < awaitAtMost }

// Run delivers files to the submitters that come back, until ctx ends.
func (s *Store) Run(ctx context.Context) error {
	for pause := deliverEvery; beat.Sleep(ctx, pause); {
		pause = deliverEvery
		for id, e := range s.entries() {
			if !e.awaited() || !s.Mesh.IsLinked(e.submitter) {
				continue
			}
			if err := s.offer(ctx, id, e.submitter); err != nil {
				s.Logger.Warn("deliver the files of a submitted job", "job", id, "err", err)
				pause = deliverPause
			}
		}
	}
	return nil
}

// offer waits until a peer has this one's copy, or that of a later attempt.
func (s *Store) offer(ctx context.Context, id raygo.JobID, peer string) error {
	offered, held := s.entry(id)
	for a := (wire.FilesAnswer{}); held && !a.Held; {
		q := &wire.FilesAsk{Job: id, Offer: true, Attempt: offered.attempt}
		if err := s.Mesh.Ask(ctx, peer, wire.OpFiles, q, &a); err != nil {
			return fmt.Errorf("copy the files of job %s to peer %s: %w", id, peer, err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if peer == offered.submitter && s.held[id] == offered {
		offered.delivered = true
		s.held[id] = offered
	}
	return nil
}

// pull is a copy on its way here.
type pull struct {
	done chan struct{}
	err  error
}

// accept starts to pull the files that a peer offers, unless they are here already. It reports whether the pull has
// ended within offerWait.
func (s *Store) accept(peer string, q *wire.FilesAsk) (bool, error) {
	s.mu.Lock()
	e, held := s.held[q.Job]
	held = held && e.attempt >= q.Attempt
	p := s.pulling[q.Job]
	if !held && p == nil {
		p = s.startPull(peer, q.Job)
	}
	s.mu.Unlock()
	if held {
		return true, nil
	}
	select {
	case <-p.done:
		// A pull that was under way already may have brought an earlier attempt's files. The peer then offers again.
		e, held = s.entry(q.Job)
		return p.err != nil || held && e.attempt >= q.Attempt, p.err
	case <-time.After(offerWait):
		return false, nil
	}
}

// startPull copies a job's files from a peer in the background. If too many pulls are under way, it returns one that
// never ends, so that the peer offers again. s.mu is held.
func (s *Store) startPull(peer string, id raygo.JobID) *pull {
	p := &pull{done: make(chan struct{})}
	if len(s.pulling) >= maxPulls {
		return p
	}
	s.pulling[id] = p
	s.Loop.Go(func() {
		p.err = s.pull(s.Loop.Context(), peer, id)
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.pulling, id)
		close(p.done)
	})
	return p
}

// pull copies a job's files from a peer to this one's disk.
func (s *Store) pull(ctx context.Context, peer string, id raygo.JobID) error {
	m, err := s.manifestAt(ctx, peer, id)
	if m == nil {
		return cmp.Or(err, errors.New("the offered files are gone"))
	}
	from := &ipc.FilesReader{Part: func(offset int64) ([]byte, error) {
		a, err := s.ask(ctx, peer, &wire.FilesAsk{Job: id, Read: true, Offset: offset})
		return a.Data, err
	}}
	return s.save(id, m, func(data *os.File) error {
		for _, file := range append([]ipc.JobFile{m.Output}, m.Files...) {
			if err := from.Copy(data, &file); err != nil {
				return err
			}
		}
		return nil
	})
}
