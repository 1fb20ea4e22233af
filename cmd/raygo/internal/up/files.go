package up

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/results"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
)

// shelfName is the directory in which the peer of this machine keeps the files of jobs.
const shelfName = "files"

// closeWait is how long raygo down waits for cancelled jobs to stop writing.
const closeWait = ipc.DefaultStopTimeout + 5*time.Second

// Shelf has the files of jobs that were saved on this machine. It outlasts the cluster.
func (d Dir) Shelf() string { return filepath.Join(d.path(peerDir), shelfName) }

// saveFiles has the peer of this machine copy all files of jobs that only the machines have. The error names those
// that it could not.
func (s *State) saveFiles(ctx context.Context, notes io.Writer) (unsaved error) {
	if len(s.Machines) == 0 {
		return nil
	}
	cannotAsk := func(err error) {
		fmt.Fprintf(notes, "raygo: files that jobs wrote on the machines are not saved here (%v); "+
			"'raygo files' on each machine shows its own\n", err)
	}
	c, err := s.localPeer().dial(ctx)
	if err != nil {
		cannotAsk(err)
		return nil
	}
	defer c.Close()
	var kept *results.Kept
	poll(ctx, closeWait, func() bool {
		kept, err = results.Find(ctx, c, "")
		return !kept.InUse()
	})
	if err != nil {
		cannotAsk(err)
		return ctx.Err()
	}
	for _, doubt := range kept.Unasked() {
		fmt.Fprintln(notes, "raygo:", doubt)
	}
	away := slices.DeleteFunc(slices.Clone(kept.Folders), func(f ipc.JobFolder) bool { return f.Held.Peer == c.Peer })
	total := int64(0)
	for _, f := range jobdir.Distinct(away) {
		total += f.Bytes
	}
	progress := &results.Progress{To: notes}
	progress.Begin(total)
	for _, f := range jobdir.Distinct(away) {
		if err := kept.SaveAtPeer(ctx, &f, progress); err != nil {
			unsaved = errors.Join(unsaved, fmt.Errorf("save %s in %s: %w", show.Bytes(f.Bytes), f.Held, err))
		}
	}
	if unsaved == nil && len(jobdir.Distinct(kept.Folders)) > 0 {
		fmt.Fprintln(notes, "raygo: the files of jobs are saved on this machine: see 'raygo files' and 'raygo fetch'")
	}
	return unsaved
}

// unsavedOf names the files that are known to be only on the machine of a peer that has ended.
func (p *localPeer) unsavedOf(ctx context.Context, peer string) (texts []string) {
	if p == nil || peer == "" {
		return nil
	}
	c, err := p.dial(ctx)
	if err != nil {
		return nil // the autoscaler reports that when it next looks at the cluster
	}
	defer c.Close()
	kept, _ := results.Find(ctx, c, "") // likewise
	for _, f := range jobdir.Distinct(kept.Folders) {
		if f.Written.Peer == peer && f.Lacks > 0 {
			texts = append(texts, fmt.Sprintf("%s of job %s had no copy outside %s",
				show.Many(f.Lacks, "files"), f.Job, f.Written))
		}
	}
	return texts
}
