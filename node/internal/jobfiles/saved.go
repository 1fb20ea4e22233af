package jobfiles

import (
	"context"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/network/wire"
)

const (
	// fewFolders are offered one by one without asking first, since that finds the best peer for each.
	fewFolders = 32
	// maxCompared is how many folders one question names.
	maxCompared = 5000
)

// findSaved notes which closed folders are whole at a peer that stays.
func (s *Store) findSaved(ctx context.Context) {
	closed := slices.DeleteFunc(s.unsaved(), func(f jobdir.Folder) bool { return f.InUse() })
	if len(closed) <= fewFolders {
		return
	}
	var peers []string
	for _, p := range s.peers() {
		peers = append(peers, p.Peer)
	}
	for part := range slices.Chunk(closed, maxCompared) {
		q := &ipc.FolderAsk{Op: ipc.FolderHave, AsOf: map[string]int64{}}
		for i := range part {
			q.AsOf[part[i].ID] = part[i].AsOf
		}
		take := func(peer string, b []byte) error {
			var a ipc.FolderAnswer
			err := ipc.Unmarshal(b, &a)
			s.noteSaved(peer, a.Have, q.AsOf)
			return err
		}
		failed := s.Mesh.AskEach(ctx, peers, wire.OpFolders, ipc.Marshal(q), findWait, take)
		peers = slices.DeleteFunc(peers, func(peer string) bool { return failed[peer] != nil })
	}
}

func (s *Store) noteSaved(peer string, ids []string, asOf map[string]int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range ids {
		for _, e := range []*entry{s.originals[id], s.copies[id]} {
			if e != nil && e.AsOf == asOf[id] {
				e.savedAt = peer
			}
		}
	}
}

// answerHave answers ipc.FolderHave.
func (s *Store) answerHave(q *ipc.FolderAsk) *ipc.FolderAnswer {
	a := &ipc.FolderAnswer{}
	if s.isDraining() { // as in accept
		return a
	}
	for id, asOf := range q.AsOf {
		if !s.isReleasing(id) && s.has(&ipc.JobFolder{ID: id, AsOf: asOf}) {
			a.Have = append(a.Have, id)
		}
	}
	return a
}

func (s *Store) isReleasing(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.releasing == id
}
