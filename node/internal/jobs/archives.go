package jobs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/launch"
)

// internal/ipc/archive.go says what an archive is. A peer fetches one as soon as it hears of it, and keeps it for as
// long as it has the job, or until that releases it. The job's owner names its archives to the followers, so they are
// as safe as the program.

const (
	maxArchives = 1024 // of one job
	// shareEvery is how often followers are told of the archives. A follower forgets them when it restarts.
	shareEvery = 3 * time.Second
)

var errManyArchives = fmt.Errorf("the job has %d different large sets of files in runtime_env, which is the limit: "+
	"name them once, in init", maxArchives)

// archive is one that a job needs at this peer.
type archive struct {
	download
	began  time.Time
	cancel context.CancelFunc
	// over is closed when the download has ended. err is set before that, with the loop held, and so is isHere.
	over   chan struct{}
	err    error
	isHere bool
	// isReleased says that it may go: see release.go. The loop guards it.
	isReleased bool
	// wasSent says that a process of the job has added it here. It then stays, since that process never sends it again.
	wasSent bool
}

// needArchive has an archive brought here, unless that has begun. The loop is held.
func (j *Job) needArchive(name string) (*archive, error) {
	t := j.table
	switch {
	case j.archives[name] != nil:
		return j.archives[name], nil
	case !isCID(name):
		return nil, fmt.Errorf("%.80q does not name an archive", name)
	case len(j.archives) == maxArchives:
		return nil, errManyArchives
	case j.Ended() || t.Loop.Stopped():
		return nil, errors.New("the job has ended")
	}
	ctx, cancel := context.WithCancel(t.Loop.Context())
	if j.archives == nil {
		j.archives = map[string]*archive{}
		t.Loop.Go(func() { j.tendArchives(t.Loop.Context()) })
	}
	a := &archive{download: download{job: j, what: "archive"}, cancel: cancel, over: make(chan struct{})}
	a.began = time.Now()
	j.archives[name] = a
	t.archives.Inc()
	t.Loop.Go(func() {
		err := a.retry(ctx, func() error { return a.bring(ctx, name) })
		t.Loop.Lock()
		defer t.Loop.Unlock()
		a.err, a.isHere = err, err == nil
		close(a.over)
	})
	return a, nil
}

// needArchives is needArchive for those who do not wait. A worker gets the error later. The loop is held.
func (j *Job) needArchives(names ...string) {
	for _, name := range names {
		if name != "" {
			_, _ = j.needArchive(name)
		}
	}
}

// includedIn names the archives that are parts of the job's program. It reads the file, so the loop is not held.
func (j *Job) includedIn(program *launch.Program) (names []string) {
	if j.PythonCode == nil || program == nil {
		return nil
	}
	for _, in := range bundle.Includes(program, program.Size()) {
		names = append(names, in.CID)
	}
	return names
}

// announceProgram tells the core that the program is here, once the archives that it includes are too. The loop is
// held.
func (j *Job) announceProgram(included []string) {
	loop := j.table.Loop
	if len(included) == 0 {
		loop.Step(&msg.ProgramHere{Job: j.ID})
		return
	}
	a, err := j.needArchive(included[0])
	if err != nil {
		return // a worker gets the error
	}
	loop.Go(func() {
		<-a.over
		loop.Turn(func() {
			if a.isHere && !j.Ended() {
				j.announceProgram(included[1:])
			}
		})
	})
}

// dropArchives ends the downloads of a job that has ended. The loop is held.
func (j *Job) dropArchives() {
	for _, a := range j.archives {
		a.cancel()
		j.table.archives.Dec()
	}
}

func isCID(name string) bool {
	c, err := cid.Decode(name)
	return err == nil && c.String() == name
}

func (a *archive) bring(ctx context.Context, name string) error {
	t := a.job.table
	t.removing.RLock()
	file, err := t.Programs.Open(name)
	t.removing.RUnlock()
	got := name
	if err != nil && t.Mesh != nil {
		file, got, err = a.open(ctx, &wire.ProgramAsk{Archive: name})
	}
	if err != nil {
		return err
	}
	defer file.Close()
	t.Programs.Used(got)
	mark := make([]byte, len(ipc.ArchiveMark))
	_, err = file.ReadAt(mark, file.Size()-int64(len(mark)))
	if err != nil || got != name || string(mark) != ipc.ArchiveMark {
		return fmt.Errorf("%s %w: it is not an archive", name, errForGood)
	}
	if a.job.HasLog() {
		return t.Programs.Sync(name)
	}
	return nil
}

// Archive waits until an archive is here, and returns its path.
func (j *Job) Archive(ctx context.Context, name string) (path string, err error) {
	j.table.Loop.Lock()
	a, err := j.needArchive(name)
	j.table.Loop.Unlock()
	if err == nil {
		err = a.await(ctx, a.over)
	}
	if err != nil {
		return "", err
	}
	return j.table.Programs.File(name), a.err
}

// AdoptArchive has the job keep an archive of another. It returns the name once that is here, and "" until then.
func (j *Job) AdoptArchive(name string) (string, error) {
	j.table.Loop.Lock()
	defer j.table.Loop.Unlock()
	isNew := j.archives[name] == nil
	a, err := j.needArchive(name)
	if err != nil {
		return "", err
	}
	if isNew || a.isReleased {
		j.tellAll(&wire.ProgramAsk{Job: j.ID, Adopt: name})
	}
	a.isReleased = false
	if a.isHere || a.err != nil {
		return name, a.err
	}
	if last := a.lastErr.Load(); last != nil {
		return "", *last
	}
	return "", nil
}

// AddArchive stores an archive that a process of the job has sent, and returns its CID.
func (j *Job) AddArchive(ctx context.Context, sent *os.File) (name string, err error) {
	file, err := launch.ProgramIn(sent)
	if err != nil {
		return "", err
	}
	defer file.Close()
	j.table.removing.RLock()
	if name, err = j.table.Programs.Keep(ctx, file); err == nil {
		j.table.Loop.Lock()
		a, _ := j.needArchive(name) // Archive gives the error
		if a != nil {
			a.wasSent = true
		}
		j.table.Loop.Unlock()
	}
	j.table.removing.RUnlock()
	if err != nil {
		return "", err
	}
	_, err = j.Archive(ctx, name)
	return name, err
}

// keepWorkingDir stores the working directory of a new job, whose driver is the process pid.
func (j *Job) keepWorkingDir(dir *ipc.WorkingDir, pid int) (err error) {
	var file *launch.Program
	if platform.IsLinux {
		file, err = openDescriptor(pid, dir.FD)
	} else if j.Own {
		file, err = launch.OpenFile(dir.Path)
	} else {
		err = errors.New("on this system, a peer takes one only from its own user")
	}
	if err != nil {
		return err
	}
	defer file.Close()
	j.LeftBehind = ipc.Marshal(dir.LeftBehind)
	j.WorkingDir, err = j.table.Programs.Keep(j.table.Loop.Context(), file)
	return err
}

// HasArchive reports whether an archive of the job is here. The loop is held.
func (j *Job) HasArchive(name string) bool { return j.archives[name] != nil && j.archives[name].isHere }

// AwaitsArchive reports whether an archive of the job is on its way here. The loop is held.
func (j *Job) AwaitsArchive() bool {
	for _, a := range j.archives {
		if !a.isHere && a.err == nil && a.lastErr.Load() == nil {
			return true
		}
	}
	return false
}

// AskHasCode fails unless a peer has a job's program, and those of its archives that this one has. The peer begins to
// fetch what it lacks.
func (t *Table) AskHasCode(ctx context.Context, peer string, id model.JobID) error {
	q := &wire.ProgramAsk{Job: id}
	t.Loop.Lock()
	if j := t.running[id]; j != nil {
		q.ByOwner = j.Owner() == ""
		for name, a := range j.archives {
			if a.err == nil && (a.isHere || a.lastErr.Load() == nil) { // a lost one must not hold up a handover
				q.Keep = append(q.Keep, name)
			}
		}
	}
	t.Loop.Unlock()
	return t.Mesh.Ask(ctx, peer, wire.OpProgram, q, &wire.ProgramAnswer{})
}

// tendArchives frees released archives, and has the followers keep the others whenever this peer owns the job.
func (j *Job) tendArchives(ctx context.Context) {
	t := j.table
	for more := true; more; more = beat.Sleep(ctx, shareEvery) {
		t.Loop.Lock()
		followed, hasEnded := j.Followed, j.Ended()
		t.Loop.Unlock()
		if hasEnded {
			return
		}
		j.freeReleased(ctx)
		if followed == nil || j.Owner() != "" {
			continue
		}
		for _, peer := range followed.Followers {
			asking, cancel := context.WithTimeout(ctx, mesh.AskWait)
			_ = t.AskHasCode(asking, peer, j.ID) // it is asked again
			cancel()
		}
	}
}

// answerArchive says how large an archive is, if this peer has it for any job.
func (t *Table) answerArchive(name string) (*wire.ProgramAnswer, error) {
	info, err := os.Stat(t.Programs.File(name))
	if err != nil || !isCID(name) {
		return nil, model.Fail(model.CodeJobEnded, "the archive %.80s is not stored here", name)
	}
	t.Loop.Lock()
	defer t.Loop.Unlock()
	for _, j := range t.running {
		if j.archives[name] != nil {
			j.showUpload()
		}
	}
	return &wire.ProgramAnswer{CID: name, Size: uint64(info.Size())}, nil
}
