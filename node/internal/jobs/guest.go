package jobs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/internal/disk"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/mesh"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// The pause before another try to bring a program. It is longer if the program could not be written.
const (
	programRetry = 500 * time.Millisecond
	diskRetry    = 5 * time.Second
	// fetchPoll is how often a worker that waits for the program checks why the last fetch failed.
	fetchPoll = 50 * time.Millisecond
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
	j.handed = t.Book.Returned(e.Job)
	t.Book.Belongs(e.Job, j.BelongsTo)
	var ctx context.Context
	ctx, j.cancel = context.WithCancel(t.Loop.Context())
	if j.Arena, j.ArenaSize, err = t.Store.OpenJob(j.ID); err != nil {
		j.unusable = fmt.Sprintf("open the job's arena: %v", err)
		close(j.kept)
		return
	}
	t.Loop.Go(func() { j.bringProgram(ctx) })
}

// errForGood marks errors about a program that a retry cannot fix. Its text is the middle of a sentence.
var errForGood = errors.New("is unavailable")

// bringProgram fetches the program of another peer's job, and closes kept. It tries again until it succeeds, the error
// is permanent, or the job ends.
func (j *Job) bringProgram(ctx context.Context) {
	subject := disk.Subject{What: "a job's program", Effect: "its tasks cannot run at this peer", Job: j.ID}
	defer j.table.Disk.Note(subject, nil)
	for {
		prog, name, err := j.programFrom(ctx)
		if err != nil && ctx.Err() == nil && !errors.Is(err, errForGood) {
			j.table.Logger.Warn("fetch a program", "job", j.ID, "owner", j.Owner(), "err", err)
			j.lastFetch.Store(&err)
			pause := programRetry
			if blamesDisk(err) {
				j.table.Disk.Note(subject, err)
				pause = diskRetry
			}
			if beat.Sleep(ctx, pause) {
				continue
			}
		}
		if err == nil && j.HasLog() {
			j.table.JobLogs.NoteProgram(j.ID, name)
		}
		j.table.Loop.Turn(func() {
			switch {
			case err != nil:
				j.unusable = err.Error()
			case j.ended:
				_ = prog.Close()
				j.unusable = "the job has ended"
			default:
				if st, err := os.Stat(j.Dir); err != nil || !st.IsDir() {
					j.Dir = "" // the driver's directory is on its own machine
				}
				j.program = prog
				j.cid.Store(&name)
				j.table.Loop.Step(&msg.ProgramHere{Job: j.ID})
			}
			close(j.kept)
		})
		return
	}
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
		if prog, err := t.Programs.Open(name); err == nil {
			return prog, name, nil
		}
	}
	a, from, err := j.askForProgram(ctx)
	if err != nil {
		if remotes.FailedWith(err, raygo.CodeUnschedulable) {
			err = fmt.Errorf("%w: %w", errForGood, err)
		}
		return nil, "", fmt.Errorf("ask for the program of job %s: %w", j.ID, err)
	}
	c, err := cid.Decode(a.CID)
	if err != nil {
		return nil, "", fmt.Errorf("the program of job %s is called %q: %w", j.ID, a.CID, err)
	}
	name := c.String()
	if prog, err := t.Programs.Open(name); err == nil {
		t.Programs.Used(name)
		return prog, name, nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		t.Logger.Warn("a cached program is fetched again", "job", j.ID, "err", err)
	}
	progress := func() { j.fetchSteps.Add(1) }
	if err := t.Fetcher.Program(ctx, c, a.Size, from, progress); err != nil {
		return nil, "", fmt.Errorf("fetch the program of job %s: %w", j.ID, err)
	}
	prog, err := launch.OpenFile(t.Programs.File(name))
	if err == nil {
		t.Programs.Used(name)
	}
	return prog, name, err
}

// askForProgram asks the job's owner for the program's CID. If the owner is gone it asks the other
// peers.
func (j *Job) askForProgram(ctx context.Context) (a wire.ProgramAnswer, from string, err error) {
	t := j.table
	q := &wire.ProgramAsk{Job: j.ID, Platform: Platform}
	from = j.Owner()
	err = mesh.ErrPeerGone
	if from != "" && from != t.Self.ID && t.Mesh.IsLinked(from) {
		err = t.Mesh.Ask(ctx, from, wire.OpProgram, q, &a)
		if err == nil || remotes.FailedWith(err, raygo.CodeUnschedulable) {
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

// AnswerProgram names the build of a job's program for a platform.
func (t *Table) AnswerProgram(ctx context.Context, q *wire.ProgramAsk) (*wire.ProgramAnswer, error) {
	t.Loop.Lock()
	j := t.running[q.Job]
	unusable := j != nil && j.unusable != ""
	t.Loop.Unlock()
	if q.Platform == "" { // an owner that drains asks whether this peer has its own build
		q.Platform = Platform
		if unusable {
			return nil, raygo.Fail(raygo.CodeUnschedulable, "this peer cannot run job %s", q.Job)
		}
	}
	if j == nil || j.Guest && j.cid.Load() == nil {
		name := t.JobLogs.Program(q.Job)
		if st, err := os.Stat(t.Programs.File(name)); err == nil && name != "" &&
			q.Platform == Platform {
			return &wire.ProgramAnswer{CID: name, Size: uint64(st.Size())}, nil
		}
		return nil, raygo.Fail(raygo.CodeJobEnded, "job %s is another peer's, and its program is not stored here",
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
		return nil, raygo.Fail(raygo.CodeUnschedulable,
			"there is no build of %s for %s; add one with: raygo run --platform %s", j.Binary, q.Platform, q.Platform)
	default:
		return nil, raygo.Fail(raygo.CodeRefused, "the program of job %s could not be stored", q.Job)
	}
	j.showUpload()
	if own := j.cid.Load(); j.lentSize > 0 && name == *own {
		return &wire.ProgramAnswer{CID: name, Size: j.lentSize}, nil
	}
	st, err := os.Stat(t.Programs.File(name))
	if err != nil {
		return nil, raygo.Fail(raygo.CodeRefused, "the program of job %s is no longer stored: %v", q.Job, err)
	}
	return &wire.ProgramAnswer{CID: name, Size: uint64(st.Size())}, nil
}

// Launchable returns the job's program, and waits if it is still being fetched.
func (j *Job) Launchable(ctx context.Context) (*launch.Program, error) {
	if !j.Guest {
		return j.program, nil
	}
	if err := j.awaitProgram(ctx); err != nil {
		return nil, err
	}
	if j.program == nil {
		return nil, errors.New(j.unusable)
	}
	return j.program, nil
}

// awaitProgram waits until the fetch of the program is over. It gives up if that has stopped making progress, or at
// once if this peer's disk is at fault, since other peers can then do better. The fetch goes on.
func (j *Job) awaitProgram(ctx context.Context) error {
	limit := time.NewTimer(j.table.WorkerStart)
	defer limit.Stop()
	seen := j.fetchSteps.Load()
	for {
		select {
		case <-j.kept:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-limit.C:
			err := fmt.Errorf("the program of job %s did not arrive: its transfer made no progress for %s",
				j.ID, j.table.WorkerStart)
			if last := j.lastFetch.Load(); last != nil {
				err = fmt.Errorf("%w: %w", err, *last)
			}
			return err
		case <-time.After(fetchPoll):
			if steps := j.fetchSteps.Load(); steps != seen {
				seen = steps
				limit.Reset(j.table.WorkerStart)
			}
			if last := j.lastFetch.Load(); last != nil && blamesDisk(*last) {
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
