package jobfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sdk/ipc"
)

// Peers and commands of release 0.3.0 know one jobdir.Pack for each submitted job, and no folders. This file
// translates both ways, and stores nothing.

// maxNames bounds the bytes of all names in a manifest, so that it fits a frame.
const maxNames = 2 << 20

var errOlderPeer = errors.New("its release, 0.3.0, cannot do that: upgrade it")

// findPacks adds the packs that older peers have of a job to found. They cannot list those of all jobs.
func (s *Store) findPacks(
	ctx context.Context, peers []string, job string, wait time.Duration, found *ipc.FolderAnswer,
) map[string]error {
	id, err := raygo.ParseJobID(job)
	if err != nil {
		return nil
	}
	take := func(peer string, body []byte) error {
		var a wire.FilesAnswer
		if err := wire.Decoded(body, &a); err != nil || !a.Held {
			return err
		}
		m, err := jobdir.ParseManifest(a.Manifest)
		if err == nil {
			pack := jobdir.Pack{Manifest: m}
			found.Folders = append(found.Folders, pack.Describe(job, ipc.FolderPlace{Peer: peer}))
		}
		return err
	}
	return s.Mesh.AskEach(ctx, peers, wire.OpFiles, wire.Encoded(&wire.FilesAsk{Job: id}), wait, take)
}

// packAt returns the pack that an older peer has of a job.
func (s *Store) packAt(ctx context.Context, peer string, job raygo.JobID) (*jobdir.Pack, error) {
	var a wire.FilesAnswer
	if err := s.Mesh.Ask(ctx, peer, wire.OpFiles, &wire.FilesAsk{Job: job}, &a); err != nil {
		return nil, err
	}
	if !a.Held {
		return nil, fmt.Errorf("peer %s no longer has the files of job %s", peer, job)
	}
	m, err := jobdir.ParseManifest(a.Manifest)
	return &jobdir.Pack{Manifest: m, Part: func(ctx context.Context, offset int64) ([]byte, error) {
		var a wire.FilesAnswer
		err := s.Mesh.Ask(ctx, peer, wire.OpFiles, &wire.FilesAsk{Job: job, Read: true, Offset: offset}, &a)
		return a.Data, err
	}}, err
}

// askOlderPeer is ask for a holder of release 0.3.0.
func (s *Store) askOlderPeer(ctx context.Context, q *ipc.FolderAsk) (*ipc.FolderAnswer, error) {
	job, err := raygo.ParseJobID(q.Job)
	switch {
	case err != nil:
		return nil, err
	case q.Op == ipc.FolderRemove:
		return nil, errOlderPeer
	case q.Op == ipc.FolderOffer && q.Offered != nil:
		return s.offerPack(ctx, job, q)
	}
	pack, err := s.packAt(ctx, q.Holder, job)
	if err != nil {
		return nil, err
	}
	a, err := pack.Answer(ctx, *q)
	if err == nil {
		a.BelongsTo = pack.Job.BelongsTo
	}
	return a, err
}

// offerPack offers an older peer what it can take of a folder.
func (s *Store) offerPack(ctx context.Context, job raygo.JobID, q *ipc.FolderAsk) (*ipc.FolderAnswer, error) {
	f := q.Offered
	var a wire.FilesAnswer
	if f.End != nil {
		offer := &wire.FilesAsk{Job: job, Offer: true, Attempt: f.End.Attempt}
		if err := s.Mesh.Ask(ctx, q.Holder, wire.OpFiles, offer, &a); err != nil || !a.Held {
			return &ipc.FolderAnswer{More: true}, err
		}
	}
	fits := f.End != nil && f.Files <= ipc.MaxJobFiles && f.Bytes <= ipc.MaxJobFileBytes
	if q.Whole && !fits {
		return nil, errOlderPeer
	}
	return &ipc.FolderAnswer{}, nil
}

// AnswerOlderPeer answers wire.OpFiles.
func (s *Store) AnswerOlderPeer(ctx context.Context, peer string, q *wire.FilesAsk) (*wire.FilesAnswer, error) {
	isPeer := s.Mesh.RoleOf(peer) == member.RolePeer
	if q.Offer && isPeer {
		pack, err := s.packAt(ctx, peer, q.Job)
		if err != nil {
			return nil, err
		}
		offered := pack.Describe(q.Job.String(), ipc.FolderPlace{Peer: peer})
		a, err := s.accept(&offered, true)
		return &wire.FilesAnswer{Held: err == nil && !a.More}, err
	}
	var here []ipc.JobFolder
	for _, e := range s.entries(q.Job.String()) {
		here = append(here, e.JobFolder)
	}
	f := jobdir.LastRun(here)
	if f == nil {
		return &wire.FilesAnswer{}, nil
	}
	if !isPeer && !s.Mesh.CallerAt(peer).MayUse(f.BelongsTo) {
		return nil, history.NotYours(q.Job, f.BelongsTo)
	}
	p, err := s.pack(f)
	if err != nil {
		return nil, err
	}
	a := &wire.FilesAnswer{Held: true, BelongsTo: f.BelongsTo}
	if q.Read {
		a.Data, err = p.part(ctx, q.Offset)
	} else {
		a.Manifest = ipc.Marshal(&p.Manifest)
	}
	return a, err
}

// AnswerOlderCommand answers ipc.QueryFiles.
func (s *Store) AnswerOlderCommand(ctx context.Context, caller member.Caller, q *ipc.Query) (*ipc.JobFiles, error) {
	job, err := raygo.ParseJobID(q.ID)
	if err != nil {
		return nil, err
	}
	p := s.lastPack.Load()
	if q.Part == nil || p == nil || p.of.Job != job.String() {
		f := jobdir.LastRun(s.find(ctx, job.String(), findWait).Folders)
		if f == nil {
			return &ipc.JobFiles{}, nil
		}
		if p, err = s.pack(f); err != nil {
			return nil, err
		}
	}
	if !caller.MayUse(p.of.BelongsTo) {
		return nil, history.NotYours(job, p.of.BelongsTo)
	}
	if q.Part == nil {
		return &ipc.JobFiles{Manifest: &p.Manifest, Holders: []string{p.of.Held.Peer}}, nil
	}
	data, err := p.part(ctx, q.Part.Offset)
	return &ipc.JobFiles{Data: data}, err
}

// packed presents a folder as a pack. It does not change.
type packed struct {
	ipc.Manifest
	of     ipc.JobFolder
	source jobdir.Source
	// contents are the files in the order of the pack's data.
	contents []ipc.FileEntry
}

// pack describes the smallest files of a folder that fit a manifest. Hashing them may outlast the asker's patience,
// so it goes on without the asker, who finds the result at the next try.
func (s *Store) pack(f *ipc.JobFolder) (*packed, error) {
	if p := s.lastPack.Load(); p != nil && p.of.Held == f.Held && p.of.ID == f.ID && p.of.AsOf == f.AsOf &&
		p.of.Lacks == f.Lacks && p.Attempt == f.End.Attempt {
		return p, nil
	}
	p := &packed{Manifest: *f.End, of: *f, source: s.sourceOf(f), contents: []ipc.FileEntry{{Path: jobdir.Output}}}
	entries, err := p.source.List(s.Loop.Context())
	if err != nil {
		return nil, err
	}
	if left := p.choose(entries) + f.Lacks; left > 0 {
		p.Omitted = append(slices.Clone(p.Omitted), "further files, which only the raygo of a later release can fetch")
	}
	for _, e := range p.contents {
		file := ipc.JobFile{
			Name: jobdir.NameOf(e.Path), Size: e.Size, Executable: e.Executable, Modified: time.Unix(0, e.Modified),
		}
		if file.SHA256, err = p.source.Hash(s.Loop.Context(), e); err != nil {
			return nil, err
		}
		if e.Path == jobdir.Output {
			p.Output = file
		} else {
			p.Files = append(p.Files, file)
		}
	}
	s.lastPack.Store(p)
	return p, nil
}

// choose fills p.contents, and counts the files that are left out.
func (p *packed) choose(entries []ipc.FileEntry) (left int) {
	slices.SortStableFunc(entries, func(a, b ipc.FileEntry) int { return cmp.Compare(a.Size, b.Size) })
	size := int64(0)
	names := 0
	for _, e := range entries {
		full := len(p.contents) > ipc.MaxJobFiles || names > maxNames || size+e.Size > ipc.MaxJobFileBytes
		switch {
		case e.Path == jobdir.Output:
			p.contents[0] = e
		case jobdir.NameOf(e.Path) == "":
		case full, e.Link != "", e.Unreadable != "":
			left++
		default:
			p.contents = append(p.contents, e)
			size += e.Size
			names += len(e.Path)
		}
	}
	return left
}

// part returns some of the pack's data from an offset on.
func (p *packed) part(ctx context.Context, offset int64) ([]byte, error) {
	for _, e := range p.contents {
		if offset >= e.Size {
			offset -= e.Size
			continue
		}
		pieces, err := p.source.Pieces(ctx, ipc.FolderRead, ipc.FilePiece{Path: e.Path, Offset: offset})
		if err != nil {
			return nil, err
		}
		data := pieces[0].Data
		return data[:min(int64(len(data)), e.Size-offset)], nil
	}
	return nil, nil
}
