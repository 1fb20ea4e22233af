package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/node/mesh"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// platform is what programs of this peer are built for.
const platform = runtime.GOOS + "/" + runtime.GOARCH

// The pause before another try to bring a program. It is longer if the program could not be written.
const (
	programRetry = 500 * time.Millisecond
	diskRetry    = 5 * time.Second
	fetchLook    = 50 * time.Millisecond // how often a worker that waits for it looks at the last try
)

// jobOpened prepares to run tasks of another peer's job. The loop is held.
func (n *Node) jobOpened(e *msg.JobOpened) {
	if n.jobs[e.Job] != nil || n.stopped {
		return
	}
	j := &job{n: n, id: e.Job, guest: true, interned: map[string]msg.ClassID{}, kept: make(chan struct{})}
	err := wire.Decoded(e.Info, &j.JobInfo)
	if err == nil && j.Python != nil {
		err = ipc.Unmarshal(j.Python, &j.python)
	}
	if err != nil {
		n.log.Warn("a peer's description of its job", "peer", e.Owner, "job", e.Job, "err", err)
	}
	j.of.Store(&e.Owner)
	j.own = n.isOwn(j.id, &j.JobInfo, e.Owner)
	if e.Owner != n.id { // not for a job from this peer's own log
		j.BelongsTo = n.mesh.Submitter(e.Owner, j.BelongsTo)
	}
	n.jobs[e.Job] = j
	n.book.Returned(e.Job)
	n.book.Belongs(e.Job, j.BelongsTo)
	var ctx context.Context
	ctx, j.cancel = context.WithCancel(n.ctx)
	if j.arena, j.arenaSize, err = n.store.OpenJob(j.id); err != nil {
		j.unusable = fmt.Sprintf("open the job's arena: %v", err)
		close(j.kept)
		return
	}
	n.wg.Go(func() { j.bringProgram(ctx) })
}

// classKnown notes a class that another peer defined. The loop is held.
func (n *Node) classKnown(e *msg.ClassKnown) {
	var def ipc.Class
	if err := ipc.Unmarshal(e.Def, &def); err != nil {
		n.log.Warn("a peer's description of a function", "job", e.Job, "err", err)
	} else if j := n.jobs[e.Job]; j != nil {
		j.addClass(e.Class, &def)
	}
}

// errForGood marks errors about a program that a retry cannot fix.
var errForGood = errors.New("cannot be had")

// bringProgram gets the program of another peer's job, trying until the job
// ends.
func (j *job) bringProgram(ctx context.Context) {
	for {
		prog, name, err := j.programFrom(ctx)
		if err != nil && ctx.Err() == nil && !errors.Is(err, errForGood) {
			j.n.log.Warn("bring a program", "job", j.id, "owner", j.owner(), "err", err)
			j.lastFetch.Store(&err)
			pause := programRetry
			if blamesDisk(err) {
				pause = diskRetry
			}
			if beat.Sleep(ctx, pause) {
				continue
			}
		}
		if err == nil && j.Detached {
			j.n.jobLogs.noteProgram(j.id, name)
		}
		j.n.turn(func() {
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
				j.n.step(&msg.ProgramHere{Job: j.id})
			}
			close(j.kept)
		})
		return
	}
}

// programFrom asks for the program's CID and fetches the program.
func (j *job) programFrom(ctx context.Context) (*launch.Program, string, error) {
	n := j.n
	if n.cfg.Simulation != nil {
		prog, err := launch.OpenProgram(os.Getpid())
		return prog, "", err
	}
	if j.python == nil && len(j.Platforms) > 0 && !slices.Contains(j.Platforms, platform) {
		return nil, "", fmt.Errorf("program %s of job %s %w: there is no build of it for %s, only for %v; "+
			"add one with: raygo run --platform %s",
			j.Binary, j.id, errForGood, platform, j.Platforms, platform)
	}
	if name := n.jobLogs.dir.Program(j.id); name != "" {
		if prog, err := n.programs.Open(name); err == nil {
			return prog, name, nil
		}
	}
	a, from, err := j.askForProgram(ctx)
	if err != nil {
		if failedWith(err, raygo.CodeUnschedulable) {
			err = fmt.Errorf("%w: %w", errForGood, err)
		}
		return nil, "", fmt.Errorf("ask for the program of job %s: %w", j.id, err)
	}
	c, err := cid.Decode(a.CID)
	if err != nil {
		return nil, "", fmt.Errorf("the program of job %s is called %q: %w", j.id, a.CID, err)
	}
	name := c.String()
	if prog, err := n.programs.Open(name); err == nil {
		n.programs.Used(name)
		return prog, name, nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		n.log.Warn("a kept program is fetched anew", "job", j.id, "err", err)
	}
	if err := n.fetcher.Program(ctx, c, a.Size, from); err != nil {
		return nil, "", fmt.Errorf("fetch the program of job %s: %w", j.id, err)
	}
	prog, err := launch.OpenFile(n.programs.File(name))
	if err == nil {
		n.programs.Used(name)
	}
	return prog, name, err
}

// askForProgram asks the job's owner for the program's CID. If the owner is gone it asks the other
// peers.
func (j *job) askForProgram(ctx context.Context) (a wire.ProgramAnswer, from string, err error) {
	n := j.n
	q := &wire.ProgramAsk{Job: j.id, Platform: platform}
	from = j.owner()
	err = mesh.ErrPeerGone
	if from != "" && from != n.id && n.mesh.IsLinked(from) {
		err = n.mesh.Ask(ctx, from, wire.OpProgram, q, &a)
		if err == nil || failedWith(err, raygo.CodeUnschedulable) {
			return a, from, err
		}
	}
	for _, other := range n.mesh.Linked() {
		if other != from && n.mesh.Ask(ctx, other, wire.OpProgram, q, &a) == nil {
			return a, other, nil
		}
	}
	return a, from, err
}

// programAnswer names the build of a job's program for a platform.
func (h meshHandler) programAnswer(ctx context.Context, q *wire.ProgramAsk) (*wire.ProgramAnswer, error) {
	n := h.n
	n.mu.Lock()
	j := n.jobs[q.Job]
	unusable := j != nil && j.unusable != ""
	n.mu.Unlock()
	if q.Platform == "" { // an owner that drains asks whether this peer has its own build
		if q.Platform = platform; unusable {
			return nil, raygo.Fail(raygo.CodeUnschedulable, "this peer cannot run job %s", q.Job)
		}
	}
	if j == nil || j.guest && j.cid.Load() == nil {
		name := n.jobLogs.dir.Program(q.Job)
		if st, err := os.Stat(n.programs.File(name)); err == nil && name != "" &&
			q.Platform == platform {
			return &wire.ProgramAnswer{CID: name, Size: uint64(st.Size())}, nil
		}
		return nil, raygo.Fail(raygo.CodeJobEnded, "job %s is not of this peer, which does not have its program either",
			q.Job)
	}
	name := j.programName(ctx)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if q.Platform != platform && j.python == nil { // a bundle is for all platforms
		name = j.builds[q.Platform]
	}
	switch {
	case name != "":
	case j.python == nil && !slices.Contains(j.Platforms, q.Platform):
		return nil, raygo.Fail(raygo.CodeUnschedulable,
			"there is no build of %s for %s; add one with: raygo run --platform %s", j.Binary, q.Platform, q.Platform)
	default:
		return nil, raygo.Fail(raygo.CodeRefused, "the program of job %s could not be kept", q.Job)
	}
	if own := j.cid.Load(); j.lentSize > 0 && name == *own {
		return &wire.ProgramAnswer{CID: name, Size: j.lentSize}, nil
	}
	st, err := os.Stat(n.programs.File(name))
	if err != nil {
		return nil, raygo.Fail(raygo.CodeRefused, "the program of job %s is not kept any more: %v", q.Job, err)
	}
	return &wire.ProgramAnswer{CID: name, Size: uint64(st.Size())}, nil
}

// launchable returns the job's program, and waits if it is still being fetched.
func (j *job) launchable(ctx context.Context) (*launch.Program, error) {
	if !j.guest {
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

// awaitProgram waits until the fetch of the program is over. It gives up early if this peer's disk is at
// fault, since other peers can then do better. The fetch goes on.
func (j *job) awaitProgram(ctx context.Context) error {
	limit := time.After(j.n.cfg.WorkerStart)
	for {
		select {
		case <-j.kept:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-limit:
			err := fmt.Errorf("the program of job %s did not arrive within %s", j.id, j.n.cfg.WorkerStart)
			if last := j.lastFetch.Load(); last != nil {
				err = fmt.Errorf("%w: %w", err, *last)
			}
			return err
		case <-time.After(fetchLook):
			if last := j.lastFetch.Load(); last != nil && blamesDisk(*last) {
				return *last
			}
		}
	}
}

// blamesDisk reports whether an error is one of this machine's files.
func blamesDisk(err error) bool {
	_, ok := errors.AsType[*fs.PathError](err)
	return ok
}
