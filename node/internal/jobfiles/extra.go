package jobfiles

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/network/wire"
)

// A copy is extra while the peer that has its original is linked. Extra copies take at most as much of a disk as they
// leave spare, so the oldest go when jobs fill it. One that was made for a drain goes when its peer is back.
// No copy is deleted before that peer has confirmed that the original is safe.

const (
	releaseEvery = 2 * time.Second
	releasePause = time.Minute // for a copy whose original was not confirmed
	// longestPause is what that grows to. The only backups of a month of jobs are never confirmed.
	longestPause = 6 * time.Hour
)

// isExtra reports whether a folder is an extra copy.
func (s *Store) isExtra(e *entry, linked map[string]bool) bool {
	return e.Written.Peer != s.Self && linked[e.Written.Peer] && e.IsCopy()
}

// roomForExtra is how many more bytes the extra copies may take. It may be negative.
func (s *Store) roomForExtra() int64 {
	_, room := s.forCopies.Room()
	linked := s.linked()
	for e := range s.all {
		if s.isExtra(e, linked) {
			room -= e.Copied
		}
	}
	return room / 2
}

// room says how many more bytes this peer takes for a copy. One from a peer that leaves may be the last, so it gets all
// that is spare.
func (s *Store) room(whole bool) (bytes int64) {
	if whole {
		_, bytes = s.forCopies.Room()
	} else {
		bytes = s.roomForExtra()
	}
	return bytes
}

// answerRoom answers ipc.FolderRoom.
func (s *Store) answerRoom(q *ipc.FolderAsk) *ipc.FolderAnswer {
	a := &ipc.FolderAnswer{Room: s.room(q.Whole)}
	if f, ok := s.folder(q.ID); ok {
		a.Copied = f.Copied
		if !f.IsCopy() {
			a.Copied = f.Bytes
		}
	}
	return a
}

// releaseCopies deletes the extra copies that are needless or in the way, until ctx ends.
func (s *Store) releaseCopies(ctx context.Context) {
	var asked map[string]bool
	for beat.Sleep(ctx, s.scanPause(releaseEvery)) && !s.IsLeaving() {
		if !s.hasAny((*entry).IsCopy) {
			continue
		}
		asked = s.findOriginals(ctx, asked)
		room, linked, now := s.roomForExtra(), s.linked(), time.Now()
		extra := s.entriesWhere(func(e *entry) bool {
			switch {
			case isInTheWay(e, room):
				return s.isExtra(e, linked) && now.Sub(e.releaseTried) >= releasePause
			case s.isForDrain(e):
				return s.isExtra(e, linked) && now.Sub(e.releaseTried) >= e.releasePause
			}
			return false
		})
		if len(extra) == 0 {
			continue
		}
		stays := map[string]bool{}
		for _, p := range s.peers() {
			stays[p.Peer] = !p.Draining
		}
		for _, e := range slices.Backward(extra) {
			inTheWay := isInTheWay(&e, room)
			if !inTheWay && !s.isForDrain(&e) || !stays[e.Written.Peer] {
				continue
			}
			if s.release(ctx, &e.Folder, inTheWay) {
				room += e.Copied
			}
		}
	}
}

func isInTheWay(e *entry, room int64) bool { return room < 0 && e.Copied > leastCopy }

func (s *Store) isForDrain(e *entry) bool { return e.LastCopy && !s.Transient && e.Submitter != s.Self }

// findOriginals asks new peers whether they have the originals of copies whose peer has left. A machine of raygo up or
// ray start comes back with its files, but as another peer. It returns the linked peers that have been asked.
func (s *Store) findOriginals(ctx context.Context, before map[string]bool) (asked map[string]bool) {
	linked := s.linked()
	isOrphan := func(e *entry) bool { return e.Written.Peer != s.Self && !linked[e.Written.Peer] && e.IsCopy() }
	if !s.hasAny(isOrphan) {
		return nil
	}
	asked = map[string]bool{}
	var fresh []string
	for _, p := range s.peers() {
		asked[p.Peer] = true
		if !before[p.Peer] {
			fresh = append(fresh, p.Peer)
		}
	}
	question := ipc.Marshal(&ipc.FolderAsk{Op: ipc.FolderFind})
	s.Mesh.AskEach(ctx, fresh, wire.OpFolders, question, findWait, func(peer string, body []byte) error {
		var a ipc.FolderAnswer
		err := ipc.Unmarshal(body, &a)
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, f := range a.Folders {
			if e := s.copies[f.ID]; e != nil && !f.IsCopy() && e.Written.Peer != s.Self {
				e.Written.Peer = peer
			}
		}
		return err
	})
	return asked
}

// release deletes a copy if its original is safe. The only backup of a submitted job must also be in the way.
func (s *Store) release(ctx context.Context, f *jobdir.Folder, inTheWay bool) bool {
	s.mu.Lock()
	e, p := s.copies[f.ID], s.pulling[f.ID]
	if e == nil || p != nil && !p.isDone() {
		s.mu.Unlock()
		return false
	}
	e.releasePause = backoff.Next(e.releasePause, releasePause, longestPause)
	e.releaseTried = time.Now()
	s.releasing = f.ID
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.releasing = ""
	}()
	ctx, cancel := context.WithTimeout(ctx, 2*findWait)
	defer cancel()
	if f.Submitted && !inTheWay && !s.hasOtherBackup(ctx, f) {
		return false
	}
	q := &ipc.FolderAsk{Op: ipc.FolderRelease, Job: f.Job, ID: f.ID, Holder: f.Written.Peer, Offered: &f.JobFolder}
	if _, err := s.ask(ctx, q); err != nil {
		return false
	}
	err := f.Remove()
	s.Logger.Info("delete an extra copy of the files of a job", "job", f.Job, "original", f.Written, "err", err)
	return s.forgetIfGone(f)
}

// hasOtherBackup reports whether a third peer has a copy that it will not give up for this one.
func (s *Store) hasOtherBackup(ctx context.Context, f *jobdir.Folder) bool {
	return slices.ContainsFunc(s.find(ctx, f.Job, findWait).Folders, func(other ipc.JobFolder) bool {
		at := other.Held.Peer
		isBackup := other.ID == f.ID && at != s.Self && at != f.Written.Peer && other.AsOf >= f.AsOf && other.Lacks == 0
		return isBackup && (!other.LastCopy || at < s.Self || at == f.Submitter)
	})
}

// answerRelease answers ipc.FolderRelease.
func (s *Store) answerRelease(ctx context.Context, theirs *ipc.JobFolder) (*ipc.FolderAnswer, error) {
	// This comes first: a drain that begins after the check below must offer the folder again.
	s.mu.Lock()
	for _, e := range []*entry{s.originals[theirs.ID], s.copies[theirs.ID]} {
		if e != nil {
			e.savedAt = ""
		}
	}
	s.mu.Unlock()
	f, ok := s.folder(theirs.ID)
	staysInReach := !s.Private && !s.Transient && !s.isDraining() && !s.IsLeaving()
	lasts := ok && s.LastingDir != "" && !s.Ephemeral && s.forCopies.Holds(&f)
	// Two peers on one machine share a shelf, so the asker's copy may be the very one that this peer keeps.
	isTheirs := f.Held.Host == theirs.Held.Host && f.Held.Dir == theirs.Held.Dir
	if !staysInReach || !lasts || isTheirs || f.Open || f.Lacks+f.Unsynced > 0 || f.AsOf < theirs.AsOf {
		return nil, errors.New("the original may not last")
	}
	entries, err := jobdir.Source(f.Answer).List(ctx)
	if files, bytes := jobdir.Count(entries); err != nil || files < theirs.Files || bytes < theirs.Bytes {
		return nil, errors.New("the original has less than the copy")
	}
	return &ipc.FolderAnswer{}, nil
}
