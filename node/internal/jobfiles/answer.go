package jobfiles

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/history"
)

// How long other peers get to answer.
const (
	askWait  = time.Minute     // about one folder
	findWait = 5 * time.Second // which folders they have
	noteWait = time.Second     // the same, for a program that waits to end
)

// Bounds of a list of folders. Beyond them the oldest are left out, and the answer has More.
const (
	maxFoundHere = 2000
	maxFound     = 10_000
)

// Answer answers ipc.QueryFolders.
func (s *Store) Answer(ctx context.Context, caller member.Caller, q *ipc.FolderAsk) (*ipc.FolderAnswer, error) {
	if q == nil {
		return nil, errors.New("the question about folders is empty")
	}
	switch q.Op {
	case ipc.FolderFind:
		return onlyFor(caller, q.Job, s.find(ctx, q.Job, findWait))
	case ipc.FolderNote:
		return s.note(ctx, caller, q.Job)
	case ipc.FolderOpen:
		return s.openFor(caller, q.Job)
	}
	if q.Holder == s.Self {
		return s.answerHere(ctx, caller, q)
	}
	onlyReads := q.Op == ipc.FolderList || q.Op == ipc.FolderRead || q.Op == ipc.FolderHash
	if !onlyReads && caller != s.Jobs.Self.Caller() { // the holder would act with this peer's rights
		return nil, model.Fail(model.CodeRefused, "only the user of this peer may change the folders of jobs")
	}
	a, err := s.ask(ctx, q)
	if err == nil && onlyReads && !caller.MayUse(a.BelongsTo) {
		return nil, notYours(q.Job, a.BelongsTo)
	}
	return a, err
}

// keeper has the rights of a peer to folders: it may read all, since it keeps them for any user.
var keeper = member.Caller{HasKey: true}

// AnswerPeer answers wire.OpFolders of another member.
func (s *Store) AnswerPeer(ctx context.Context, peer string, q *ipc.FolderAsk) (*ipc.FolderAnswer, error) {
	caller := s.Mesh.CallerAt(peer)
	isPeer := s.Mesh.RoleOf(peer) == member.RolePeer
	if isPeer && q.Op != ipc.FolderRemove {
		caller = keeper
	}
	switch {
	case q.Op == ipc.FolderFind:
		return onlyFor(caller, q.Job, s.findHere(q.Job))
	case q.Op == ipc.FolderOffer && isPeer && q.Offered != nil:
		q.Offered.Held.Peer = peer
		return s.accept(q.Offered, q.Whole)
	case q.Op == ipc.FolderHave && isPeer:
		return s.answerHave(q), nil
	case q.Op == ipc.FolderRoom && isPeer:
		return s.answerRoom(q), nil
	case q.Op == ipc.FolderRelease && isPeer && q.Offered != nil:
		return s.answerRelease(ctx, q.Offered)
	case q.Op == ipc.FolderSave && isPeer:
		return s.saveAt(ctx, peer, q)
	}
	return s.answerHere(ctx, caller, q)
}

// HasNone reports whether this peer has no files of a job, or of any job if that is "".
func (s *Store) HasNone(job string) bool { return len(s.findHere(job).Folders) == 0 }

func notYours(job, belongsTo string) error {
	id, _ := model.ParseJobID(job) // it only goes into the message
	return history.NotYours(id, belongsTo)
}

func (s *Store) errGone() error { return fmt.Errorf("peer %s no longer has that folder", s.Self) }

// onlyFor leaves the folders of other users out of a list of all jobs, and refuses a list of such a job.
func onlyFor(caller member.Caller, job string, a *ipc.FolderAnswer) (*ipc.FolderAnswer, error) {
	isOthers := func(f ipc.JobFolder) bool { return !caller.MayUse(f.BelongsTo) }
	if i := slices.IndexFunc(a.Folders, isOthers); i >= 0 && job != "" && a.Folders[i].BelongsTo != "" {
		return nil, notYours(job, a.Folders[i].BelongsTo)
	}
	a.Folders = slices.DeleteFunc(a.Folders, isOthers)
	return a, nil
}

// answerHere answers a question about one of this peer's folders.
func (s *Store) answerHere(ctx context.Context, caller member.Caller, q *ipc.FolderAsk) (*ipc.FolderAnswer, error) {
	f, ok := s.folder(q.ID)
	switch {
	case !ok && q.Op == ipc.FolderRemove:
		return &ipc.FolderAnswer{}, nil
	case !ok:
		return nil, s.errGone()
	case !caller.MayUse(f.BelongsTo):
		return nil, notYours(f.Job, f.BelongsTo)
	case q.Op == ipc.FolderRemove:
		defer s.forgetIfGone(&f)
		return &ipc.FolderAnswer{}, f.Remove()
	}
	a, err := f.Answer(ctx, *q)
	if err == nil {
		a.BelongsTo = f.BelongsTo
	}
	return a, err
}

// ask puts a question about one folder to q.Holder.
func (s *Store) ask(ctx context.Context, q *ipc.FolderAsk) (*ipc.FolderAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	switch {
	case q.Holder == s.Self:
		return s.answerHere(ctx, keeper, q)
	case s.Mesh == nil || !s.Mesh.IsLinked(q.Holder):
		return nil, fmt.Errorf("peer %s is unreachable", q.Holder)
	}
	a := &ipc.FolderAnswer{}
	take := func(body []byte) error { return ipc.Unmarshal(body, a) }
	return a, s.Mesh.AskParts(ctx, q.Holder, wire.OpFolders, ipc.Marshal(q), take)
}

func (s *Store) sourceOf(f *ipc.JobFolder) jobdir.Source { return jobdir.Through(s.ask, f) }

// findHere lists this peer's folders of a job, or of all jobs. It leaves out those in use that have nothing yet.
func (s *Store) findHere(job string) *ipc.FolderAnswer {
	a := &ipc.FolderAnswer{}
	for _, e := range s.entries(job) {
		if len(a.Folders) == maxFoundHere {
			a.More = true
			break
		}
		e.Recount()
		if s.forgetIfGone(&e.Folder) || (e.InUse() && isEmpty(&e.JobFolder)) {
			continue
		}
		if job == "" {
			e.End = nil
			e.Others = nil
		} else if e.InUse() && !e.RanScript { // EndScript syncs that one
			s.beginSync(e.Held.Dir)
		}
		a.Folders = append(a.Folders, e.JobFolder)
	}
	return a
}

// isEmpty reports whether a folder has nothing that others could ask for.
func isEmpty(f *ipc.JobFolder) bool { return f.Files == 0 && f.End == nil && f.Unsynced == 0 }

// find asks all peers for their folders of a job, or of all jobs.
func (s *Store) find(ctx context.Context, job string, wait time.Duration) *ipc.FolderAnswer {
	var peers []string
	for _, p := range s.peers() {
		peers = append(peers, p.Peer)
	}
	found := s.findHere(job)
	answered := map[string]bool{s.Self: true}
	take := func(peer string, body []byte) error {
		var a ipc.FolderAnswer
		if err := ipc.Unmarshal(body, &a); err != nil {
			return err
		}
		answered[peer] = true
		room := max(0, maxFound-len(found.Folders))
		found.More = found.More || a.More || len(a.Folders) > room
		for _, f := range a.Folders[:min(room, len(a.Folders))] {
			f.Held.Peer = peer
			found.Folders = append(found.Folders, f)
		}
		return nil
	}
	question := ipc.Marshal(&ipc.FolderAsk{Op: ipc.FolderFind, Job: job})
	for peer, err := range s.Mesh.AskEach(ctx, peers, wire.OpFolders, question, wait, take) {
		found.Silent = append(found.Silent, fmt.Sprintf("%s (%v)", peer, err))
	}
	slices.Sort(found.Silent)
	found.Absent = s.Mesh.Absent()
	for i := range found.Folders { // a folder that its own peer no longer has was emptied or removed, and is not missed
		others := maps.Clone(found.Folders[i].Others)
		maps.DeleteFunc(others, func(_ string, at ipc.FolderPlace) bool { return answered[at.Peer] })
		found.Folders[i].Others = others
	}
	return found
}

// note answers ipc.FolderNote. For a submitted program raygo wait speaks instead.
func (s *Store) note(ctx context.Context, caller member.Caller, job string) (*ipc.FolderAnswer, error) {
	if j := s.runningJob(job); j == nil || j.Script != nil || s.Simulated {
		return &ipc.FolderAnswer{}, nil
	}
	if s.Private && !s.keepBeforeEnd(job) {
		return &ipc.FolderAnswer{More: true, Text: "copying the job's files to " + s.LastingDir}, nil
	}
	found, err := onlyFor(caller, job, s.find(ctx, job, noteWait))
	if err != nil {
		return nil, err
	}
	return &ipc.FolderAnswer{Text: jobdir.Note(found.Folders)}, nil
}

// openFor answers ipc.FolderOpen. The folder stays open until the job ends here.
func (s *Store) openFor(caller member.Caller, job string) (*ipc.FolderAnswer, error) {
	j := s.runningJob(job)
	if j == nil {
		return nil, fmt.Errorf("job %.40s does not run at this peer", job)
	}
	if !caller.MayUse(j.BelongsTo) {
		return nil, notYours(job, j.BelongsTo)
	}
	o, err := s.Hold(j, "")
	if err != nil {
		return nil, err
	}
	defer o.Release()
	return &ipc.FolderAnswer{Text: o.Dir}, nil
}
