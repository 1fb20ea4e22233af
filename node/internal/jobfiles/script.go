package jobfiles

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
)

const (
	// shareWait is how long the end of a program waits for a second copy of its files. The copying goes on.
	shareWait = 20 * time.Second
	// restoreWait is how long a restarted program waits for files that fail to come, as for a full disk.
	restoreWait = 2 * time.Minute
	maxOthers   = 256 // folders that the end of a program records
	maxNamed    = 10  // reasons that one message gives for missing files
)

// BeginScript prepares the folder for a run of its job's program: it gets the files that earlier runs have left at
// other peers. user is to own them, unless it is negative. say adds a line to the program's output.
func (o *Open) BeginScript(user int, say func(string)) {
	own := o.update(func(f *jobdir.Folder) { f.RanScript = true })
	if err := jobdir.SyncGiven(o.Dir); err != nil {
		o.store.Logger.Warn("sync the list of a program's files", "job", own.Job, "err", err)
	}
	if !o.key.job.MayRestart() {
		return
	}
	missing, mayCome := o.restore(&own, user, say)
	if mayCome {
		say("waiting for files of the program's earlier run: " + missing[0])
	}
	until := time.Now().Add(restoreWait)
	for pause := time.Second; mayCome && time.Now().Before(until); {
		if !beat.Sleep(o.running, pause) {
			return
		}
		pause = backoff.Next(pause, time.Second, restoreWait/8)
		missing, mayCome = o.restore(&own, user, say)
	}
	for _, why := range missing[:min(len(missing), maxNamed)] {
		say("the program starts again without some files of its earlier run: " + why)
	}
}

// restore copies the latest version of each file of earlier runs into the folder. It says which are missing, and
// whether another try may bring them.
func (o *Open) restore(own *jobdir.Folder, user int, say func(string)) (missing []string, mayCome bool) {
	s := o.store
	var runs []jobdir.Reachable
	for _, f := range s.find(o.running, own.Job, findWait).Folders {
		if f.RanScript {
			runs = append(runs, jobdir.Reachable{JobFolder: f, Source: s.sourceOf(&f)})
		}
	}
	view := jobdir.Look(o.running, runs)
	for _, run := range runs {
		if run.Unsynced > 0 && !run.IsCopy() {
			say(fmt.Sprintf("the newest files of the run in %s may be cut short: its machine stopped", run.Held))
		}
	}
	wanted := map[*jobdir.Reachable][]*jobdir.Item{}
	for _, versions := range view.Files {
		if f := versions[0]; f.In.ID != own.ID && jobdir.CanRestore(f.Path) {
			wanted[f.In] = append(wanted[f.In], &jobdir.Item{FileEntry: f.FileEntry, To: f.Path})
		}
	}
	for from, items := range wanted {
		say(fmt.Sprintf("copying %d files of the program's earlier run from %s", len(items), from.Held))
		if err := o.take(from, items, user); err != nil {
			return []string{err.Error()}, true
		}
		for _, item := range items {
			if item.Err != nil && !errors.Is(item.Err, jobdir.ErrDeleted) {
				missing = append(missing, fmt.Sprintf("%q in %s: %v", item.Path, from.Held, item.Err))
				mayCome = mayCome || !errors.Is(item.Err, jobdir.ErrUnreadable)
			}
		}
	}
	return slices.Concat(missing, view.Gaps), mayCome || view.Interrupted
}

// take copies files of an earlier run into the folder, and sets the Err of each.
func (o *Open) take(from *jobdir.Reachable, items []*jobdir.Item, user int) error {
	root, err := os.OpenRoot(o.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	copier := jobdir.Copier{From: from.Source, OpenDir: jobdir.Within(root)}
	copier.Copy(o.running, items)
	var got []jobdir.File
	for _, item := range items {
		for file := item.To; user >= 0 && file != "." && item.Err == nil; file = path.Dir(file) {
			item.Err = root.Lchown(file, user, user)
		}
		if item.Err == nil {
			got = append(got, jobdir.File{FileEntry: item.FileEntry, Name: jobdir.NameOf(item.Path)})
		}
	}
	// The list must not reach the disk before the files, or a power cut would count as the program's change to them.
	o.sync(o.snapshot())
	defer o.sync(o.snapshot())
	return jobdir.NoteTaken(root, got)
}

// EndScript records how the job's program has ended, with the end of its output. It waits a while for the disk,
// and for a copy at another peer.
func (o *Open) EndScript(end *ipc.Manifest, output []byte) {
	s := o.store
	wait := shareWait
	if s.isDraining() { // An earlier restart would fetch the files from here a second time.
		wait = leaveWait
	}
	ctx, cancel := context.WithTimeout(s.Loop.Context(), wait)
	defer cancel()
	others := map[string]ipc.FolderPlace{}
	for _, f := range s.find(ctx, o.key.job.ID.String(), noteWait).Folders {
		if f.Files > 0 && len(others) < maxOthers {
			others[f.ID] = f.Written
		}
	}
	f := o.update(func(f *jobdir.Folder) {
		if err := f.KeepOutput(output); err != nil {
			end.Omitted = append(end.Omitted, "the end of the program's output: "+err.Error())
		}
		end.InPlace = f.RanInPlace()
		f.End = end
		f.Others = others
	})
	synced := make(chan struct{})
	s.Loop.Go(func() {
		defer close(synced)
		o.sync(f)
	})
	if ctx.Err() == nil {
		s.backUp(ctx, f)
	}
	select {
	case <-synced:
	case <-ctx.Done():
	}
}
