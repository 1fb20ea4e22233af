package jobs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/node/internal/remotes"
)

const (
	// firstRetry and lastRetry bound the pause before another try. It is the longest if the disk was at fault.
	firstRetry = 250 * time.Millisecond
	lastRetry  = 5 * time.Second
	// fetchPoll is how often a worker that waits for a download looks at its progress.
	fetchPoll = 50 * time.Millisecond
)

// errForGood marks errors about a program that a retry cannot fix. Its text is the middle of a sentence.
var errForGood = errors.New("is unavailable")

// A download brings a job's program, or one of its archives, into the directory of programs.
type download struct {
	job *Job
	// what is "program" or "archive".
	what string
	// steps grows while bytes arrive.
	steps atomic.Uint64
	// lastErr is why the last try failed, unless bytes have arrived since.
	lastErr atomic.Pointer[error]
}

// retry calls try until it succeeds, its error is permanent, or ctx ends.
func (d *download) retry(ctx context.Context, try func() error) error {
	j := d.job
	subject := disk.Subject{What: "a job's " + d.what, Effect: "its tasks cannot run at this peer", Job: j.ID}
	defer j.table.Disk.Note(subject, nil)
	for pause := firstRetry; ; pause = backoff.Next(pause, firstRetry, lastRetry) {
		err := try()
		if err == nil || ctx.Err() != nil || errors.Is(err, errForGood) {
			return err
		}
		j.table.Logger.Warn("fetch a program", "job", j.ID, "owner", j.Owner(), "err", err)
		d.lastErr.Store(&err)
		if blamesDisk(err) {
			j.table.Disk.Note(subject, err)
			pause = lastRetry
		}
		if !beat.Sleep(ctx, pause) {
			return err
		}
	}
}

// open asks other peers for the CID of a file, fetches that unless it is cached, and returns both.
func (d *download) open(ctx context.Context, q *wire.ProgramAsk) (*launch.Program, string, error) {
	j, t := d.job, d.job.table
	a, from, err := j.askForProgram(ctx, q)
	if err != nil {
		if remotes.FailedWith(err, model.CodeUnschedulable) {
			err = fmt.Errorf("%w: %w", errForGood, err)
		}
		return nil, "", fmt.Errorf("ask for the %s of job %s: %w", d.what, j.ID, err)
	}
	if q.Archive == "" {
		j.setSecrets(a.Secrets)
	}
	c, err := cid.Decode(a.CID)
	if err != nil {
		return nil, "", fmt.Errorf("the %s of job %s is called %q: %w", d.what, j.ID, a.CID, err)
	}
	name := c.String()
	if prog, err := t.Programs.Open(name); err == nil {
		t.Programs.Used(name)
		return prog, name, nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		t.Logger.Warn("a cached program is fetched again", "job", j.ID, "err", err)
	}
	if err := t.Fetcher.Program(ctx, c, a.Size, from, d.progress); err != nil {
		return nil, "", fmt.Errorf("fetch the %s of job %s: %w", d.what, j.ID, err)
	}
	prog, err := launch.OpenFile(t.Programs.File(name))
	if err == nil {
		t.Programs.Used(name)
	}
	return prog, name, err
}

func (d *download) progress() {
	if last := d.lastErr.Load(); last == nil || !blamesDisk(*last) { // a full disk takes a few blocks at each try
		d.steps.Add(1)
		d.lastErr.Store(nil)
	}
}

// askForProgram asks the job's owner, and the other peers if that has no answer.
func (j *Job) askForProgram(ctx context.Context, q *wire.ProgramAsk) (a wire.ProgramAnswer, from string, err error) {
	t := j.table
	from = j.Owner()
	err = mesh.ErrPeerGone
	if from != "" && from != t.Self.ID && t.Mesh.IsLinked(from) {
		err = t.Mesh.Ask(ctx, from, wire.OpProgram, q, &a)
		if err == nil || remotes.FailedWith(err, model.CodeUnschedulable) {
			return a, from, err
		}
	}
	ctx, found := context.WithCancel(ctx)
	defer found()
	others := slices.DeleteFunc(t.Mesh.Linked(), func(peer string) bool { return peer == from })
	t.Mesh.AskEach(ctx, others, wire.OpProgram, wire.Encoded(q), mesh.AskWait, func(peer string, body []byte) error {
		var theirs wire.ProgramAnswer
		if ctx.Err() == nil && wire.Decoded(body, &theirs) == nil {
			a, from, err = theirs, peer, nil
			found()
		}
		return nil
	})
	return a, from, err
}

// await waits until over is closed. It gives up if the download has stopped making progress, or at once if this peer's
// disk is at fault, since other peers can then do better. The download goes on.
func (d *download) await(ctx context.Context, over <-chan struct{}) error {
	patience := d.job.table.WorkerStart
	limit := time.NewTimer(patience)
	defer limit.Stop()
	seen := d.steps.Load()
	for {
		select {
		case <-over:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-limit.C:
			err := fmt.Errorf("the %s of job %s did not arrive: its transfer made no progress for %s",
				d.what, d.job.ID, patience)
			if last := d.lastErr.Load(); last != nil {
				err = fmt.Errorf("%w: %w", err, *last)
			}
			return err
		case <-time.After(fetchPoll):
			if steps := d.steps.Load(); steps != seen {
				seen = steps
				limit.Reset(patience)
			}
			if last := d.lastErr.Load(); last != nil && blamesDisk(*last) {
				return *last
			}
		}
	}
}

// blamesDisk reports whether an error comes from this machine's file system.
func blamesDisk(err error) bool {
	_, ok := errors.AsType[*fs.PathError](err)
	return ok
}
