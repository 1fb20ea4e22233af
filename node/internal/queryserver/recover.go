package queryserver

import (
	"context"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/node/internal/inspect"
)

// giveUp carries out `raygo recover`: it declares peers gone for good, so that what waits for them goes on
// without them. q.ID says which peers: see peersMeant. The answer is one row with those that now count as
// gone. Without an ID it changes nothing, and lists the jobs that wait here for a majority of their voters.
func (s *Server) giveUp(ctx context.Context, a *inspect.Asker, q *ipc.Query) ([]ipc.WaitingJob, error) {
	if !a.Governs {
		return nil, model.Fail(model.CodeRefused, "only the raygo command on a peer's own machine can recover its jobs")
	}
	if q.ID == "" {
		return s.waitingJobs(), nil
	}
	byProvider := q.ID == ipc.RecoverEnded
	if s.Mesh != nil && !a.Caller.HasKey && (byProvider || s.Self.Membership.Role() != member.RolePeer) {
		return nil, model.Fail(model.CodeRefused,
			"this member may not declare peers permanently lost: run 'raygo recover' at a peer, or with --cluster-key")
	}
	if q.ID == ipc.RecoverRegistry && len(q.Filters) == 1 {
		return []ipc.WaitingJob{}, s.Names.Keep(q.Filters[0])
	}
	peers, err := s.peersMeant(q)
	if err != nil {
		return nil, err
	}
	job, notJob := model.ParseJobID(q.ID)
	if notJob == nil {
		// The user has chosen this peer's copy of the job's log. It must go on before the declaration
		// spreads, or another peer's copy might.
		s.Loop.Do(&msg.Recover{Job: job})
	}
	gone, err := s.Mesh.Declare(ctx, peers, byProvider)
	if notJob == nil {
		gone = peers
	}
	if q.ID == ipc.RecoverNames || q.ID == ipc.RecoverPeers {
		s.Loop.Turn(func() { s.Names.Recover() })
	}
	slices.Sort(gone)
	return []ipc.WaitingJob{{JobID: q.ID, Peers: append([]string{}, gone...)}}, err
}

// peersMeant returns the peers that q.ID stands for. That is the ID of an absent peer, the ID of a job for
// the peers that it waits for, or one of ipc.RecoverPeers, RecoverNames and RecoverEnded.
func (s *Server) peersMeant(q *ipc.Query) ([]string, error) {
	if q.ID == ipc.RecoverEnded {
		return q.Filters, nil
	}
	absent := s.Mesh.MayReturn()
	for _, j := range s.waitingJobs() {
		if j.JobID == q.ID {
			return j.Peers, nil
		}
		absent = append(absent, j.Peers...)
	}
	slices.Sort(absent)
	switch {
	case q.ID == ipc.RecoverPeers, q.ID == ipc.RecoverNames:
		return slices.Compact(absent), nil
	case slices.Contains(absent, q.ID):
		return []string{q.ID}, nil
	}
	return nil, model.Fail(model.CodeRefused, "job %s does not wait at this peer, and no absent peer has that ID; "+
		"'raygo recover' lists the jobs that wait, and 'raygo status' the peers", q.ID)
}

// waitingJobs lists the jobs whose log here lacks a majority, each with the peers that it waits for.
func (s *Server) waitingJobs() []ipc.WaitingJob {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	waiting := []ipc.WaitingJob{}
	for _, l := range s.Loop.Core().Logs() {
		if len(l.WaitsFor) > 0 {
			waiting = append(waiting, ipc.WaitingJob{JobID: l.Job.String(), Peers: l.WaitsFor})
		}
	}
	return waiting
}
