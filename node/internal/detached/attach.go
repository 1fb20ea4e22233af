package detached

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/sched"
)

// A program that attaches to a detached job gets the job, or one of three answers. "It is over" needs a
// peer that saw the job's log end. "There is none" needs an answer from every peer. All else is "not
// known yet".

// Times of attaching to a job.
const (
	// attachWait is how long a program's attach waits for a job that is changing its owner.
	attachWait = 15 * time.Second
	// attachBrief takes the place of attachWait if the program asks again by itself.
	attachBrief = 3 * time.Second
	// attachRetry is the pause between two searches for the job.
	attachRetry = 200 * time.Millisecond
	// shownPoll is the pause between two checks whether the owner has opened the job here.
	shownPoll = 2 * time.Millisecond
)

// maxNamed bounds the peers that an answer names.
const maxNamed = 5

// Show introduces a detached job to a peer at which a program wants to attach. If this peer does not own
// the job, the answer says what it knows.
func (k *Keeper) Show(peer string, q *wire.ShowAsk) (*wire.ShowAnswer, error) {
	id, asker := q.Job, k.Mesh.CallerAt(peer)
	// A full peer may ask on behalf of any user's program, and checks for itself who may use the job.
	forProxy := q.Actors && k.Mesh.RoleOf(peer) == member.RolePeer
	var a *wire.ShowAnswer
	var err error
	k.Loop.Turn(func() {
		j := k.Jobs.Get(id)
		switch {
		case q.CopyOnly:
			a, err = k.describeCopy(id, asker)
		case j == nil || j.HasLeft() || j.Owner() != "":
			a, err = k.knowledgeOf(id, asker)
		case !j.Detached && !q.Actors:
			err = notDetached(id)
		case !forProxy && !asker.MayUse(j.BelongsTo):
			err = history.NotYours(id, j.BelongsTo)
		case j.Ending(): // its end is on the way
			a = &wire.ShowAnswer{Heard: true}
		default:
			a = &wire.ShowAnswer{Shown: true}
			k.Loop.Step(&msg.JobShown{Job: id, Peer: peer})
		}
	})
	if a != nil && !a.Shown {
		a.Absent = k.someAbsent()
	}
	return a, err
}

// knowledgeOf says what this peer knows of a job that it does not own. An error says that the job is over. The loop is
// held.
func (k *Keeper) knowledgeOf(id model.JobID, asker member.Caller) (*wire.ShowAnswer, error) {
	a := &wire.ShowAnswer{Heard: k.Jobs.Get(id) != nil}
	logs := k.Loop.Core().Logs()
	if i := slices.IndexFunc(logs, func(l sched.LogView) bool { return l.Job == id }); i >= 0 {
		a.Heard, a.Why = true, waitingFor(k.Self.ID, logs[i].WaitsFor)
	}
	r := k.Book.Job(id)
	switch {
	case a.Heard || r == nil:
	case history.MayGoOn(r):
		a.Last = lastSeen(r, asker).Message
	default:
		return a, jobOver(r, asker)
	}
	if err := k.JobLogs.Refused(id); err != nil && !a.Heard {
		a.Heard, a.Why = true, fmt.Sprintf("peer %s cannot use its log: %v", k.Self.ID, err)
	}
	return a, nil
}

// waitingFor says why a job has no owner, as a peer with its log sees it.
func waitingFor(peer string, missing []string) string {
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("it waits for %s; if they are permanently lost, run raygo recover at peer %s",
		somePeers(missing), peer)
}

// somePeers names up to maxNamed peers for a message.
func somePeers(ids []string) string {
	switch {
	case len(ids) == 1:
		return "peer " + ids[0]
	case len(ids) > maxNamed:
		return "peers " + strings.Join(ids[:maxNamed], ", ") + " and others"
	}
	return "peers " + strings.Join(ids, ", ")
}

// jobOver says how a job ended. The reason may quote the driver's error, so strangers do not get it.
func jobOver(r *ipc.JobRow, asker member.Caller) *model.Failure {
	how := r.State
	if asker.MayUse(r.BelongsTo) {
		how += ": " + cmp.Or(r.Reason, "its driver returned")
	}
	return model.Fail(model.CodeJobEnded, "job %s is over, %s", r.JobID, how)
}

// lastSeen returns the answer about a job whose last row here says that it may go on elsewhere. That answer counts only
// if no other peer has the job.
func lastSeen(r *ipc.JobRow, asker member.Caller) *model.Failure {
	if r.State != ipc.JobUnknown {
		return jobOver(r, asker)
	}
	return model.Fail(model.CodeJobEnded, "job %s is over: no peer of the cluster has its log any more", r.JobID)
}

func notDetached(id model.JobID) *model.Failure {
	return model.Fail(model.CodeRefused, "job %s is not detached: only its own driver may use it", id)
}

// JobToAttach finds the job that a driver attaches to, at any peer.
func (k *Keeper) JobToAttach(h *ipc.Hello) (*jobs.Job, error) {
	id, err := model.ParseJobID(h.Attach)
	if err != nil {
		return nil, model.Fail(model.CodeRefused, "%v", err)
	}
	wait := attachWait
	if h.Waits {
		wait = attachBrief
	}
	j, err := k.jobHere(k.Loop.Context(), &wire.ShowAsk{Job: id}, time.Now().Add(wait))
	if err != nil {
		return nil, err
	}
	if diff := registryDiff(j.Functions, h.Functions); diff != "" && !shareAName(j.Functions, h.Functions) {
		return nil, model.Fail(model.CodeRefused, "this program is not the job's: %s", diff)
	}
	return j, nil
}

// HostOfActors finds a job whose actors are to be called from this peer. It does not check that the caller
// may use them. While some peer is unreachable it keeps trying, for a limited time, because that peer may be the
// job's owner.
func (k *Keeper) HostOfActors(id model.JobID) (*jobs.Job, error) {
	ctx, began := k.Loop.Context(), time.Now()
	for wasSilent := false; ; {
		j, err := k.jobHere(ctx, &wire.ShowAsk{Job: id, Actors: true}, time.Now().Add(attachWait))
		if !remotes.FailedWith(err, model.CodeNotKnownYet) || ctx.Err() != nil {
			return j, err
		}
		k.Loop.Lock()
		silent := slices.ContainsFunc(k.Loop.Core().Presences(), msg.Presence.WaitedFor)
		grace := k.Loop.Core().Grace()
		k.Loop.Unlock()
		if !silent && !wasSilent || time.Since(began) > msg.DeadAfter(grace)+attachWait {
			return nil, err
		}
		wasSilent = silent // One more try follows the end of a silence, for a new owner to take over.
	}
}

// jobHere returns a job once it is open at this peer, and asks its owner to open it here. While the job's state is not
// known, it asks again until the given time.
func (k *Keeper) jobHere(ctx context.Context, q *wire.ShowAsk, until time.Time) (*jobs.Job, error) {
	id := q.Job
	ctx, cancel := context.WithTimeout(ctx, attachWait)
	defer cancel()
	for {
		j := k.usable(id)
		if j != nil && j.Owner() == "" {
			if q.Actors {
				return j, nil
			}
			if !j.Detached {
				return nil, notDetached(id)
			}
			return j, k.Book.MayUse(k.Self.Caller(), id)
		}
		err := k.seekJob(ctx, q, j)
		if err == nil {
			if j, err = k.jobShown(ctx, id); err == nil {
				return j, nil
			}
		}
		if !remotes.FailedWith(err, model.CodeNotKnownYet) || time.Now().After(until) {
			return nil, err
		}
		if !beat.Sleep(ctx, attachRetry) {
			return nil, err
		}
	}
}

// usable returns a job that is open at this peer and is not leaving it, or nil.
func (k *Keeper) usable(id model.JobID) *jobs.Job {
	k.Loop.Lock()
	defer k.Loop.Unlock()
	if j := k.Jobs.Get(id); j != nil && !j.HasLeft() {
		return j
	}
	return nil
}

// search collects what the peers say about a job.
type search struct {
	id model.JobID
	// missing has the peers that may have the job. The value is true until the peer has answered.
	missing map[string]bool
	// heard says that some peer has the job or its log.
	heard bool
	// why says why the job has no owner. Only a peer with its log can tell.
	why string
	// over is the answer of a peer that saw the job end. It is final.
	over error
	// last is the answer of a peer that only saw the job leave. It counts if all peers have
	// answered and none has the job.
	last error
}

// add records the answer of a peer. over is that peer's statement that the job has ended, or nil.
func (s *search) add(peer string, a *wire.ShowAnswer, over error) {
	s.missing[peer] = false
	s.heard, s.why = s.heard || a.Heard, cmp.Or(s.why, a.Why)
	s.expect(a.Absent...)
	if over != nil {
		s.over = over
	}
	if a.Last != "" {
		s.last = model.Fail(model.CodeJobEnded, "%s", a.Last)
	}
}

// expect notes peers that may have the job, unless they have answered already.
func (s *search) expect(peers ...string) {
	for _, peer := range peers {
		if _, listed := s.missing[peer]; !listed {
			s.missing[peer] = true
		}
	}
}

// verdict returns the error for the program, given that no peer has shown the job.
func (s *search) verdict() error {
	maps.DeleteFunc(s.missing, func(_ string, missing bool) bool { return !missing })
	switch {
	case s.over != nil: // a peer that missed the end may still have the log
		return s.over
	case s.why != "":
		return jobs.NotKnownYet(s.id, s.why).For(model.ReasonLogWaits)
	case s.heard:
		return jobs.NotKnownYet(s.id, "its owner is unreachable")
	case len(s.missing) > 0:
		return jobs.NotKnownYet(s.id, "no reachable peer has it, but there is no answer from "+
			somePeers(slices.Sorted(maps.Keys(s.missing))))
	case s.last != nil:
		return s.last
	}
	return model.Fail(model.CodeRefused,
		"there is no job %s on this peer or on others that it knows of; see 'raygo list jobs'", s.id)
}

// seekJob looks for the owner of a job, and asks it to open the job here. It returns nil if the owner will. known is
// the job if it is open here already, or nil. Its last known owner is asked before all peers are.
func (k *Keeper) seekJob(ctx context.Context, q *wire.ShowAsk, known *jobs.Job) error {
	id := q.Job
	s := &search{id: id, missing: map[string]bool{}}
	k.Loop.Lock()
	own, over := k.knowledgeOf(id, k.Self.Caller())
	k.Loop.Unlock()
	s.add(k.Self.ID, own, over)
	if k.Mesh == nil {
		return s.verdict()
	}
	var likely []string
	if known != nil {
		likely = append(likely, known.Owner())
	}
	s.expect(k.Mesh.Absent()...)
	asked := map[string]bool{}
	for _, peers := range [][]string{likely, k.Mesh.Linked()} {
		peers = slices.DeleteFunc(peers, func(p string) bool { return asked[p] || !k.Mesh.IsLinked(p) })
		answers := k.askToShow(ctx, peers, q)
		if slices.ContainsFunc(answers, func(a showReply) bool { return a.Shown }) {
			return nil
		}
		for _, a := range answers {
			asked[a.peer] = true
			switch {
			case remotes.FailedWith(a.err, model.CodeRefused, model.CodeNotYours):
				return a.err
			case a.err == nil || remotes.FailedWith(a.err, model.CodeJobEnded):
				s.add(a.peer, &a.ShowAnswer, a.err)
			case k.Mesh.RoleOf(a.peer) == member.RolePeer:
				s.expect(a.peer)
			}
		}
	}
	return s.verdict()
}

// jobShown waits until a job that its owner has introduced is known here.
func (k *Keeper) jobShown(ctx context.Context, id model.JobID) (*jobs.Job, error) {
	ctx, cancel := context.WithTimeout(ctx, mesh.AskWait)
	defer cancel()
	for {
		if j := k.usable(id); j != nil {
			return j, nil
		}
		if !beat.Sleep(ctx, shownPoll) {
			return nil, jobs.NotKnownYet(id, "its owner has not opened it at this peer")
		}
	}
}

// shareAName reports whether two programs have a function of one name, and so may be builds of one program. A
// worker checks each function that is called.
func shareAName(a, b map[string]string) bool {
	for name := range a {
		if _, isShared := b[name]; isShared {
			return true
		}
	}
	return false
}

// registryDiff lists how the functions that a program registers differ from the job's, or returns "".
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
