package jobfiles

import (
	"cmp"
	"context"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sdk/ipc"
)

// The commands of release 0.3.0 know one jobdir.Pack for each submitted job, and no folders. This file presents a
// folder to them in that form, and stores nothing.

// maxNames bounds the bytes of all names in a manifest, so that it fits a frame.
const maxNames = 2 << 20

// AnswerOlderClient answers wire.OpFiles.
func (s *Store) AnswerOlderClient(ctx context.Context, client string, q *wire.FilesAsk) (*wire.FilesAnswer, error) {
	var here []ipc.JobFolder
	for _, e := range s.entries(q.Job.String()) {
		here = append(here, e.JobFolder)
	}
	f := jobdir.LastRun(here)
	if f == nil {
		return &wire.FilesAnswer{}, nil
	}
	if !s.Mesh.CallerAt(client).MayUse(f.BelongsTo) {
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
