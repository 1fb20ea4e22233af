package detached

import (
	"context"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/sched"
)

// A transient peer, such as a laptop, owns a job only until a peer that stays has its log and its program.
// The program keeps running where it is, and its peer passes its requests on to the new owner.

const (
	passOnPollMax = 250 * time.Millisecond // the longest pause between two tries to hand a job over
	formingWait   = time.Second            // how long the first try waits for followers that are joining
	// passOnWait is how long a stopping client waits until its jobs can do without it.
	passOnWait = 10 * time.Second
	// driverWait is how much of that time it waits for a program's connection to end.
	driverWait = time.Second
)

// logOf describes this peer's copy of a job's log. The loop is held.
func (k *Keeper) logOf(id model.JobID) (l sched.LogView, ok bool) {
	for _, l := range k.Loop.Core().Logs() {
		if l.Job == id {
			return l, true
		}
	}
	return l, false
}

// passOn gives a job to a peer that stays. It returns when this peer's term as the owner is over.
func (k *Keeper) passOn(j *jobs.Job, term uint32) {
	ctx, began := k.Loop.Context(), time.Now()
	for pause := safePoll; beat.Sleep(ctx, pause); pause = backoff.Next(pause, safePoll, passOnPollMax) {
		k.Loop.Lock()
		l, _ := k.logOf(j.ID)
		owns := j.IsOpen() && j.Followed != nil && j.Followed.Term == term
		ending := j.Ending()
		k.Loop.Unlock()
		if !owns {
			return
		}
		// The best successor may still be joining. Without this short wait, a race would choose the next owner.
		isForming := len(l.Joining) > 0 && time.Since(began) < formingWait
		if !l.Stalled && !ending && !isForming {
			k.offer(ctx, j.ID, l.Successors)
		}
	}
}

// PassAllOn waits until a client's jobs are safe at other peers, and gives up its votes in their
// logs. A client calls it just before it stops. At any other peer it does nothing.
func (k *Keeper) PassAllOn() {
	if !k.Client {
		return
	}
	ctx, cancel := context.WithTimeout(k.Loop.Context(), passOnWait)
	defer cancel()
	k.Loop.Lock()
	all := slices.Collect(k.Jobs.All())
	k.Loop.Unlock()
	began := time.Now()
	for _, j := range all {
		for pause := time.Millisecond; k.needsThisPeer(ctx, j, began); {
			if !beat.Sleep(ctx, pause) {
				break
			}
			pause = backoff.Next(pause, time.Millisecond, safePollMax)
		}
	}
	// A client that left as a voter would count as the one failure that its job survives, until it was
	// replaced.
	k.Loop.Lock()
	votes := slices.ContainsFunc(k.Loop.Core().Logs(), func(l sched.LogView) bool {
		return l.CanMove || l.Owner != k.Self.ID
	})
	k.Loop.Unlock()
	if votes && ctx.Err() == nil {
		k.AnnounceDrain()
		_ = k.leaveJobs(ctx) // it fails only when ctx ends
	}
	if ctx.Err() != nil && k.Loop.Context().Err() == nil {
		k.Logger.Warn("this client stops before its jobs are safe at other peers", "waited", passOnWait)
	}
}

// needsThisPeer reports whether a job would lose something if this client stopped now, and a little more
// time could save it. stopping is when the client began to stop.
func (k *Keeper) needsThisPeer(ctx context.Context, j *jobs.Job, stopping time.Time) bool {
	k.Loop.Lock()
	l, _ := k.logOf(j.ID)
	open, runs := j.IsOpen(), j.HasDrivers()
	k.Loop.Unlock()
	switch {
	case !open || !j.HasLog() || !k.Mesh.Joined():
		return false
	case j.Owner() == "": // This client still owns the job, so it waits if some peer could take it over.
		return l.CanMove
	case j.Guest: // The job began at another peer.
		return false
	case runs && !j.Detached: // The job ends with its program, which gets a moment to disconnect.
		return time.Since(stopping) < driverWait
	}
	a, _ := k.safety(ctx, j, 0)
	return a.Lacks != ""
}
