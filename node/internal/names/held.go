package names

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/jobs"
)

// The loop is held for all of this file, except for ownerOf and Keepers.

// jobName is a name as one job has or claims it.
type jobName struct {
	job model.JobID
	key msg.Key
}

// held lists the names with a namespace that one job uses, or all jobs if the ID is zero. It sees
// the jobs that this peer owns or has a copy of.
func (s *Service) held(job model.JobID) (names []msg.ReportedName) {
	add := func(id model.TaskID, info []byte, k msg.Key) {
		if k.Namespace != "" && (job.IsZero() || id.Job() == job) {
			k.User = s.userOf(id, info)
			names = append(names, msg.ReportedName{Key: k, Holder: id})
		}
	}
	for _, a := range s.Loop.Core().NamedActors() {
		add(a.ID, a.Info, msg.Key{Kind: msg.ActorKey, Namespace: a.Options.Namespace, Name: a.Options.Name})
	}
	for _, g := range s.Loop.Core().NamedGroups() {
		add(g.ID, g.Info, msg.Key{Kind: msg.GroupKey, Namespace: g.Request.Namespace, Name: g.Request.Name})
	}
	return names
}

// reportJob lets the registry follow a job's names to its new owner and followers.
func (s *Service) reportJob(job model.JobID) {
	if names := s.held(job); len(names) > 0 {
		s.Loop.Later(&msg.NameReport{Names: names})
	}
}

// logsOf lists the jobs whose logs this peer keeps for an owner, or for any if that is "".
func (s *Service) logsOf(owner string) (jobs []model.JobID) {
	for _, log := range s.Loop.Core().Logs() {
		if owner == "" || log.Owner == owner {
			jobs = append(jobs, log.Job)
		}
	}
	return jobs
}

// LinkDown tells the registry of the logs that this peer keeps for a lost one. That owner may have died before the
// registry heard of its followers, and its names would count as free until the next owner reports them.
func (s *Service) LinkDown(peer string) {
	if logs := s.logsOf(peer); len(logs) > 0 {
		s.Loop.Later(&msg.NameReport{Logs: logs})
	}
}

// reportEnd lets the registry forget a name, so that the next claim does not depend on this peer.
func (s *Service) reportEnd(id model.TaskID, k msg.Key) {
	if j := s.Jobs.Get(id.Job()); j != nil && k.Name != "" && k.Namespace != "" {
		k.User = j.User()
		s.Loop.Later(&msg.NameReport{Names: []msg.ReportedName{{Key: k, Holder: id, Ended: true}}})
	}
}

// holderHere returns what has a name in the jobs that this peer owns, or nil.
func (s *Service) holderHere(k msg.Key) *msg.NameHolder {
	return holderOf(s.findLocal(askAbout(k)).Actors)
}

// check answers the leader's question whether a job still uses a name.
func (s *Service) check(c *msg.NameCheck) *msg.NameChecked {
	a := &msg.NameChecked{Check: *c, Owns: s.Loop.Core().Decides(c.Job)}
	a.Claims = s.claims[jobName{c.Job, c.Key}] > 0 && s.Jobs.Get(c.Job) != nil
	a.Peers, a.HasLog = s.peersOf(c.Job)
	holders := s.findLocal(askAbout(c.Key)).Actors
	a.Holder = holderOf(slices.DeleteFunc(holders, func(h wire.NamedActor) bool { return h.Actor.Job() != c.Job }))
	return a
}

// peersOf lists a job's owner and the peers with its log, as far as this one knows them. It reports whether
// this one has the log.
func (s *Service) peersOf(job model.JobID) (peers []string, hasLog bool) {
	add := func(more ...string) {
		for _, peer := range more {
			if peer != "" && !slices.Contains(peers, peer) {
				peers = append(peers, peer)
			}
		}
	}
	if j := s.Jobs.Get(job); j != nil {
		add(s.ownerOf(j))
	}
	for _, l := range s.Loop.Core().Logs() {
		if l.Job == job {
			hasLog = true
			add(slices.Concat([]string{l.Owner, s.Self}, l.Voters, l.Joining)...)
		}
	}
	if !hasLog { // The registry's leader may have given up an owner that they still follow.
		add(s.Loop.Core().Followers(job)...)
	}
	return peers, hasLog
}

// Keepers lists a job's owner and the peers with its log, as far as this one knows them. It takes the loop.
func (s *Service) Keepers(job model.JobID) []string {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	peers, _ := s.peersOf(job)
	return peers
}

func (s *Service) ownerOf(j *jobs.Job) string {
	if j.Owner() == "" {
		return s.Self
	}
	return j.Owner()
}

// userOf returns the user of an actor or a group, given the description of its job.
func (s *Service) userOf(id model.TaskID, described []byte) string {
	if j := s.Jobs.Get(id.Job()); j != nil {
		return j.User()
	}
	var info wire.JobInfo
	_ = wire.Decoded(described, &info) // Then it is nobody's.
	return info.User()
}

// endHolder ends an actor or a group whose name was given to another while its peers were declared dead. A peer
// that has only a stored copy of the job leaves that to the job's next owner.
func (s *Service) endHolder(e *msg.NameLost) {
	k, id := e.Name.Key, e.Name.Holder
	if s.Loop.Stopped() || s.Jobs.Get(id.Job()) == nil {
		return
	}
	s.lost.Inc()
	s.Logger.Warn(kindOf(k)+" is ended: its name was given to another while its peer was cut off",
		"id", id, "namespace", k.Namespace, "name", k.Name, "other", e.To, "fence", e.Fence)
	s.Loop.Go(func() {
		r := model.Request{Op: model.OpKillActor, Name: k.Name}
		if k.Kind == msg.GroupKey {
			r = model.Request{Op: model.OpRemoveGroup}
		}
		if err := s.end(s.Loop.Context(), id, r, k.User); err != nil {
			s.Logger.Warn("end "+kindOf(k)+" that has lost its name", "id", id, "err", err)
		}
	})
}
