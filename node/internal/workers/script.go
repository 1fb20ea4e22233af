package workers

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/node/internal/conns"
	"github.com/raygo/raygo/node/internal/probe"
)

const (
	// scriptExitWait is how long a script that runs inside its worker gets to exit after it has hung up.
	scriptExitWait = time.Second
	// endless is the length of a script's lease in a cluster of one peer. No other peer could start a copy
	// there, and a short lease would kill the script of a laptop that sleeps.
	endless = 365 * 24 * time.Hour
)

// olderScriptVariable stands for ipc.ScriptVariable in the Python package of 0.2.0.
const olderScriptVariable = "RAYGO_SCRIPT_WORKER"

// script is the program of a submitted job, in the process of a worker. ipc.ScriptName has the protocol.
//
// A script must not run at two peers at once, and its job's owner may start it again elsewhere when this
// peer has been out of reach for long. So it runs under a lease: a deadline that this peer keeps moving
// while the job has an owner in reach, and at which the script is killed.
type script struct {
	*worker
	mark    ipc.Mark // the script's task and award
	attempt uint32

	// cell controls the script through its cell, the process that supervises a job's workers (package cell).
	// It is nil in a simulation.
	cell *launch.Script

	// execs says that the program replaces the worker's process image. With an older SDK it runs inside the
	// worker instead.
	execs bool

	// hungUp says that the worker has closed its connection, as it does when the program replaces it.
	hungUp atomic.Bool

	// drivers has the processes of the program that have joined the job. It is nil unless execs is set.
	drivers *conns.Script

	// deadline is the end of the lease. It is nil before the first renewal.
	deadline atomic.Pointer[time.Time]

	// interrupted says that the script has been asked to end. The loop guards it and tail.
	interrupted bool

	// overTime says that it was interrupted for its time limit. The loop guards it.
	overTime bool

	// evicted says that it was interrupted because this peer evacuates. The loop guards it.
	evicted bool

	// tail is the end of the script's output, which is kept with the job's files.
	tail []byte

	// lastErrors is the end of its stderr. It is set when the script has ended.
	lastErrors string
}

// beginScript makes the worker's next task its job's script. The loop is held.
func (w *worker) beginScript(e *msg.Execute, o *model.Options) {
	s := &script{worker: w, mark: ipc.Mark{Task: e.Task, Award: e.Award}, attempt: e.Attempt}
	if p, ok := w.process.(*launch.Process); ok {
		s.cell = p.Script()
	}
	s.execs = s.cell != nil && o.Env[ipc.ScriptVariable] == ipc.ScriptExecs
	w.script.Store(s)
	w.pool.Loop.Go(s.renewLease)
	if w.job.Script != nil && w.job.Script.TimeLimit > 0 {
		w.pool.Loop.Go(s.enforceTimeLimit)
	}
	if s.execs {
		s.drivers = &conns.Script{Probes: w.pool.Probes, Inspect: func(p *probe.Worker) { s.probe = p }}
	}
}

// renewLease keeps renewing the script's lease until the process ends, and kills the process if the lease
// has run out.
func (s *script) renewLease() {
	l := lease{hasHeard: func(peer string, after time.Time) bool {
		return s.pool.Jobs.Mesh.Links.HasHeard(peer, after)
	}}
	for {
		s.pool.Loop.Lock()
		core := s.pool.Loop.Core()
		grace := cmp.Or(core.Grace(), msg.DefaultGrace)
		ownerless := core.OwnerlessSince(s.job.ID)
		witnesses := s.witnesses()
		alone := s.job.Owner() == "" && ownerless.IsZero() && len(s.pool.Jobs.Remotes.Peers()) == 0
		s.pool.Loop.Unlock()
		deadline := l.renew(time.Now(), ownerless, witnesses, grace)
		if alone && len(s.pool.Jobs.Mesh.Absent()) == 0 {
			deadline = time.Now().Add(endless)
		}
		if s.expired() {
			s.process.Kill() // a cell has done that by itself
			return
		}
		s.deadline.Store(&deadline)
		if s.cell != nil {
			s.cell.Lease(deadline)
		}
		s.askForJob()
		select {
		case <-s.process.Done():
			return
		case <-time.After(min(leasePoll(grace), time.Until(deadline))):
		}
	}
}

// witnesses lists the linked peers that must all lose this one before the script can start elsewhere: the job's owner,
// or its followers if this peer is the owner. The loop is held.
func (s *script) witnesses() []string {
	var peers []string
	switch owner, followed := s.job.Owner(), s.job.Followed; {
	case owner != "":
		peers = []string{owner}
	case followed != nil && len(followed.Followers) > 1: // One follower alone elects nobody.
		peers = slices.Clone(followed.Followers)
	}
	return slices.DeleteFunc(peers, func(peer string) bool { return s.pool.Jobs.Remotes.Get(peer) == nil })
}

// askForJob asks for the script's job, if another peer owns that. It waits until the worker can no longer refuse the
// task: only the owner remembers who has refused it, so the job would go from peer to peer without end.
func (s *script) askForJob() {
	if s.job.Owner() != "" && (!s.execs || s.hungUp.Load()) {
		s.pool.Loop.Do(&msg.ScriptRuns{Job: s.job.ID})
	}
}

// expired reports whether the script's lease has run out.
func (s *script) expired() bool {
	deadline := s.deadline.Load()
	return deadline != nil && !time.Now().Before(*deadline)
}

// interrupt asks the script to end, and kills it after the time that its user has set. The loop is held.
func (s *script) interrupt() {
	if s.interrupted {
		return
	}
	s.interrupted = true
	if s.execs {
		s.cell.Interrupt()
	} else {
		s.proc.Mark(ipc.TypeStop, s.mark)
	}
	s.killAfter(s.job.StopTimeout())
}

// exitOverTime is the exit code of a script that has reached its time limit, as for timeout(1).
const exitOverTime = 124

// enforceTimeLimit interrupts the script when its time is up.
func (s *script) enforceTimeLimit() {
	select {
	case <-s.process.Done():
	case <-time.After(s.job.Script.TimeLimit):
		s.pool.Loop.Turn(func() {
			s.overTime = !s.interrupted
			s.interrupt()
		})
	}
}

// mayGoOnElsewhere reports whether the job is not over, but has left this peer, or this peer is stopping.
// The loop is held.
func (s *script) mayGoOnElsewhere() bool { return s.job.HasLeft() || s.pool.Loop.Stopped() }

// EvictScripts stops the scripts that run here as a cancel does, but so that they may start again elsewhere. It
// returns how many have yet to end and to hand their files over. The loop is held.
func (pool *Pool) EvictScripts() (left int) {
	for _, w := range pool.workers {
		s := w.script.Load()
		if s == nil {
			continue
		}
		left++
		switch {
		case s.interrupted:
		case s.execs:
			s.evicted = true
			s.interrupt()
		default: // A script inside its worker would take the request for a cancel.
			s.process.Kill()
		}
	}
	return left
}

// KillScripts kills the scripts that run here, and waits until they have ended. A peer calls it before it
// says goodbye to the others, because they then start those scripts again. The loop must not be held.
func (pool *Pool) KillScripts() {
	var killed []process
	pool.Loop.Lock()
	for _, w := range pool.workers {
		if w.script.Load() != nil {
			w.stopAsked = true
			w.process.Kill()
			killed = append(killed, w.process)
		}
	}
	pool.Loop.Unlock()
	for _, p := range killed {
		<-p.Done()
	}
}

// printed keeps the end of the script's output. The loop is held.
func (s *script) printed(text string) {
	s.tail = append(s.tail, text...)
	if len(s.tail) > jobdir.MaxOutput {
		_, rest, _ := bytes.Cut(s.tail[len(s.tail)-jobdir.MaxOutput/2:], []byte{'\n'})
		s.tail = append([]byte("raygo: earlier lines were not kept\n"), rest...)
	}
}

// say adds a line of the peer's own to the script's stderr.
func (s *script) say(format string, args ...any) {
	s.output(true, fmt.Appendf(nil, "raygo: "+format, args...))
}

// finish waits for the script, whose worker has hung up, and makes its exit the result of its task. A
// script that was killed has no result, and may start again.
func (s *script) finish() {
	pool := s.pool
	s.hungUp.Store(true)
	s.askForJob()
	if !s.execs {
		s.killAfter(scriptExitWait)
	}
	if s.execs && s.attempt > 0 && s.job.Script.Submitter == pool.Self && len(pool.Jobs.Mesh.Absent()) > 0 {
		s.say("the program starts again on the machine that submitted it, since no other can run it")
	}
	<-s.process.Done()
	exit := s.process.Exit()
	if exit.Code < 0 && s.expired() {
		s.say("the program was killed, since this machine was cut off from its job for longer than the grace period")
		return
	}
	s.lastErrors = strings.Join(exit.StderrTail, "\n")
	if s.hasOneStream() {
		s.lastErrors = string(s.tail[max(0, len(s.tail)-launch.TailBytes):])
	}
	if why := s.whyLeftBehind(s.lastErrors); exit.Code > 0 && !strings.Contains(s.lastErrors, why) {
		s.say("%s", why)
	}
	pool.Loop.Lock()
	// Slurm and systemd signal all processes of a machine that is to leave. That is no fault of the program.
	lost := exit.Code < 0 || exit.OutOfMemory || exit.Code != 0 && pool.Loop.MustLeave && s.job.MayRestart()
	evicted := s.evicted // It has not finished, whatever its handler of the signal returns.
	lost = lost || evicted
	if s.overTime { // However it has ended, it has failed and does not start again.
		exit.Code, lost = exitOverTime, false
	}
	m, moves := s.manifest(exit.Code, lost), s.mayGoOnElsewhere()
	pool.Loop.Unlock()
	if evicted {
		s.say("the program was stopped, since its peer drains")
	}
	if s.execs && !moves && s.folder != nil {
		s.folder.EndScript(m, s.tail)
	}
	if !lost {
		pool.Loop.Turn(func() { s.report(exit.Code) })
	}
}

// hasOneStream reports whether the script came by Ray's Jobs API. Its stderr then goes to its stdout, so that the log
// has both in their order.
func (s *script) hasOneStream() bool { return s.job.Script.Metadata[ipc.SubmissionKey] != "" }

// failure is how the script's task fails for an exit code; nil for 0. The loop is held.
func (s *script) failure(code int) *model.Failure {
	if code == 0 {
		return nil
	}
	reason := ipc.ScriptExited(code)
	if s.overTime {
		return model.Fail(model.CodeApp, "%s: it reached its time limit of %s", reason, s.job.Script.TimeLimit)
	}
	stderr := strings.TrimSpace(s.lastErrors)
	if code == 1 && stderr != "" { // the code of an uncaught error, which Python and Go print last
		reason += ": " + stderr[strings.LastIndexByte(stderr, '\n')+1:]
	}
	if why := s.whyLeftBehind(stderr); why != "" && !strings.Contains(reason, why) {
		reason += "; " + why
	}
	return model.Fail(model.CodeApp, "%s", strings.ToValidUTF8(reason, "?"))
}

// manifest returns the record of how the script has ended. lost says that it was killed or
// told to leave, so that code is not its own verdict. The loop is held.
func (s *script) manifest(code int, lost bool) *ipc.Manifest {
	m := &ipc.Manifest{Job: s.job.BareRow(), Attempt: s.attempt, Submitter: s.job.Script.Submitter}
	end, restarts := ipc.Goodbye{State: ipc.JobUnknown}, s.job.Script.Restarts
	switch {
	case s.interrupted && !s.overTime && !s.evicted:
		end, _ = ipc.ScriptEnd(model.Fail(model.CodeCancelled, "it was cancelled"))
	case !lost:
		end, m.Job.ExitCode = ipc.ScriptEnd(s.failure(code))
	case restarts >= 0 && int(s.attempt) >= restarts:
		end = ipc.Goodbye{State: ipc.JobFailed, Reason: "its program was killed"}
	}
	m.Job.State, m.Job.Reason, m.Job.Ended = end.State, end.Reason, time.Now()
	return m
}

// report gives the core the result of the script's task, unless it has one. The loop is held.
func (s *script) report(code int) {
	task, _, _ := s.pool.Loop.Core().RunsNow(s.id)
	if task != s.mark.Task || s.stopAsked || s.pool.Loop.Stopped() {
		return
	}
	status, value := ipc.StatusOK, msg.Value{Kind: msg.Inline}
	if code != 0 {
		status, value = ipc.StatusFailed, msg.Fail(s.failure(code))
	}
	s.pool.Loop.Step(&msg.Result{
		Worker: s.id, Task: task, Award: s.mark.Award, Status: status, Outcomes: []msg.Outcome{{Value: value}},
	})
}
