package jobs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/process/launch"
)

// Opened prepares to run tasks of another peer's job. The loop is held.
func (t *Table) Opened(e *msg.JobOpened) {
	if t.running[e.Job] != nil || t.Loop.Stopped() {
		return
	}
	j := &Job{table: t, ID: e.Job, Guest: true, interned: map[string]msg.ClassID{}, kept: make(chan struct{})}
	err := wire.Decoded(e.Info, &j.JobInfo)
	if err == nil && j.Python != nil {
		err = ipc.Unmarshal(j.Python, &j.PythonCode)
	}
	if err != nil {
		t.Logger.Warn("a peer's description of its job", "peer", e.Owner, "job", e.Job, "err", err)
	}
	j.owner.Store(&e.Owner)
	j.Own = t.Self.IsOwn(j.ID, &j.JobInfo, e.Owner)
	if e.Owner != t.Self.ID { // not for a job from this peer's own log
		j.BelongsTo = t.Mesh.Submitter(e.Owner, j.BelongsTo)
		j.ByKey = j.ByKey && (t.Mesh.RoleOf(e.Owner) == member.RolePeer || t.Mesh.CallerAt(e.Owner).IsClusters())
		if j.FormerUser != j.BelongsTo {
			j.FormerUser = ""
		}
	}
	j.logged.Store(j.Hosts)
	j.Detached = j.Detached && !j.Hosts
	t.running[e.Job] = j
	j.fetch = &download{job: j, what: "program"}
	if earlier := t.Book.Job(e.Job); earlier != nil {
		j.shortLog = earlier.ShortLog
	}
	j.handed = t.Book.Returned(e.Job)
	t.Book.Belongs(e.Job, j.BelongsTo)
	var ctx context.Context
	ctx, j.cancel = context.WithCancel(t.Loop.Context())
	if j.Arena, j.ArenaSize, err = t.Store.OpenJob(j.ID); err != nil {
		j.unusable = fmt.Sprintf("open the job's arena: %v", err)
		close(j.kept)
		return
	}
	j.needArchives(j.WorkingDir)
	t.Loop.Go(func() { j.bringProgram(ctx) })
}

// bringProgram fetches the program of another peer's job, and closes kept. It tries again until it succeeds, the error
// is permanent, or the job ends.
func (j *Job) bringProgram(ctx context.Context) {
	var prog *launch.Program
	var name string
	err := j.fetch.retry(ctx, func() (err error) {
		prog, name, err = j.programFrom(ctx)
		return err
	})
	if err == nil && j.HasLog() {
		j.table.JobLogs.NoteProgram(j.ID, name)
	}
	included := j.includedIn(prog)
	j.table.Loop.Turn(func() {
		switch {
		case err != nil:
			j.unusable = err.Error()
		case j.Ended():
			_ = prog.Close()
			j.unusable = "the job has ended"
		default:
			if st, err := os.Stat(j.Dir); err != nil || !st.IsDir() {
				j.Dir, j.AbsentDir = "", j.Dir // the driver's directory is on its own machine
			}
			j.program = prog
			j.cid.Store(&name)
			j.included = included
			j.needArchives(included...)
			j.announceProgram(included)
		}
		close(j.kept)
	})
}

// programFrom opens the job's program and returns it with its CID. Unless the program is cached here, it asks other
// peers for the CID and fetches it.
func (j *Job) programFrom(ctx context.Context) (*launch.Program, string, error) {
	t := j.table
	if t.Simulated {
		prog, err := launch.OpenProgram(os.Getpid())
		return prog, "", err
	}
	if j.PythonCode == nil && len(j.Platforms) > 0 && !slices.Contains(j.Platforms, Platform) {
		return nil, "", fmt.Errorf("program %s of job %s %w: there is no build of it for %s, only for %v; "+
			"add one with: raygo run --platform %s",
			j.Binary, j.ID, errForGood, Platform, j.Platforms, Platform)
	}
	if name := t.JobLogs.Program(j.ID); name != "" {
		secrets, err := t.JobLogs.Secrets(j.ID)
		if err != nil {
			return nil, "", fmt.Errorf("read the secret variables of job %s: %w", j.ID, err)
		}
		if prog, err := t.Programs.Open(name); err == nil {
			j.secrets.Store(&secrets)
			return prog, name, nil
		}
	}
	return j.fetch.open(ctx, &wire.ProgramAsk{Job: j.ID, Platform: Platform})
}

// AnswerProgram names the build of a job's program for a platform.
func (t *Table) AnswerProgram(ctx context.Context, q *wire.ProgramAsk) (*wire.ProgramAnswer, error) {
	if q.Archive != "" {
		return t.answerArchive(q.Archive)
	}
	t.Loop.Lock()
	j := t.running[q.Job]
	if j != nil {
		j.needArchives(q.Keep...)
		j.markReleased(q.Release)
		j.markAdopted(q.Adopt)
		if q.ByOwner {
			j.ownersArchives = q.Keep
		}
	}
	lacksArchive := slices.ContainsFunc(q.Keep, func(name string) bool { return j == nil || !j.HasArchive(name) })
	unusable := j != nil && j.unusable != ""
	t.Loop.Unlock()
	if q.Platform == "" { // an owner that drains asks whether this peer has its own build
		q.Platform = Platform
		if unusable {
			return nil, model.Fail(model.CodeUnschedulable, "this peer cannot run job %s", q.Job)
		}
	}
	if lacksArchive {
		return nil, model.Fail(model.CodeRefused, "the archives of job %s have not arrived yet", q.Job)
	}
	if j == nil || j.Guest && j.cid.Load() == nil {
		name := t.JobLogs.Program(q.Job)
		if st, err := os.Stat(t.Programs.File(name)); err == nil && name != "" &&
			q.Platform == Platform {
			return &wire.ProgramAnswer{CID: name, Size: uint64(st.Size())}, nil
		}
		return nil, model.Fail(model.CodeJobEnded, "job %s is another peer's, and its program is not stored here",
			q.Job)
	}
	name := j.ProgramName(ctx)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if q.Platform != Platform && j.PythonCode == nil { // a bundle is for all platforms
		name = j.builds[q.Platform]
	}
	switch {
	case name != "":
	case j.PythonCode == nil && !slices.Contains(j.Platforms, q.Platform):
		return nil, model.Fail(model.CodeUnschedulable,
			"there is no build of %s for %s; add one with: raygo run --platform %s", j.Binary, q.Platform, q.Platform)
	default:
		return nil, model.Fail(model.CodeRefused, "the program of job %s could not be stored", q.Job)
	}
	j.showUpload()
	if own := j.cid.Load(); j.lentSize > 0 && name == *own {
		return &wire.ProgramAnswer{CID: name, Size: j.lentSize}, nil
	}
	st, err := os.Stat(t.Programs.File(name))
	if err != nil {
		return nil, model.Fail(model.CodeRefused, "the program of job %s is no longer stored: %v", q.Job, err)
	}
	return &wire.ProgramAnswer{CID: name, Size: uint64(st.Size())}, nil
}

// Launchable returns the job's program, and waits if it is still being fetched.
func (j *Job) Launchable(ctx context.Context) (*launch.Program, error) {
	if !j.Guest {
		return j.program, nil
	}
	if err := j.fetch.await(ctx, j.kept); err != nil {
		return nil, err
	}
	if j.program == nil {
		return nil, errors.New(j.unusable)
	}
	return j.program, nil
}
