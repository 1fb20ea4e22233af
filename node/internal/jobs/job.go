package jobs

import (
	"context"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/hostnames"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/process/python"
	"github.com/raygo/raygo/internal/raytoken"
	"github.com/raygo/raygo/sched"
)

// Platform is what programs of this peer are built for.
const Platform = runtime.GOOS + "/" + runtime.GOARCH

// Job is one run of a driver, as the peer keeps it.
type Job struct {
	wire.JobInfo // what other peers are told of it

	ID model.JobID
	// Guest says that another peer owned the job when it was opened here. It stays set if this peer
	// takes the job over.
	Guest bool
	// AbsentDir is the driver's working directory if this machine lacks it. Dir is then empty.
	AbsentDir string
	// Own says that the job's workers run as this peer's user. See package identity.
	Own        bool
	PythonCode *ipc.Python // JobInfo.Python, decoded; if set, the program is a bundle
	// Arena is the shared-memory file that holds the job's objects at this peer, and ArenaSize its size in bytes.
	Arena     *os.File
	ArenaSize uint64

	// Followed has the term and the followers of a job that this peer owns.
	// It is nil if there are none. The loop guards it.
	Followed *msg.JobFollowed

	// Unpacking is held while the working directory is unpacked.
	Unpacking sync.Mutex

	table *Table
	// owner is the ID of the peer that owns the job, or nil if this peer does.
	owner atomic.Pointer[string]
	// secrets is nil until this peer knows which secret variables it gets.
	secrets atomic.Pointer[[]string]
	// program is the open executable or Python bundle. For another peer's job it is nil until it has been fetched.
	program *launch.Program
	// drivers are the programs that are attached to the job at this peer.
	drivers []Driver
	// readers is kept at the owner. It has the other peers whose drivers want the job's output.
	readers map[string]bool
	pace    outputPace
	// outputFrom is the owner that has been asked to send output to this peer, or "" if none has.
	outputFrom string
	// interned has the number of each class that processes here have defined, by its encoding.
	interned map[string]msg.ClassID
	// classes has the interned classes, and those that other peers have defined.
	classes map[msg.ClassID]*classUse
	// stage is how far the job has come at this peer.
	stage stage
	// handed says that this peer once owned the job, and handed it to another.
	handed bool
	// shortLog is ipc.JobRow.ShortLog: see shortlog.go.
	shortLog time.Time
	// end is how the job ends, or nil while that is not known.
	end *ipc.Goodbye
	// exitCode is the exit code of a submitted program, if it has ended by itself.
	exitCode *int
	binaries map[string]string // paths of builds for other platforms
	// included names the archives that are parts of the program.
	included []string
	// kept is closed when the work of storing or fetching the program is over, whether or not it
	// has succeeded. cid, builds and unusable do not change afterwards.
	kept chan struct{}
	// keepNow makes keepProgram begin its copy at once. It is nil if no copy was planned.
	keepNow context.CancelFunc
	// cid is the content ID of the program, once that is known.
	cid atomic.Pointer[string]
	// builds has the content IDs of the binaries, by platform.
	builds map[string]string
	// unusable says why another peer's job cannot run here, or is empty.
	unusable string
	cancel   context.CancelFunc // stops background work for another peer's job

	// lastDriver is how the latest program of a detached job ended; nil if that is not known.
	lastDriver *ipc.Goodbye

	// takeBackProgram ends the loan of the driver's own file to other peers, and lentSize is the size of that file.
	// They are set, before kept is closed, only if the program could not be stored: see lendProgram.
	takeBackProgram func()
	lentSize        uint64

	// logged says that the job has a log although it is not detached, for the sake of its detached
	// actors.
	logged atomic.Bool
	// programEnd is how the program has ended, if the job stays as the host of detached actors.
	programEnd *ipc.Goodbye

	// fetch is the download of another peer's program, or nil.
	fetch *download
	// archives has those that the job needs here, by their CIDs. The loop guards it.
	archives map[string]*archive
	// ownersArchives names those that the owner has, if this peer follows the job. The loop guards it.
	ownersArchives []string
	// showsUpload says that the goroutine of showUpload runs.
	showsUpload atomic.Bool
}

// A Driver is a program that is attached to a job at this peer. The loop is held for all its methods.
type Driver interface {
	// WantsOutput reports whether it shows what tasks print.
	WantsOutput() bool
	// Backlog is how many bytes wait for it to read them.
	Backlog() int
	// Show sends it lines of output. If it is far behind, they are dropped and counted.
	Show(*ipc.Log)
	// Dismiss tells it that the job is over at this peer.
	Dismiss(why *model.Failure)
	// ForgetObjects tells it that its pins and drafts go with the job's arena.
	ForgetObjects()
}

// NewJob makes a job for a driver, the process pid of the user uid. The caller must start it with Attach, or release it
// with Discard. sent is the program that came with the Hello, or nil.
func (t *Table) NewJob(h *ipc.Hello, sent *os.File, pid, uid int) (*Job, error) {
	if err := h.CheckInvocation(); err != nil {
		return nil, model.Fail(model.CodeRefused, "%v", err)
	}
	prog, err := openProgram(sent, pid, h.Python)
	if err != nil {
		return nil, fmt.Errorf("open the program of process %d: %w", pid, err)
	}
	j := &Job{
		table: t, ID: t.NewID(), program: prog, binaries: h.Binaries, builds: map[string]string{},
		interned: map[string]msg.ClassID{}, kept: make(chan struct{}),
		JobInfo: wire.JobInfo{
			Name: h.JobName, Binary: h.Program, Functions: h.Functions, Dir: h.Dir, Args: h.Args, Env: h.Env,
			PID: pid, Cleanup: h.Cleanup, Started: time.Now().UnixNano(), Detached: h.Detached, Logs: h.LogToDriver,
			Platforms: append(slices.Sorted(maps.Keys(h.Binaries)), Platform), BelongsTo: t.Self.Caller().Identity,
		},
	}
	if h.Python != nil {
		j.PythonCode, j.Platforms, j.binaries = h.Python, python.Builds(h.Python), nil
		j.Platforms = append(j.Platforms, python.BuildsOnSharedDisk(h.Python)...)
		j.Python = ipc.Marshal(h.Python)
	}
	if h.Script != nil && h.Detached {
		j.submitted(h.Script)
	}
	j.Isolation, j.MapsRefs = t.RequireIsolation, h.MapsRefs
	j.ByKey, j.FormerUser = t.Self.Caller().IsClusters(), t.Self.Caller().FormerUser()
	j.Own = uid == os.Getuid() || uid == 0
	j.Login = hostnames.Login(uid)
	j.Private = h.Private
	if t.Self.Membership != nil { // other members read a job's variables, and its log stores them
		j.Env = raytoken.Without(j.Env)
	}
	var secrets []string
	j.Env, secrets = launch.SplitSecrets(j.Env)
	j.secrets.Store(&secrets)
	// A peer that the program has started, or has inside it, has all of the program's variables.
	if j.Own && !t.Private && !t.Client && pid != os.Getpid() {
		j.Ambient = launch.Ambient(h.Env, os.Environ())
	}
	if j.Own {
		if j.Origin, err = t.Self.SignOrigin(j.ID, j.Detached); err != nil {
			_ = prog.Close()
			return nil, fmt.Errorf("sign the job: %w", err)
		}
	}
	if h.WorkingDir != nil {
		if err := j.keepWorkingDir(h.WorkingDir, pid); err != nil {
			_ = prog.Close()
			return nil, fmt.Errorf("store the job's working directory: %w", err)
		}
	}
	if j.Arena, j.ArenaSize, err = t.Store.OpenJob(j.ID); err != nil {
		_ = prog.Close()
		return nil, fmt.Errorf("open the job's arena: %w", err)
	}
	j.included = j.includedIn(prog)
	j.keepProgram()
	if j.Detached { // A log without its program could not be resumed, so the program is stored first.
		j.ProgramName(t.Loop.Context())
	}
	return j, nil
}

// openProgram opens a driver's executable, or its bundle.
func openProgram(sent *os.File, pid int, py *ipc.Python) (*launch.Program, error) {
	if sent != nil {
		return launch.ProgramIn(sent)
	}
	if py == nil {
		return launch.OpenProgram(pid)
	}
	return openDescriptor(pid, py.Bundle)
}

// openDescriptor opens a file that a driver has open.
func openDescriptor(pid, fd int) (*launch.Program, error) {
	path, err := platform.FilePathOf(pid, fd)
	if err != nil {
		return nil, err
	}
	if st, err := os.Stat(path); err == nil && !st.Mode().IsRegular() {
		return nil, fmt.Errorf("its bundle, descriptor %d, is not a file", fd)
	}
	return launch.OpenFile(path)
}

// Attach adds a driver to the job. The first call on a job from NewJob starts that job. The loop is held.
func (j *Job) Attach(d Driver, proc model.ProcID, expire time.Duration) {
	t := j.table
	if t.running[j.ID] != nil {
		j.Join(d, proc)
		if j.Detached { // it makes up for an earlier program that was cut off
			j.noteDriver(&ipc.Goodbye{State: ipc.JobFinished})
		}
		return
	}
	j.drivers = append(j.drivers, d)
	t.running[j.ID] = j
	j.needArchives(j.WorkingDir)
	j.needArchives(j.included...)
	t.Book.Belongs(j.ID, j.BelongsTo)
	t.Book.JobChanged(j.ID, j.Row(&sched.JobView{}))
	t.Loop.Step(&msg.JobStarted{
		Job: j.ID, Driver: proc, Detached: j.Detached, Expire: max(expire, 0),
		Info: wire.Encoded(&j.JobInfo), Platforms: j.Platforms,
	})
	t.Loop.Step(j.Belongs())
}

// Join adds a driver to a job that runs, without taking it for the job's program. The loop is held.
func (j *Job) Join(d Driver, proc model.ProcID) {
	j.drivers = append(j.drivers, d)
	j.table.Loop.Step(&msg.JobAttached{Job: j.ID, Driver: proc})
	j.askForOutput()
}

// Detach removes a driver whose connection has ended. The loop is held.
func (j *Job) Detach(d Driver) {
	j.drivers = slices.DeleteFunc(j.drivers, func(other Driver) bool { return other == d })
	j.askForOutput()
}

// HasDrivers reports whether any program is attached to the job here. The loop is held.
func (j *Job) HasDrivers() bool { return len(j.drivers) > 0 }

// IsOpen reports whether the job runs here and does not close. The loop is held.
func (j *Job) IsOpen() bool { return j.table.running[j.ID] == j && !j.HasLeft() }

// Owner returns the peer that owns the job, or "" for this one.
func (j *Job) Owner() string {
	if p := j.owner.Load(); p != nil {
		return *p
	}
	return ""
}

// MayRestart reports whether the job's program may start again, and then repeat its calls.
func (j *Job) MayRestart() bool { return j.Script != nil && j.Script.Restarts != 0 }

// Row describes the job for a list. The loop is held.
func (j *Job) Row(v *sched.JobView) ipc.JobRow {
	r := j.table.RowOf(j.ID, &j.JobInfo, v)
	r.CID = j.CID()
	if cut := j.cutOff(); cut != nil {
		r.Reason = cut.Reason
	}
	j.describeHost(&r, v.KeptAlive)
	r.ShortLog = j.shortLog
	return r
}

// RowOf describes a job that need not run here.
func (t *Table) RowOf(id model.JobID, info *wire.JobInfo, v *sched.JobView) ipc.JobRow {
	r := ipc.JobRow{
		JobID: id.String(), Name: info.Name, State: ipc.JobRunning, Program: info.Binary, PID: info.PID,
		Started: time.Unix(0, info.Started), PeerID: t.Self.ID, Tasks: v.Pending + v.Finished + v.Failed,
		Finished: v.Finished, Failed: v.Failed, Followers: v.Followers,
		BelongsTo: info.BelongsTo, Submitted: info.Script != nil, Calls: callPaths(&v.Paths),
	}
	describeSubmitter(&r, info)
	if r.Submitted {
		r.Command, r.Metadata = info.Script.Command, info.Script.Metadata
		r.Priority, r.TimeLimit = info.Script.Priority, info.Script.TimeLimit
	}
	if v.Halted > 0 {
		r.Reason = fmt.Sprintf("%d of its processes are blocked on making calls: it has reached its limit of "+
			"unfinished calls or argument bytes", v.Halted)
	}
	if info.Detached && !r.Submitted {
		r.State = ipc.JobDetached
	}
	return r
}
