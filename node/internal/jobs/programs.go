package jobs

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/objects"
)

// keepAfter is how long the copy of a program waits if nobody needs it. Hashing a binary costs more CPU
// than starting a worker, and the job's first result should not wait behind that.
const keepAfter = 200 * time.Millisecond

// keepProgram copies a program into the data directory in the background, under its CID. Replays
// and other peers need it there.
func (j *Job) keepProgram() {
	t := j.table
	if t.Simulated {
		close(j.kept)
		return
	}
	held := j.program.Hold()
	wait, now := t.keepWait()
	j.keepNow = now
	if j.Detached || len(j.binaries) > 0 { // other builds are known only by their paths
		now()
	}
	t.Loop.Lock()
	t.keeping[j.ID] = j
	t.Loop.Unlock()
	t.Loop.Go(func() {
		defer j.keepingEnded()
		<-wait.Done()
		ctx := t.Loop.Context()
		if !t.Private { // the job can be replayed after a restart, so a stop waits for the copy
			ctx = context.WithoutCancel(ctx)
		}
		if err := j.copyProgram(ctx, held); err != nil && ctx.Err() == nil {
			j.lendProgram(held)
			t.Disk.Retry(disk.Subject{
				What: "a job's program", Effect: "it could not be replayed or restarted from this peer", Job: j.ID,
			}, err, j.copyProgramAgain)
		}
		_ = held.Close()
		j.keepBuilds()
	})
}

// copyProgram is one try of keepProgram.
func (j *Job) copyProgram(ctx context.Context, p *launch.Program) error {
	t := j.table
	id, err := t.Programs.Keep(ctx, p)
	if err != nil {
		return err
	}
	if j.HasLog() {
		t.JobLogs.NoteProgram(j.ID, id)
	}
	j.cid.Store(&id)
	t.Programs.Used(id)
	return nil
}

// copyProgramAgain is another try, unless the job has ended.
func (j *Job) copyProgramAgain() error {
	if !j.HoldProgram() {
		return nil
	}
	defer j.program.Close()
	return j.copyProgram(j.table.Loop.Context(), j.program)
}

// HoldProgram keeps the program open until the caller closes it. It reports false if the job has ended.
func (j *Job) HoldProgram() bool {
	j.table.Loop.Lock()
	defer j.table.Loop.Unlock()
	if !j.Ended() {
		j.program.Hold()
	}
	return !j.Ended()
}

// lendProgram lets other peers fetch a program from the driver's own file while its job runs. So a job
// whose owner has a full disk still runs on them.
func (j *Job) lendProgram(p *launch.Program) {
	t := j.table
	m, err := objects.ManifestOf(p, p.Size())
	if err != nil {
		t.Logger.Warn("read the program", "job", j.ID, "err", err)
		return
	}
	t.Loop.Lock()
	defer t.Loop.Unlock()
	if t.Mesh != nil && !j.Ended() {
		j.takeBackProgram = t.Mesh.Swarm.LendProgram(m, p.Path())
		j.lentSize = m.Size
		j.cid.Store(new(m.CID().String()))
	}
}

// keepWait returns a context that ends when a program should be copied although nobody has asked for it. A private peer
// that works alone has neither other peers nor a later run to prepare for, so it waits until it is asked.
func (t *Table) keepWait() (context.Context, context.CancelFunc) {
	if t.Private && t.Mesh == nil {
		return context.WithCancel(t.Loop.Context())
	}
	return context.WithTimeout(t.Loop.Context(), keepAfter)
}

// WantProgram has the program copied now, if that has not begun.
func (j *Job) WantProgram() {
	if j.keepNow != nil {
		j.keepNow()
	}
}

// keepingEnded wakes those who wait for the program. A short job has ended by now, so its record
// still lacks the CID.
func (j *Job) keepingEnded() {
	j.table.Loop.Lock()
	defer j.table.Loop.Unlock()
	if id := j.cid.Load(); id != nil && j.Ended() {
		j.table.Book.SetProgram(j.ID, *id)
	}
	delete(j.table.keeping, j.ID)
	close(j.kept)
}

// keepBuilds keeps the builds that peers of other platforms run.
func (j *Job) keepBuilds() {
	t := j.table
	for platform, path := range j.binaries {
		prog, err := launch.OpenFile(path)
		if err != nil {
			t.Logger.Warn("open a build of the program", "platform", platform, "err", err)
			continue
		}
		id, err := t.Programs.Keep(t.Loop.Context(), prog)
		if err != nil && t.Loop.Context().Err() == nil {
			t.Logger.Warn("keep a build of the program", "platform", platform, "err", err)
		}
		t.Loop.Lock()
		j.builds[platform] = id
		t.Loop.Unlock()
		_ = prog.Close()
	}
}

// ProgramName waits for the CID of a running job's program. It returns "" if there is none.
func (j *Job) ProgramName(ctx context.Context) string {
	j.WantProgram()
	select {
	case <-j.kept:
	case <-ctx.Done():
	}
	return j.CID()
}

// ProgramOf finds the kept program of a job, running or ended. It waits for a copy that is
// still being made.
func (t *Table) ProgramOf(ctx context.Context, id model.JobID) (path, cid string) {
	t.Loop.Lock()
	j := cmp.Or(t.running[id], t.keeping[id])
	t.Loop.Unlock()
	if j != nil {
		cid = j.ProgramName(ctx)
	}
	if r := t.Book.Job(id); r != nil {
		cid = r.CID
	}
	if cid == "" {
		return "", ""
	}
	path = t.Programs.File(cid)
	if _, err := os.Stat(path); err != nil {
		return "", ""
	}
	return path, cid
}

// CID returns the content ID of the job's program, or "" until the program has been stored or fetched.
func (j *Job) CID() string {
	if id := j.cid.Load(); id != nil {
		return *id
	}
	return ""
}

// NeededCode names the programs, builds and archives of the running jobs. A peer that joins may ask for any of them.
func (t *Table) NeededCode() (names []string) {
	t.Loop.Lock()
	defer t.Loop.Unlock()
	for _, j := range t.running {
		names = append(names, j.CID())
		names = slices.AppendSeq(names, maps.Values(j.builds))
		names = slices.AppendSeq(names, maps.Keys(j.archives))
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}
