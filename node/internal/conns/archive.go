package conns

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
)

// maxArchive has room for the largest content, and the names of its files.
const maxArchive = bundle.MaxBytes + bundle.MaxBytes/8

// archiveDraft has the parts of an archive that a process has sent so far.
type archiveDraft struct {
	mu   sync.Mutex
	file *os.File // without a name; nil between archives
	size int64
}

// drop frees the draft's file. d.mu is held.
func (d *archiveDraft) drop() {
	_ = d.file.Close() // it may be nil
	d.file, d.size = nil, 0
}

// close is drop for a process that has gone.
func (d *archiveDraft) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.drop()
}

// answerArchive answers ipc.QueryArchive.
func (p *Proc) answerArchive(ctx context.Context, question uint32, q *ipc.Query) {
	var body any
	var err error
	switch {
	case p.job == nil:
		err = errors.New("only a process of a job can add or read an archive")
	case q.Archive == nil:
		body, err = p.job.AdoptArchive(q.ID)
	case q.Archive.Release:
		p.job.ReleaseArchive(q.ID)
	case q.ID != "":
		body, err = p.readPart(ctx, q.ID, q.Archive.Offset)
	default:
		body, err = p.addPart(ctx, q.Archive)
	}
	if err != nil {
		p.answer(question, &ipc.Answer{Failure: asFailure(err)})
		return
	}
	p.answer(question, &ipc.Answer{Body: ipc.Marshal(body)})
}

func (p *Proc) readPart(ctx context.Context, name string, offset int64) (*ipc.ArchivePart, error) {
	path, err := p.job.Archive(ctx, name)
	if err != nil {
		return nil, err
	}
	return ipc.ReadArchivePart(path, offset)
}

// addPart returns the archive's CID after its last part.
func (p *Proc) addPart(ctx context.Context, part *ipc.ArchivePart) (name string, err error) {
	d := &p.archive
	d.mu.Lock()
	defer d.mu.Unlock()
	defer func() {
		if err != nil || part.Last {
			d.drop()
		}
	}()
	if part.Offset == 0 {
		d.drop()
		if d.file, err = p.table.Jobs.Programs.Draft(); err != nil {
			return "", err
		}
	}
	if part.Offset != d.size || d.size+int64(len(part.Data)) > maxArchive {
		return "", fmt.Errorf("the parts of an archive must come in order, and have at most %d bytes", maxArchive)
	}
	d.size += int64(len(part.Data))
	if _, err := d.file.Write(part.Data); err != nil || !part.Last {
		return "", err
	}
	return p.job.AddArchive(ctx, d.file)
}
