package detached

import (
	"cmp"
	"context"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
)

// If the other voters of a job's replicated log are gone for good, the log can never have a majority
// again, so this peer continues the job from its own copy. But that copy may be outdated: this peer may
// have been replaced as a voter while it was away. So it first asks all other peers, and only the one
// with the newest copy continues.

// recoverEvery is how often the waiting logs are looked at.
const recoverEvery = time.Second

// Run continues the jobs that wait for peers which will not come back, until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	var since map[raygo.JobID]time.Time
	for beat.Sleep(ctx, recoverEvery) {
		var due []sched.LogView
		due, since = k.orphanedLogs(since)
		for _, l := range due {
			if verdict := k.judgeCopy(ctx, &l); verdict != nil {
				k.Loop.Do(verdict)
			}
		}
	}
	return nil
}

// orphanedLogs lists the logs that wait only for peers that are gone for good. It leaves them out while some peer is
// silent, since that may have a newer copy. In a large cluster some peer nearly always is, so only those count that
// were silent when the log was first found so. since has that time for each such log, and before is the last call's.
func (k *Keeper) orphanedLogs(before map[raygo.JobID]time.Time) (due []sched.LogView, since map[raygo.JobID]time.Time) {
	now, isLarge := time.Now(), k.Mesh != nil && k.Mesh.IsLarge()
	k.Loop.Lock()
	defer k.Loop.Unlock()
	core := k.Loop.Core()
	mayReturn := func(peer string) bool { return !core.Presence(peer).GoneForGood() }
	since = map[raygo.JobID]time.Time{}
	for _, l := range core.Logs() {
		if len(l.WaitsFor) == 0 || slices.ContainsFunc(l.WaitsFor, mayReturn) {
			continue
		}
		found := cmp.Or(before[l.Job], now)
		since[l.Job] = found
		isAwaited := func(p msg.Presence) bool { return p.State == msg.Silent && !(isLarge && p.Since.After(found)) }
		if !slices.ContainsFunc(core.Presences(), isAwaited) {
			due = append(due, l)
		}
	}
	return due, since
}

// judgeCopy decides whether the job continues from this peer's copy of its log. The copy is Outdated, and to
// be dropped, if the job has ended or another peer owns it. The verdict is nil, to be sought again later, if
// a peer has not answered or has a newer copy. Of equal copies, that of the highest peer ID counts as the
// newest.
func (k *Keeper) judgeCopy(ctx context.Context, l *sched.LogView) *msg.Recover {
	if r := k.Book.Job(l.Job); r != nil && r.PeerID != k.Self.ID && !history.MayGoOn(r) { // It ended elsewhere.
		return &msg.Recover{Job: l.Job, Outdated: true}
	}
	verdict := &msg.Recover{Job: l.Job}
	for _, a := range k.askToShow(ctx, k.linkedPeers(), &wire.ShowAsk{Job: l.Job, Actors: true, CopyOnly: true}) {
		order := cmp.Or(cmp.Compare(a.LastTerm, l.LastTerm), cmp.Compare(a.LastIndex, l.LastIndex),
			cmp.Compare(a.peer, k.Self.ID))
		switch {
		case a.Shown || remotes.FailedWith(a.err, raygo.CodeJobEnded):
			return &msg.Recover{Job: l.Job, Outdated: true}
		case a.err != nil || order > 0:
			verdict = nil
		}
	}
	return verdict
}

// describeCopy answers another peer's judgeCopy or IsLost: this peer owns the job (Shown), or it votes in a
// log of such a length (Heard), or else whatever it knows of the job. The loop is held.
func (k *Keeper) describeCopy(id raygo.JobID, asker member.Caller) (*wire.ShowAnswer, error) {
	l, has := k.logOf(id)
	switch {
	case has && l.Owner == k.Self.ID && !l.Stalled:
		return &wire.ShowAnswer{Shown: true}, nil
	case l.Votes:
		return &wire.ShowAnswer{Heard: true, LastTerm: l.LastTerm, LastIndex: l.LastIndex}, nil
	}
	for _, row := range k.Book.JobsElsewhere() {
		if row.JobID == id.String() {
			return nil, jobOver(&row, asker)
		}
	}
	return k.knowledgeOf(id, asker)
}
