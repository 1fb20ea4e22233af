package jobdir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/ipc"
)

// MaxOutput is how much of the end of a program's output is kept with its files.
const MaxOutput = 1 << 20

// A Pack is what release 0.3.0 keeps of a submitted program: a manifest, and all contents as one run of bytes. On a
// shelf it is a directory with the bare ID of its job for a name, and the files "manifest" and "data".
type Pack struct {
	*ipc.Manifest
	// data is the path of the file with the contents.
	data string
}

func (f *Folder) isPack() bool { return !strings.Contains(filepath.Base(f.path), "-") }

func (f *Folder) pack() (*Pack, error) {
	file := filepath.Join(f.path, "manifest")
	encoded, err := os.ReadFile(file)
	if err == nil {
		encoded, err = format.Body(file, encoded, "job files", 1)
	}
	if err != nil {
		return nil, err
	}
	m, err := ParseManifest(encoded)
	return &Pack{Manifest: m, data: filepath.Join(f.path, "data")}, err
}

// ParseManifest decodes a manifest, and refuses one that no peer would have made.
func ParseManifest(encoded []byte) (*ipc.Manifest, error) {
	m := &ipc.Manifest{}
	if err := ipc.Unmarshal(encoded, m); err != nil {
		return nil, err
	}
	wrong := func(f ipc.JobFile) bool {
		return f.Size < 0 || f.Size > ipc.MaxJobFileBytes || !filepath.IsLocal(f.Name)
	}
	if len(m.Files) > ipc.MaxJobFiles || slices.ContainsFunc(m.Files, wrong) || m.Output.Size < 0 ||
		m.Output.Size > MaxOutput || m.Size()-m.Output.Size > ipc.MaxJobFileBytes {
		return nil, errors.New("the list of its files exceeds the limits, or leads out of its folder")
	}
	return m, nil
}

// Describe presents the pack as a copy of a folder.
func (p *Pack) Describe(job string, held ipc.FolderPlace) ipc.JobFolder {
	end := *p.Manifest
	end.Files = nil
	return ipc.JobFolder{
		ID: fmt.Sprintf("%s.%d", job, p.Attempt), Job: job, JobName: p.Job.Name, BelongsTo: p.Job.BelongsTo,
		Written: ipc.FolderPlace{Peer: p.Job.PeerID}, Held: held,
		Files: len(p.Files), Bytes: p.Size() - p.Output.Size, AsOf: p.Job.Ended.UnixNano(),
		Submitted: true, Submitter: p.Submitter, RanScript: true, End: &end,
	}
}

// entries lists the pack's files in the order of their contents.
func (p *Pack) entries() []ipc.FileEntry {
	all := []ipc.FileEntry{{Path: Output, Size: p.Output.Size, SHA256: p.Output.SHA256}}
	for _, f := range p.Files {
		all = append(all, ipc.FileEntry{
			Path: path.Join(Program, "work", f.Name), Size: f.Size, Modified: f.Modified.UnixNano(),
			Executable: f.Executable, SHA256: f.SHA256,
		})
	}
	return all
}

// Answer answers for a pack as a Source does. Its entries have their hashes, so it is never asked for one.
func (p *Pack) Answer(q ipc.FolderAsk) (*ipc.FolderAnswer, error) {
	entries := p.entries()
	if q.Op == ipc.FolderList {
		return &ipc.FolderAnswer{Entries: entries}, nil
	}
	data, err := os.Open(p.data)
	if err != nil {
		return nil, err
	}
	defer data.Close()
	return readPieces(q, func(asked ipc.FilePiece, room int64) (_ ipc.FilePiece, err error) {
		e, start, found := findPacked(entries, asked.Path)
		if !found {
			return ipc.FilePiece{Unreadable: "there is no such file"}, nil
		}
		piece := ipc.FilePiece{Size: e.Size, Modified: e.Modified}
		if asked.Offset >= e.Size {
			return piece, nil
		}
		piece.Data, err = io.ReadAll(io.NewSectionReader(data, start+asked.Offset, min(e.Size-asked.Offset, room)))
		return piece, err
	})
}

func findPacked(entries []ipc.FileEntry, file string) (_ ipc.FileEntry, start int64, found bool) {
	for _, e := range entries {
		if e.Path == file {
			return e, start, true
		}
		start += e.Size
	}
	return ipc.FileEntry{}, 0, false
}
