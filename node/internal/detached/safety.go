package detached

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/sched"
)

// A driver may leave a detached job once the job's log, its program and the objects that it cannot
// compute again are at two peers that stay, or at the only one. The driver of any other job asks only if it
// has made a detached actor. It waits only at a client, which stops with it, until its code has been uploaded.

const (
	// safeWait is how long one question of a driver waits for the job to become safe.
	safeWait = 2 * time.Second
	// safePoll and safePollMax are the first and the longest pause between two checks.
	safePoll    = 5 * time.Millisecond
	safePollMax = 50 * time.Millisecond
	// safeTimeout is how long a driver waits without progress before it is told of a failure. The
	// time to move the remaining bytes at safeRate is added.
	safeTimeout = 30 * time.Second
	// safeRate is the bytes per second that even a slow link is expected to move.
	safeRate = 100e3
	// blockTimeout keeps a driver waiting on a link that is slower still, for so long after each block that it carries.
	blockTimeout = 5 * time.Minute
)

// ownerChanges is what a job lacks while no owner can answer for it.
const ownerChanges = "its owner is changing"

// Progress records how far a driver's wait for its job's safety has come, from one question to the
// next. The loop guards it.
type Progress struct {
	// objects is the fewest unsaved objects so far, and uploaded the most bytes of code that were sent.
	objects  int
	uploaded uint64
	// since is when one of them last improved. The timeout counts from then.
	since time.Time
	// bytes is the most that an answer has said to remain since then. A transfer can delay the questions about it, so
	// its allowance must outlast an answer that is missing.
	bytes uint64
	// problem is when a failure to save was first reported after that, or zero.
	problem time.Time
	// served is when this peer last sent a block of the job's objects while bytes had yet to move, or zero.
	served time.Time
}

// note takes an answer. isOwners is false for one that only says why the owner gave none.
func (l *Progress) note(a *wire.SafeAnswer, isOwners bool, now time.Time) {
	if l.since.IsZero() {
		l.objects, l.since = math.MaxInt, now
	}
	if isOwners && a.Lacks != ownerChanges && a.Objects < l.objects {
		l.objects, l.since, l.bytes, l.problem = a.Objects, now, 0, time.Time{}
	}
	if a.Uploaded > l.uploaded {
		l.uploaded, l.since, l.problem = a.Uploaded, now, time.Time{}
	}
	l.bytes = max(l.bytes, a.Bytes)
	if a.Problem != "" {
		l.problem = cmp.Or(l.problem, now)
	}
}

// isHopeless reports whether the wait should fail after the answer a.
func (l *Progress) isHopeless(a *wire.SafeAnswer, now time.Time) bool {
	timeout := safeTimeout + time.Duration(float64(l.bytes)/safeRate*float64(time.Second))
	stalled := now.Sub(l.since) > timeout && now.Sub(l.served) > blockTimeout
	return stalled || a.Problem != "" && now.Sub(l.problem) > safeTimeout/2
}

// AwaitSafety waits a moment for the job of a process to be safe. It fails if there has been no progress
// for too long.
func (k *Keeper) AwaitSafety(ctx context.Context, j *jobs.Job, proc model.ProcID, l *Progress) (*ipc.Safety, error) {
	if j == nil {
		return &ipc.Safety{Safe: true}, nil
	}
	var a *wire.SafeAnswer
	isOwners := true
	until := time.Now().Add(safeWait)
	for pause := safePoll; ; pause = backoff.Next(pause, safePoll, safePollMax) {
		if j.Detached {
			a, isOwners = k.safety(ctx, j, proc)
		} else {
			a = k.uploadSafety(ctx, j)
		}
		if a.Lacks == "" {
			return &ipc.Safety{Safe: true, Text: a.Problem}, nil
		}
		if time.Now().After(until) {
			break
		}
		if !beat.Sleep(ctx, pause) { // Any other answer would have the driver ask again at once, without end.
			return nil, model.Fail(model.CodePeerDied, "its peer is stopping, and %s", a.Lacks)
		}
	}
	sent, _ := j.Uploaded() // The code leaves from here, even if another peer has taken the job over.
	a.Uploaded = max(a.Uploaded, sent)

	k.Loop.Lock()
	defer k.Loop.Unlock()
	now := time.Now()
	l.note(a, isOwners, now)
	if l.bytes > 0 && k.Mesh != nil { // The program may wait behind objects on the same link.
		l.served = cmp.Or(k.Mesh.Swarm.LastServed(j.ID), l.served)
	}
	text := a.Lacks
	if a.Problem != "" {
		text += "; " + a.Problem
	}
	if l.isHopeless(a, now) {
		return nil, model.Fail(model.CodeObjectLost, "after %s, %s", now.Sub(l.since).Round(time.Second), text)
	}
	return &ipc.Safety{Text: text}, nil
}

// uploadSafety says whether this client has the only copy of a job's code, while a peer could take it.
func (k *Keeper) uploadSafety(ctx context.Context, j *jobs.Job) *wire.SafeAnswer {
	if !k.Client {
		return &wire.SafeAnswer{}
	}
	k.Loop.Lock()
	l, _ := k.logOf(j.ID)
	isOpen := j.IsOpen()
	k.Loop.Unlock()
	takers, hasTaker := l.Successors, l.CanMove
	if owner := j.Owner(); owner != "" {
		takers, hasTaker = []string{owner}, k.Mesh.IsLinked(owner)
	}
	if !isOpen || !hasTaker || k.withProgram(ctx, j, takers) > 0 {
		return &wire.SafeAnswer{}
	}
	return &wire.SafeAnswer{Lacks: "the code of its detached actors is not yet uploaded", Bytes: inFlight}
}

// inFlight is about how many bytes of an upload count as sent before they have arrived.
const inFlight = 8 << 20

// safety asks a job's owner which parts of what a process brought into the job still lack their copies.
// isOwners is false if the owner did not answer.
func (k *Keeper) safety(ctx context.Context, j *jobs.Job, proc model.ProcID) (a *wire.SafeAnswer, isOwners bool) {
	owner := j.Owner()
	if owner == "" {
		return k.safetyHere(ctx, j, proc), true
	}
	a = &wire.SafeAnswer{}
	if err := k.Mesh.Ask(ctx, owner, wire.OpSafe, &wire.SafeAsk{Job: j.ID, Proc: proc}, a); err != nil {
		return &wire.SafeAnswer{Lacks: fmt.Sprintf("its owner, peer %s, does not answer: %v", owner, err)}, false
	}
	return a, true
}

// AnswerSafe tells a driver at another peer what its job still lacks before that driver may leave.
func (k *Keeper) AnswerSafe(ctx context.Context, peer string, q *wire.SafeAsk) (*wire.SafeAnswer, error) {
	j := k.usable(q.Job)
	if j == nil {
		return &wire.SafeAnswer{Lacks: ownerChanges}, nil
	}
	if err := k.Book.MayUse(k.Mesh.CallerAt(peer), q.Job); err != nil {
		return nil, err
	}
	return k.safetyHere(ctx, j, q.Proc), nil
}

// safetyHere computes at the job's owner what the job still lacks. With process 0 it is about the whole job.
func (k *Keeper) safetyHere(ctx context.Context, j *jobs.Job, proc model.ProcID) *wire.SafeAnswer {
	k.Loop.Lock()
	u, owns := k.Loop.Core().Unsaved(j.ID, proc)
	runs := !j.Detached && !j.ProgramHasEnded()
	awaitsArchive := j.AwaitsArchive()
	k.Loop.Unlock()
	a := &wire.SafeAnswer{Objects: u.Objects, Bytes: u.Bytes, Problem: u.Problem}
	a.Uploaded, _ = j.Uploaded()
	where := "on a peer's disk"
	if u.Want > 1 {
		where = "at two peers"
	}
	switch {
	case !owns:
		a.Lacks = ownerChanges
	case runs:
		a.Lacks = "its owner has not heard that its program has ended"
	case len(u.Keepers) < u.Want && !k.isDraining():
		a.Lacks = "its log is not yet " + where
	case u.Objects > 0:
		a.Lacks = fmt.Sprintf("large values are not yet %s: %d of them, %d bytes", where, u.Objects, u.Bytes)
	case awaitsArchive, k.withProgram(ctx, j, u.Keepers) < min(u.Want, len(u.Keepers)):
		a.Lacks = "its program is not yet " + where
		a.Bytes = programGuess
	case k.leaveToOther(j, u.Keepers):
		a.Lacks = ownerChanges
	default:
		a.Problem = k.remainingRisk(ctx, &u)
	}
	return a
}

// remainingRisk returns the warning for a job that is as safe as it can be made now, or "" if it needs none. A peer
// that is unreachable may stay so for days, so nobody waits for it.
func (k *Keeper) remainingRisk(ctx context.Context, u *sched.Unsaved) string {
	var risks []string
	if len(u.Keepers) < 2 {
		holder := k.Self.ID
		if len(u.Keepers) > 0 {
			holder = u.Keepers[0]
		}
		if lost := k.Mesh.Lost(ctx, u.Keepers); len(lost) > 0 {
			risks = append(risks, fmt.Sprintf("it has only one copy, at peer %s, because other peers are unreachable "+
				"(%d of them). Leave that machine on until one is back, or the job is lost with it", holder, len(lost)))
		}
	}
	if u.InMemory {
		risks = append(risks, "some of its peers keep large values in memory only: they run with --job-log off")
	}
	return strings.Join(risks, "; ")
}

// leaveToOther begins to hand a job that was submitted here to the only other peer that stays, unless its program
// is placed here, and reports whether it does. Of two peers only the owner can go on alone, and the program may
// not start, and ask for its job, until long after this machine is gone.
func (k *Keeper) leaveToOther(j *jobs.Job, keepers []string) (moves bool) {
	k.Loop.Turn(func() {
		if j.Script == nil || j.Ending() || j.Followed == nil || j.Followed.Term > 1 {
			return
		}
		l, _ := k.logOf(j.ID)
		moves = l.Pending > 0 && !k.Loop.Core().HasScript(j.ID) &&
			len(l.Successors) == 1 && slices.Contains(keepers, l.Successors[0])
		if moves {
			k.Loop.Step(&msg.HandOver{Job: j.ID, To: l.Successors[0]})
		}
	})
	return moves
}

// programGuess is the size assumed for a program, to allow time for a transfer whose progress is not known here.
const programGuess = 30 << 20

func (k *Keeper) isDraining() bool {
	k.Loop.Lock()
	defer k.Loop.Unlock()
	return k.Loop.Draining()
}

// withProgram counts, up to two, the peers that have a job's program or could never run it.
func (k *Keeper) withProgram(ctx context.Context, j *jobs.Job, peers []string) (count int) {
	if k.Simulated {
		return len(peers)
	}
	ctx, cancel := context.WithTimeout(ctx, safeWait)
	defer cancel()
	answers := make(chan bool, len(peers))
	for _, peer := range peers {
		k.Loop.Go(func() {
			if peer == k.Self.ID {
				answers <- j.ProgramName(ctx) != ""
				return
			}
			err := k.Jobs.AskHasCode(ctx, peer, j.ID)
			answers <- err == nil || remotes.FailedWith(err, model.CodeUnschedulable)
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
