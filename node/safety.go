package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sdk/ipc"
)

// A driver may leave a detached job once the job's log, its program and the objects that it cannot
// compute again are at two peers that stay, or at the only one.

const (
	safeWait     = 2 * time.Second       // one question waits so long for the job to be safe
	safeLook     = 5 * time.Millisecond  // between the first looks
	safeLookMost = 50 * time.Millisecond // and between later ones
	safePatience = 30 * time.Second      // without progress, besides the time for the bytes
	safeRate     = 100e3                 // bytes a second that even a slow link moves
	passOnWait   = 10 * time.Second      // a client that stops waits so long to give its jobs away
)

// leaving is how far the wait of a driver for its job's safety has come.
type leaving struct {
	least   wire.SafeAnswer // the best answer so far
	since   time.Time       // of that answer
	problem time.Time       // when a disk first failed after it
}

// answerSafety answers ipc.QuerySafe.
func (p *proc) answerSafety(ctx context.Context, question uint32) {
	if s, err := p.awaitSafety(ctx); err != nil {
		p.answer(question, &ipc.Answer{Failure: asFailure(err)})
	} else {
		p.answer(question, &ipc.Answer{Body: ipc.Marshal(s)})
	}
}

// awaitSafety waits a moment for the process's job to be safe. It fails if there has been no progress
// for too long.
func (p *proc) awaitSafety(ctx context.Context) (*ipc.Safety, error) {
	n, j := p.n, p.job
	if j == nil || !j.Detached {
		return &ipc.Safety{Safe: true}, nil
	}
	var a *wire.SafeAnswer
	until := time.Now().Add(safeWait)
	for pause := safeLook; ; pause = min(2*pause, safeLookMost) {
		a = n.detached.safety(ctx, j, p.id)
		if a.Lacks == "" {
			return &ipc.Safety{Safe: true, Text: a.Problem}, nil
		}
		if time.Now().After(until) || !beat.Sleep(ctx, pause) {
			break
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l, now := &p.leaving, time.Now()
	if l.since.IsZero() || a.Objects < l.least.Objects {
		*l = leaving{least: *a, since: now}
	}
	text := a.Lacks
	if a.Problem != "" {
		text += "; " + a.Problem
		l.problem = cmp.Or(l.problem, now)
	}
	patience := safePatience + time.Duration(float64(a.Bytes)/safeRate*float64(time.Second))
	if now.Sub(l.since) > patience || a.Problem != "" && now.Sub(l.problem) > safePatience/2 {
		return nil, raygo.Fail(raygo.CodeObjectLost, "after %s, %s", now.Sub(l.since).Round(time.Second), text)
	}
	return &ipc.Safety{Text: text}, nil
}

// safety asks a job's owner what is missing of what a process brought into the job.
func (d *detachedJobs) safety(ctx context.Context, j *job, proc raygo.ProcID) *wire.SafeAnswer {
	n, owner := d.n, j.owner()
	if owner == "" {
		return d.safetyHere(ctx, j, proc)
	}
	a := &wire.SafeAnswer{}
	switch err := n.mesh.Ask(ctx, owner, wire.OpSafe, &wire.SafeAsk{Job: j.id, Proc: proc}, a); {
	case failedWith(err, raygo.CodeRefused):
		a.Problem = fmt.Sprintf("its owner, peer %s, runs a release that keeps large values in one place only", owner)
	case err != nil:
		a.Lacks = fmt.Sprintf("its owner, peer %s, does not answer: %v", owner, err)
	}
	return a
}

// answerSafe is safety for a driver at another peer.
func (d *detachedJobs) answerSafe(ctx context.Context, peer string, q *wire.SafeAsk) (*wire.SafeAnswer, error) {
	j := d.usable(q.Job)
	if j == nil {
		return &wire.SafeAnswer{Lacks: "it changes its owner"}, nil
	}
	if err := d.n.book.MayUse(d.n.mesh.CallerAt(peer), q.Job); err != nil {
		return nil, err
	}
	return d.safetyHere(ctx, j, q.Proc), nil
}

// safetyHere is safety at the owner. With process 0 it is about the whole job.
func (d *detachedJobs) safetyHere(ctx context.Context, j *job, proc raygo.ProcID) *wire.SafeAnswer {
	n := d.n
	n.mu.Lock()
	u, owns := n.core.Unsaved(j.id, proc)
	n.mu.Unlock()
	a := &wire.SafeAnswer{Objects: u.Objects, Bytes: u.Bytes, Problem: u.Problem}
	where := "on a peer's disk"
	if u.Want > 1 {
		where = "at two peers"
	}
	switch {
	case !owns:
		a.Lacks = "it changes its owner"
	case len(u.Keepers) < u.Want && !n.isDraining():
		a.Lacks = "its log is not yet " + where
	case u.Objects > 0:
		a.Lacks = fmt.Sprintf("large values are not yet %s: %d of them, %d bytes", where, u.Objects, u.Bytes)
	case d.withProgram(ctx, j, u.Keepers) < min(u.Want, len(u.Keepers)):
		a.Lacks = "its program is not yet " + where
		a.Bytes = programGuess
	case u.InMemory:
		a.Problem = "some of its peers keep large values in memory only: they run an older release, " +
			"or with --job-log off"
	default:
		a.Problem = ""
	}
	return a
}

// programGuess stands for the size of a program, when its transfer is given time.
const programGuess = 30 << 20

func (n *Node) isDraining() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.draining
}

// withProgram counts the peers that have a job's program, or could never run it.
func (d *detachedJobs) withProgram(ctx context.Context, j *job, peers []string) (count int) {
	n := d.n
	if n.cfg.Simulation != nil {
		return len(peers)
	}
	ctx, cancel := context.WithTimeout(ctx, safeWait)
	defer cancel()
	answers := make(chan bool, len(peers))
	for _, peer := range peers {
		n.wg.Go(func() {
			if peer == n.id {
				answers <- j.programName(ctx) != ""
				return
			}
			err := n.mesh.Ask(ctx, peer, wire.OpProgram, &wire.ProgramAsk{Job: j.id}, &wire.ProgramAnswer{})
			answers <- err == nil || failedWith(err, raygo.CodeUnschedulable)
		})
	}
	for range peers {
		if <-answers {
			count++
		}
		if count == 2 { // a frozen third must not hold the driver up
			break
		}
	}
	return count
}

// passOn gives a job of this client to a peer that stays, once that loses nothing. It returns when the
// job has moved or ended, or when a driver has attached to it again.
func (d *detachedJobs) passOn(ctx context.Context, j *job, evenIfUsed bool) {
	n := d.n
	for pause := safeLook; n.mesh.Joined(); pause = min(2*pause, time.Second) {
		n.mu.Lock()
		logs := n.core.Logs()
		done := n.jobs[j.id] != j || j.left || j.owner() != "" || len(j.drivers) > 0 && !evenIfUsed
		n.mu.Unlock()
		i := slices.IndexFunc(logs, func(l sched.LogView) bool { return l.Job == j.id })
		if done || i < 0 || !logs[i].CanMove {
			return
		}
		if !logs[i].Stalled && d.safetyHere(ctx, j, 0).Lacks == "" {
			d.offer(ctx, j.id, logs[i].Successors)
		}
		if !beat.Sleep(ctx, pause) {
			return
		}
	}
}

// driverLeft has a client give a detached job away, since its machine may go at any time from now on.
func (d *detachedJobs) driverLeft(j *job) {
	if n := d.n; n.cfg.Client && j != nil && j.Detached {
		n.wg.Go(func() { d.passOn(n.ctx, j, false) })
	}
}

// passAllOn is the last that a client does before it stops.
func (d *detachedJobs) passAllOn() {
	n := d.n
	if !n.cfg.Client {
		return
	}
	ctx, cancel := context.WithTimeout(n.ctx, passOnWait)
	defer cancel()
	var jobs []*job
	n.mu.Lock()
	for _, j := range n.jobs {
		if j.Detached {
			jobs = append(jobs, j)
		}
	}
	n.mu.Unlock()
	for _, j := range jobs {
		d.passOn(ctx, j, true)
	}
	// A client that left as a voter would count as the one failure that its job survives, until it was
	// found dead and replaced.
	n.mu.Lock()
	votes := slices.ContainsFunc(n.core.Logs(), func(l sched.LogView) bool { return l.CanMove || l.Owner != n.id })
	n.mu.Unlock()
	if votes && ctx.Err() == nil {
		n.announceDrain()
		_ = d.leaveJobs(ctx) // it fails only when ctx ends
	}
	if ctx.Err() != nil && n.ctx.Err() == nil {
		n.log.Warn("this client stops before its detached jobs are safe at other peers", "waited", passOnWait)
	}
}
