package jobfiles

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/msg"
)

// A holder offers a folder, and the other peer pulls what it lacks of it. A submitted job's folders get a copy within
// limits when it ends. Its submitter's peer gets one as soon as it is linked, since the machines of raygo up take
// their disks with them. A peer that leaves offers all its folders whole.

const (
	deliverEvery = 2 * time.Second
	deliverPause = time.Minute    // after a delivery that has failed
	awaitAtMost  = 72 * time.Hour // an idle peer stays so long for an absent submitter: over a weekend
	// leaveWait bounds Leave for a peer whose files are in its data directory, where its next run finds them.
	leaveWait = 5 * time.Minute
	maxOffers = 3       // peers that are tried for one copy
	maxAsked  = 8       // peers that are asked for their room
	roomStep  = 1 << 30 // disks whose room differs by less may count as equal
)

var errNoTaker = errors.New("no other peer stays")

// peers lists the linked peers.
func (s *Store) peers() []msg.PeerUp {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	return s.Remotes.Peers()
}

// takers lists the peers to offer a folder to, the best first.
func (s *Store) takers(ctx context.Context, f *ipc.JobFolder, whole bool) (ids []string) {
	mayRestart := f.End == nil || f.End.Job.State == ipc.JobUnknown
	rank := func(p msg.PeerUp) int {
		switch {
		case p.Transient && f.Open && f.RanScript && mayRestart: // the program may restart while a laptop sleeps
			return 3
		case p.Peer == f.Submitter:
			return 0
		case p.Transient: // it is the machine of raygo up, which outlasts the others
			return 1
		}
		return 2
	}
	peers := slices.DeleteFunc(s.peers(), func(p msg.PeerUp) bool { return p.Draining })
	slices.SortFunc(peers, func(a, b msg.PeerUp) int { // each folder has its own order among equals
		lotA, lotB := sha256.Sum256([]byte(f.ID+a.Peer)), sha256.Sum256([]byte(f.ID+b.Peer))
		return cmp.Or(cmp.Compare(rank(a), rank(b)), slices.Compare(lotA[:], lotB[:]))
	})
	peers = peers[:min(len(peers), maxAsked)]
	size := f.Bytes
	if !whole {
		size = min(size, ipc.MaxJobFileBytes)
	}
	rooms := s.roomAt(ctx, peers, f.ID, size, whole)
	slices.SortStableFunc(peers, func(a, b msg.PeerUp) int {
		atA, atB := rooms[a.Peer], rooms[b.Peer]
		shortA, shortB := max(0, size-atA.Copied-atA.Room), max(0, size-atB.Copied-atB.Room)
		return cmp.Or(cmp.Compare(shortA, shortB), cmp.Compare(rank(a), rank(b)),
			cmp.Compare(atB.Copied, atA.Copied), cmp.Compare(atB.Room/roomStep, atA.Room/roomStep))
	})
	for _, p := range peers[:min(len(peers), maxOffers)] {
		ids = append(ids, p.Peer)
	}
	return ids
}

// roomAt asks peers how much they would take of a folder of that size. One that does not answer is taken to have
// just enough room.
func (s *Store) roomAt(
	ctx context.Context, peers []msg.PeerUp, id string, size int64, whole bool,
) map[string]*ipc.FolderAnswer {
	ctx, cancel := context.WithTimeout(ctx, noteWait)
	defer cancel()
	rooms := map[string]*ipc.FolderAnswer{}
	var asking sync.WaitGroup
	for _, p := range peers {
		room := &ipc.FolderAnswer{Room: size}
		rooms[p.Peer] = room
		if len(peers) == 1 || size <= leastCopy {
			continue
		}
		asking.Go(func() {
			a, err := s.ask(ctx, &ipc.FolderAsk{Op: ipc.FolderRoom, Holder: p.Peer, ID: id, Whole: whole})
			if err == nil {
				room.Room, room.Copied = max(0, a.Room), a.Copied
			}
		})
	}
	asking.Wait()
	return rooms
}

// backUp has a folder copied within the limits, or whole if the peer drains.
func (s *Store) backUp(ctx context.Context, f jobdir.Folder) {
	if s.IsLeaving() {
		return
	}
	if err := s.share(ctx, f, s.isDraining()); err != nil && !errors.Is(err, errNoTaker) {
		s.Logger.Warn("the files of a submitted job have no second copy yet", "job", f.Job, "err", err)
	}
}

// share returns once another peer that stays has a copy of a folder.
func (s *Store) share(ctx context.Context, f jobdir.Folder, whole bool) error {
	f.Recount()
	f.Final = f.Final || (f.InUse() && s.leaving.Load())
	if isEmpty(&f.JobFolder) || s.forgetIfGone(&f) {
		return nil
	}
	if !f.IsCopy() && (f.InUse() || f.Temporary) {
		s.keep(ctx, f)
	}
	var failed error
	for _, peer := range s.takers(ctx, &f.JobFolder, whole) {
		err := s.offer(ctx, &f, peer, whole)
		if err == nil {
			return nil
		}
		failed = cmp.Or(failed, err)
	}
	return cmp.Or(failed, errNoTaker)
}

// offer waits until a peer has a copy of a folder, as f describes it or later.
func (s *Store) offer(ctx context.Context, f *jobdir.Folder, peer string, whole bool) error {
	for {
		a, err := s.offerOnce(ctx, f, peer, whole)
		if err != nil || !a.More {
			return err
		}
	}
}

func (s *Store) offerOnce(ctx context.Context, f *jobdir.Folder, peer string, whole bool) (*ipc.FolderAnswer, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	q := &ipc.FolderAsk{Op: ipc.FolderOffer, Job: f.Job, Holder: peer, Offered: &f.JobFolder, Whole: whole}
	a, err := s.ask(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("copy the files of job %s to peer %s: %w", f.Job, peer, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.tableOf(f)[f.ID]
	if a.More || e == nil || e.InUse() || e.AsOf != f.AsOf {
		return a, nil
	}
	e.delivered = e.delivered || peer == f.Submitter
	if whole {
		e.savedAt = peer
	}
	return a, nil
}

// saveAt answers ipc.FolderSave.
func (s *Store) saveAt(ctx context.Context, peer string, q *ipc.FolderAsk) (*ipc.FolderAnswer, error) {
	f, ok := s.lookUp(s.originals, q.ID)
	if !ok {
		f, ok = s.lookUp(s.copies, q.ID)
	}
	if !ok {
		return &ipc.FolderAnswer{}, nil // it was closed with nothing in it, or removed
	}
	if f.InUse() && q.Offered != nil { // each question must be about the same moment, or the copy would never end
		f.JobFolder = *q.Offered
	}
	return s.offerOnce(ctx, &f, peer, true)
}

// unsaved lists the folders that this peer would take along if it left now, those of running jobs first.
func (s *Store) unsaved() (all []jobdir.Folder) {
	for _, e := range s.entriesWhere(func(e *entry) bool { return e.savedAt == "" }) {
		_, hasOriginal := s.lookUp(s.originals, e.ID)
		switch {
		case e.IsCopy() && hasOriginal:
		case (s.Transient || s.Private) && (e.IsCopy() || !e.Submitted):
		case e.InUse():
			all = slices.Insert(all, 0, e.Folder)
		case !isEmpty(&e.JobFolder):
			all = append(all, e.Folder)
		}
	}
	return all
}

// HandOver has all of this peer's folders copied whole to peers that stay, if there are any. A further call copies
// only what jobs have written since.
func (s *Store) HandOver(ctx context.Context) (failed error) {
	s.findSaved(ctx)
	for _, f := range s.unsaved() {
		if ctx.Err() != nil {
			return cmp.Or(failed, ctx.Err())
		}
		if err := s.share(ctx, f, true); !errors.Is(err, errNoTaker) {
			failed = cmp.Or(failed, err)
		}
	}
	return failed
}

// ForgetSaved has the next drain offer all folders again. The peers that took them in an undone drain may have left
// by then.
func (s *Store) ForgetSaved() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, table := range []map[string]*entry{s.originals, s.copies} {
		for _, e := range table {
			e.savedAt = ""
		}
	}
}

// HasUnsaved reports whether Leave may have something to copy.
func (s *Store) HasUnsaved() bool { return len(s.unsaved()) > 0 }

// outlastsPeer reports whether the peer's files are in its data directory.
func (s *Store) outlastsPeer() bool { return s.forCopies.Dir == s.OwnDir }

// BeginLeaving stops all offers but those of Leave. A later copy that the peer's end cuts short would outrank the
// whole one.
func (s *Store) BeginLeaving() { s.leaving.Store(true) }

// IsLeaving reports whether BeginLeaving was called.
func (s *Store) IsLeaving() bool { return s.leaving.Load() }

// Leave is the last HandOver, after which no program writes here. It names the folders that stay behind.
func (s *Store) Leave(ctx context.Context) {
	if s.outlastsPeer() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, leaveWait)
		defer cancel()
	}
	for _, f := range s.unsaved() {
		err := s.share(ctx, f, true)
		expected := errors.Is(err, errNoTaker) && s.outlastsPeer()
		if err != nil && !expected {
			s.Logger.Warn("files of a job may be only on this machine", "job", f.Job, "dir", f.Held, "err", err)
		}
	}
}

// Awaited reports whether an idle peer should stay for its files: their submitter has yet to get them, or they are
// not in its data directory and there is nobody to leave them with.
//
// A transient peer waits for no submitter. Its disk stays, and under raygo up it would keep all machines from leaving,
// for the sake of an earlier cluster's peer that never comes back.
func (s *Store) Awaited() bool {
	stranded := !s.outlastsPeer() && !slices.ContainsFunc(s.peers(), func(p msg.PeerUp) bool { return !p.Draining })
	return s.hasAny(func(e *entry) bool {
		wouldLose := stranded && e.Files > 0 && e.savedAt == "" && e.isRecent()
		return wouldLose || (!s.Transient && s.isToDeliver(e))
	})
}

func (e *entry) isRecent() bool { return time.Since(time.Unix(0, e.AsOf)) < awaitAtMost }

// isToDeliver reports whether the submitter still lacks a folder, and is still waited for.
func (s *Store) isToDeliver(e *entry) bool {
	hasSubmitter := e.Submitter != "" && e.Submitter != s.Self
	return hasSubmitter && !e.delivered && !e.InUse() && !isEmpty(&e.JobFolder) && e.isRecent()
}

// deliver offers folders to the submitters that come back, until ctx ends.
func (s *Store) deliver(ctx context.Context) {
	for pause := deliverEvery; beat.Sleep(ctx, pause) && !s.IsLeaving(); {
		pause = s.scanPause(deliverEvery)
		linked := s.linked()
		for _, e := range s.entriesWhere(func(e *entry) bool { return linked[e.Submitter] && s.isToDeliver(e) }) {
			if !s.Mesh.IsLinked(e.Submitter) || s.forgetIfGone(&e.Folder) {
				continue
			}
			if err := s.offer(ctx, &e.Folder, e.Submitter, false); err != nil {
				s.Logger.Warn("deliver the files of a submitted job", "job", e.Job, "err", err)
				pause = deliverPause
			}
		}
	}
}
