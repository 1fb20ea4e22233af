package queryserver

import (
	"os"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/inspect"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/node/internal/usage"
	"github.com/raygo/raygo/node/internal/workers"
	"github.com/raygo/raygo/sched"
)

// state shows the peer's tables to package inspect: it is an inspect.State.
type state struct {
	sync.Locker // the loop
	jobs        *jobs.Table
	workers     *workers.Pool
	remotes     *remotes.Table
}

func (s *state) Class(id msg.ClassID) *history.Class { return s.jobs.Class(id) }

func (s *state) Worker(id msg.WorkerID) (inspect.Worker, bool) { return s.workers.Describe(id) }

func (s *state) Linked() map[string]bool { return s.remotes.Linked() }

func (s *state) Jobs() map[model.JobID]bool {
	own := map[model.JobID]bool{}
	for j := range s.jobs.All() {
		own[j.ID] = j.Owner() == ""
	}
	return own
}

func (s *state) Owner(id model.JobID) (string, bool) {
	if j := s.jobs.Get(id); j != nil {
		return j.Owner(), true
	}
	return "", false
}

func (s *state) JobRow(v *sched.JobView) (ipc.JobRow, bool) {
	if j := s.jobs.Get(v.ID); j != nil && j.Owner() == "" {
		j.WantProgram() // a later list has its CID
		return j.Row(v), true
	}
	return ipc.JobRow{}, false
}

func (s *state) BareRow(id model.JobID) ipc.JobRow { return s.jobs.Get(id).BareRow() }

func (s *state) Offers() []msg.PeerUp { return s.remotes.Peers() }

func (s *state) Warn(id model.JobID, text string) {
	if j := s.jobs.Get(id); j != nil {
		j.Print(&ipc.Log{Peer: s.jobs.Self.ID, Warning: true, Lines: []string{text}})
	}
}

// Counts reads the figures that package usage keeps an hour of.
func (s *Server) Counts() usage.Counts {
	in, out := s.Mesh.Moved()
	store := inspect.StoreUsage(s.Store)
	s.Loop.Lock()
	defer s.Loop.Unlock()
	counts := s.Loop.Core().Counts()
	ended, failed := s.Jobs.Attempts()
	return usage.Counts{
		At: time.Now(), Ended: float64(ended), Failed: float64(failed),
		Received: float64(in), Sent: float64(out), Running: counts.Running, Waiting: counts.Ready,
		Stored: store.Used, Spilled: store.Spilled,
	}
}

// nodeRow is this peer in a list of peers.
func (s *Server) nodeRow() ipc.NodeRow {
	ip := s.Mesh.IP() // first, since it decides the order of the addresses
	r := s.ownRow()
	r.IP = ip
	s.Mesh.DescribeLinks(&r)
	if !s.Simulated {
		r.Use = s.Meter.Now()
	}
	return r
}

// ownRow is nodeRow without the network.
func (s *Server) ownRow() ipc.NodeRow {
	host, _ := os.Hostname()
	s.Loop.Lock()
	defer s.Loop.Unlock()
	counts := s.Loop.Core().Counts()
	r := ipc.NodeRow{
		PeerID: s.Self.ID, Alive: true, State: "ALIVE", Addrs: s.Mesh.Addrs(), Labels: s.Labels,
		Platform: jobs.Platform, Pythons: s.Pythons, Version: s.Version, Tier: s.Tier,
		Workers: s.Workers.Len(), Pending: counts.Ready, Running: counts.Running,
		Store: inspect.StoreUsage(s.Store), Started: s.Started, Hostname: host, PID: os.Getpid(),
	}
	r.Total, r.Free = s.Loop.Core().Capacity()
	if s.Loop.Draining() {
		r.State = "DRAINING"
		r.DrainEnds = s.Loop.DrainEnds.UnixMilli()
		r.DrainPhase = s.Loop.Core().DrainPhase().String()
	}
	return r
}

// ActorEnded records the death of an actor. The loop is held.
func (s *Server) ActorEnded(e *msg.ActorEnded) { s.inspector.ActorEnded(e) }

// GroupsEnded records the placement groups of a job that has ended. The loop is held.
func (s *Server) GroupsEnded(e *msg.GroupsEnded) { s.inspector.GroupsEnded(e) }
