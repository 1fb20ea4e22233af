package node

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/node/python"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// job is one run of a driver, as the peer keeps it.
type job struct {
	wire.JobInfo // what other peers are told of it

	n         *Node
	id        raygo.JobID
	of        atomic.Pointer[string] // its owner; nil for this peer
	guest     bool                   // it was another peer's when it came here
	own       bool                   // it runs as this peer's user: see origin.go
	program   *launch.Program
	arena     *os.File
	arenaSize uint64
	followed  *msg.JobFollowed // what to publish in the DHT; nil: nothing
	drivers   []*proc
	readers   map[string]bool // peers with drivers of this peer's job
	pace      outputPace
	reads     string // the owner that was told of drivers here
	interned  map[string]msg.ClassID
	classes   []msg.ClassID // those in interned, and those that other peers defined
	ended     bool
	left      bool                   // it closes here, and may go on elsewhere
	end       *ipc.Goodbye           // how it ends, once that is known
	exitCode  *int                   // of its script, with end
	binaries  map[string]string      // paths of builds for other platforms
	kept      chan struct{}          // closed once cid is set, or cannot be
	keepNow   context.CancelFunc     // ends the wait of keepProgram; nil if there is none
	cid       atomic.Pointer[string] // of the program, once it is kept
	builds    map[string]string      // CIDs of binaries; complete when kept is closed
	unusable  string                 // why another peer's job cannot run here; likewise
	cancel    context.CancelFunc     // stops background work for another peer's job

	// These are set before kept is closed, if the program could not be kept: see lendProgram.
	takeBackProgram func()
	lentSize        uint64

	// lastFetch is why the last try to bring another peer's program failed.
	lastFetch atomic.Pointer[error]

	python     *ipc.Python // JobInfo.Python, decoded; if set, program is a bundle
	pythonHere *pythonJob
}

// job returns a running job, or nil. The loop must not be held.
func (n *Node) job(id raygo.JobID) *job {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.jobs[id]
}

// owner returns the peer that owns the job, or "" for this one.
func (j *job) owner() string {
	if p := j.of.Load(); p != nil {
		return *p
	}
	return ""
}

// discard releases the job's resources.
func (j *job) discard() {
	n := j.n
	j.wantProgram() // the file can be overwritten once nothing runs it
	n.store.CloseJob(j.id)
	j.endPython()
	if n.launcher != nil {
		n.launcher.EndJob(j.id)
	}
	n.mesh.WithdrawJob(j.id)
	if j.cancel != nil {
		j.cancel()
	}
	if j.takeBackProgram != nil {
		j.takeBackProgram()
	}
	if j.program != nil {
		_ = j.program.Close()
	}
}

// findJob makes a new job for a driver that runs as the user uid, or finds the one it attaches to.
func (p *proc) findJob(uid int) (*job, error) {
	n := p.n
	h := &p.hello
	if h.Attach != "" {
		return n.detached.jobToAttach(h)
	}
	if err := h.CheckInvocation(); err != nil {
		return nil, raygo.Fail(raygo.CodeRefused, "%v", err)
	}
	prog, err := openProgram(p.pid, h.Python)
	if err != nil {
		return nil, fmt.Errorf("open the program of process %d: %w", p.pid, err)
	}
	j := &job{
		n: n, id: raygo.NewJobID(), program: prog, binaries: h.Binaries, builds: map[string]string{},
		interned: map[string]msg.ClassID{}, kept: make(chan struct{}),
		JobInfo: wire.JobInfo{
			Name: h.JobName, Binary: h.Program, Functions: h.Functions, Dir: h.Dir, Args: h.Args, Env: h.Env,
			PID: p.pid, Cleanup: h.Cleanup, Started: time.Now().UnixNano(), Detached: h.Detached, Logs: h.LogToDriver,
			Platforms: append(slices.Sorted(maps.Keys(h.Binaries)), platform), BelongsTo: n.self().Identity,
		},
	}
	if h.Python != nil {
		j.python, j.Platforms, j.binaries = h.Python, python.Builds(h.Python), nil
		j.Python = ipc.Marshal(h.Python)
	}
	if h.Script != nil && h.Detached {
		j.Script = &wire.Script{Restarts: h.Script.Restarts}
	}
	j.Isolation = n.cfg.RequireIsolation
	j.own = uid == os.Getuid() || uid == 0
	if j.own {
		if j.Origin, err = n.signOrigin(j.id, j.Detached); err != nil {
			_ = prog.Close()
			return nil, fmt.Errorf("sign the job: %w", err)
		}
	}
	if j.arena, j.arenaSize, err = n.store.OpenJob(j.id); err != nil {
		_ = prog.Close()
		return nil, fmt.Errorf("open the job's arena: %w", err)
	}
	j.keepProgram()
	return j, nil
}

// registryDiff compares what two programs register; "" when the same.
func registryDiff(want, have map[string]string) string {
	var d []string
	for _, name := range slices.Sorted(maps.Keys(want)) {
		switch sig, ok := have[name]; {
		case !ok:
			d = append(d, "- "+name)
		case sig != want[name]:
			d = append(d, "~ "+name+" (other parameters or results)")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if _, ok := want[name]; !ok {
			d = append(d, "+ "+name)
		}
	}
	return strings.Join(d, ", ")
}

// internClass gives equal classes of a job one number. The loop is held.
func (j *job) internClass(def *ipc.Class) msg.ClassID {
	n := j.n
	key := string(ipc.Marshal(def))
	if id, ok := j.interned[key]; ok {
		return id
	}
	n.nextClass++
	id := n.nextClass
	j.addClass(id, def)
	j.interned[key] = id
	n.step(&msg.ClassDefined{Class: id, Job: j.id, Function: def.Function, Options: def.Options, Def: []byte(key)})
	return id
}

// addClass keeps a class until its job ends. The loop is held.
func (j *job) addClass(id msg.ClassID, def *ipc.Class) {
	j.classes = append(j.classes, id)
	j.n.classes[id] = &history.Class{
		ID: id, Job: j.id, Command: j.Args, Python: j.python, Def: *def, Demand: sched.Shape(&def.Options),
	}
}

// jobDone forgets a job after its last task has stopped. The loop is held.
func (n *Node) jobDone(e *msg.JobDone) {
	id := e.Job
	j := n.jobs[id]
	if j == nil || j.ended {
		return
	}
	if e.Expired != "" {
		j.endsAs(ipc.JobFinished, e.Expired)
	}
	if j.owner() == "" {
		row := j.row(&sched.JobView{ID: id, Finished: e.Finished, Failed: e.Failed})
		row.Stopped = e.Stopped
		if j.left { // its unfinished tasks have not failed
			row.Failed, row.Stopped = e.Failed-e.Stopped, 0
		}
		end := j.howEnded()
		row.State, row.Reason, row.Ended = end.State, end.Reason, time.Now()
		if !j.left {
			row.ExitCode = j.exitCode
		}
		n.book.JobEnded(row)
		n.book.JobChanged(id, row)
	}
	j.ended = true
	delete(n.jobs, id)
	n.book.Left(id)
	for _, cl := range j.classes {
		delete(n.classes, cl)
	}
	n.fetcher.EndJob(id)
	why := raygo.Fail(raygo.CodeJobEnded, "the job was ended")
	switch {
	case n.stopped:
		why = raygo.Fail(raygo.CodePeerDied, "the peer stopped")
	case j.left:
		why = notKnownYet(id, j.end.Reason)
	}
	for _, p := range j.drivers {
		p.pins, p.allocs = map[raygo.ObjectID]int{}, map[raygo.ObjectID]room{}
	}
	j.dismiss(why)
	j.discard()
	n.memos.EndJob(id)
	if n.mesh != nil && j.Detached {
		n.mesh.DHT.DropOwner(id)
	}
}

// dismiss tells the drivers of a job that it is over here. The loop is held.
func (j *job) dismiss(why *raygo.Failure) {
	for _, p := range j.drivers {
		p.send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeRefused, p.forProgram(why)) })
	}
}

// warn tells the job's drivers and the log.
func (n *Node) warn(id raygo.JobID, text string, hint bool) {
	if !hint {
		n.log.Warn(text, "job", id)
	}
	j := n.jobs[id]
	if j == nil || !j.Logs {
		return
	}
	j.logToDrivers(&ipc.Log{Peer: n.id, Warning: !hint, Hint: hint, Lines: []string{text}})
}
