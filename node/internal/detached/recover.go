package detached

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/sched"
)

// If the other voters of a job's replicated log are gone for good, the log can never have a majority
// again, so this peer continues the job from its own copy. But that copy may be outdated: this peer may
// have been replaced as a voter while it was away. So it first asks all other peers, and only the one
// with the newest copy continues. The log of the registry is one of these logs, under msg.RegistryJob.

// recoverEvery is how often the waiting logs are looked at.
const recoverEvery = time.Second

// Run continues the jobs that wait for peers which will not come back, and drops the logs of those that have ended,
// until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	var before map[model.JobID]clearedPeers
	for beat.Sleep(ctx, recoverEvery) {
		now := map[model.JobID]clearedPeers{}
		for _, l := range k.orphanedLogs() {
			cleared := before[l.Job]
			if cleared == nil && k.Mesh != nil && k.Mesh.IsLarge() {
				cleared = clearedPeers{}
			}
			now[l.Job] = cleared
			if verdict := k.judgeInTime(ctx, &l, cleared); verdict != nil {
				k.Loop.Do(verdict)
			}
		}
		before = now
		k.dropEndedLogs(ctx)
	}
	return nil
}

// dropEndedLogs drops the copies of jobs that ended while this peer was away. A log waits for a linked peer if that
// has no copy and cannot say why, as after a restart. Its history still can.
func (k *Keeper) dropEndedLogs(ctx context.Context) {
	k.Loop.Lock()
	logs := k.Loop.Core().Logs()
	k.Loop.Unlock()
	for _, l := range logs {
		if len(l.WaitsFor) == 0 || k.Mesh == nil {
			continue
		}
		voters := slices.DeleteFunc(k.linkedPeers(), func(p string) bool { return !slices.Contains(l.WaitsFor, p) })
		saysEnded := func(a showReply) bool { return remotes.FailedWith(a.err, model.CodeJobEnded) }
		if slices.ContainsFunc(k.askToShow(ctx, voters, &wire.ShowAsk{Job: l.Job, CopyOnly: true}), saysEnded) {
			k.Loop.Do(&msg.Recover{Job: l.Job, Outdated: true})
		}
	}
}

// clearedPeers has the peers whose last answer was that they have no newer copy of a log. Their silence holds nothing
// up: in a large cluster some peer is nearly always unreachable. It is nil in a small one. The table of presence bounds
// it.
type clearedPeers map[string]bool

// orphanedLogs lists the logs that wait only for peers that are gone for good.
func (k *Keeper) orphanedLogs() []sched.LogView {
	k.Loop.Lock()
	defer k.Loop.Unlock()
	core := k.Loop.Core()
	mayReturn := func(peer string) bool { return core.Presence(peer).MayReturn() }
	logs := slices.DeleteFunc(core.Logs(), func(l sched.LogView) bool {
		return len(l.WaitsFor) == 0 || slices.ContainsFunc(l.WaitsFor, mayReturn)
	})
	if d := core.Registry(); d.Orphaned {
		logs = append(logs, sched.LogView{Job: msg.RegistryJob, LastTerm: d.LastTerm, LastIndex: d.LastIndex})
	}
	return logs
}

// judgeInTime is judgeCopy, but has no verdict while an unreachable peer may have a newer copy. Meanwhile it clears the
// peers of a large cluster, so that their silence will not make it wait anew.
func (k *Keeper) judgeInTime(ctx context.Context, l *sched.LogView, cleared clearedPeers) *msg.Recover {
	if cleared != nil {
		for _, id := range k.Mesh.Linked() {
			if k.Mesh.RoleOf(id) == member.RoleClient { // It is never asked for a copy.
				cleared[id] = true
			}
		}
	}
	if k.awaitsSilent(cleared) {
		if cleared != nil {
			k.judgeCopy(ctx, l, slices.DeleteFunc(k.linkedPeers(), func(p string) bool { return cleared[p] }), cleared)
		}
		return nil
	}
	verdict := k.judgeCopy(ctx, l, k.linkedPeers(), cleared)
	if k.awaitsSilent(cleared) {
		return nil
	}
	return verdict
}

// awaitsSilent reports whether a peer is unreachable that is not cleared. It also takes those that are gone out of
// cleared.
func (k *Keeper) awaitsSilent(cleared clearedPeers) bool {
	k.Loop.Lock()
	defer k.Loop.Unlock()
	core := k.Loop.Core()
	maps.DeleteFunc(cleared, func(peer string, _ bool) bool { return core.Presence(peer).Gone() })
	return slices.ContainsFunc(core.Presences(), func(p msg.Presence) bool {
		return p.WaitedFor() && !cleared[p.Peer]
	})
}

// judgeCopy decides whether the job continues from this peer's copy of its log. The copy is Outdated, and to
// be dropped, if the job has ended or another peer owns it. The verdict is nil, to be sought again later, if
// one of peers has not answered or has a newer copy. Of equal copies, that of the highest peer ID counts as the
// newest. It keeps cleared up to date, unless that is nil.
func (k *Keeper) judgeCopy(ctx context.Context, l *sched.LogView, peers []string, cleared clearedPeers) *msg.Recover {
	if r := k.Book.Job(l.Job); r != nil && r.PeerID != k.Self.ID && !history.MayGoOn(r) { // It ended elsewhere.
		return &msg.Recover{Job: l.Job, Outdated: true}
	}
	verdict := &msg.Recover{Job: l.Job}
	for _, a := range k.askToShow(ctx, peers, &wire.ShowAsk{Job: l.Job, Actors: true, CopyOnly: true}) {
		order := cmp.Or(cmp.Compare(a.LastTerm, l.LastTerm), cmp.Compare(a.LastIndex, l.LastIndex),
			cmp.Compare(a.peer, k.Self.ID))
		switch {
		case a.Shown || remotes.FailedWith(a.err, model.CodeJobEnded):
			return &msg.Recover{Job: l.Job, Outdated: true}
		case a.err != nil:
			verdict = nil
		case order > 0:
			verdict = nil
			delete(cleared, a.peer)
		case cleared != nil:
			cleared[a.peer] = true
		}
	}
	return verdict
}

// describeCopy answers another peer's judgeCopy or IsLost: this peer owns the job (Shown), or it votes in a
// log of such a length (Heard), or else whatever it knows of the job. The loop is held.
func (k *Keeper) describeCopy(id model.JobID, asker member.Caller) (*wire.ShowAnswer, error) {
	if id == msg.RegistryJob {
		d := k.Loop.Core().Registry()
		return &wire.ShowAnswer{
			Shown: d.Leads, Heard: d.LastIndex > 0, LastTerm: d.LastTerm, LastIndex: d.LastIndex,
		}, nil
	}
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
