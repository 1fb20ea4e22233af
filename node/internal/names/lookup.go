package names

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/jobs"
)

// surveyAfter is how long a lookup waits for the registry alone. It waits up to surveyPerPeer longer for each idle
// link, because the tasks of a large job may all look a name up during one election.
const surveyAfter, surveyPerPeer = 500 * time.Millisecond, 30 * time.Millisecond

// electionWait is how long a peer keeps a job's calls for the next owner, after it has given the last one up.
const electionWait = 30 * time.Second

// Find returns the living actor or the placement group that has a name, or nil.
//
// If the job's machine was once a user of its own (Job.FormerUser), a name that is free is also looked up under that
// user.
func (s *Service) Find(ctx context.Context, j *jobs.Job, k msg.Key) (*msg.NameHolder, error) {
	holder, err := s.find(ctx, j.ID, k)
	if holder != nil || err != nil || j.FormerUser == "" || s.Client {
		return holder, err
	}
	k.User = j.FormerUser
	return s.find(ctx, j.ID, k)
}

func (s *Service) find(ctx context.Context, job model.JobID, k msg.Key) (*msg.NameHolder, error) {
	s.Loop.Lock()
	holder := s.holderHere(k)
	s.Loop.Unlock()
	if holder != nil {
		return holder, nil
	}
	w, cancel := s.begin(ctx, job, whoHas(k))
	defer cancel()
	return w.askRegistry(msg.RegistryRequest{Op: msg.FindName, Key: k})
}

// Claim reserves a name for the job of a new actor or placement group, or returns the name's holder. Between claims of
// one job, the job's owner decides. If the claim succeeds, holder is nil, and the caller must call settled inside a
// step of the core once the owner has answered.
func (s *Service) Claim(ctx context.Context, j *jobs.Job, id model.TaskID, k msg.Key) (
	holder *msg.NameHolder, settled func(), err error,
) {
	if j.FormerUser != "" {
		holder, err = s.Find(ctx, j, k)
		if err != nil || holder != nil && holder.ID.Job() != j.ID {
			return holder, nil, err
		}
	}
	name := jobName{id.Job(), k}
	s.Loop.Lock()
	s.claims[name]++
	holder = s.holderHere(k)
	peers, _ := s.peersOf(id.Job())
	s.Loop.Unlock()

	switch {
	case holder == nil:
		w, cancel := s.begin(ctx, id.Job(), whoHas(k))
		defer cancel()
		holder, err = w.askRegistry(msg.RegistryRequest{Op: msg.ClaimName, Key: k, Job: id.Job(), Peers: peers})
	case holder.ID.Job() == id.Job():
		holder = nil // The job has the name, and this peer, its owner, now tells any check of the claim.
	}
	if holder != nil || err != nil {
		s.Loop.Turn(func() {
			if report := s.endClaim(name, id, false); err != nil {
				s.Loop.Step(report)
			}
		})
		return holder, nil, err
	}
	// A process that ends first gets no answer, and its call may still be on its way to the owner.
	lapse := time.AfterFunc(s.timeout()+electionWait, func() {
		s.Loop.Turn(func() {
			if !s.Loop.Stopped() {
				s.Loop.Step(s.endClaim(name, id, true))
			}
		})
	})
	return nil, func() {
		if lapse.Stop() {
			s.Loop.Later(s.endClaim(name, id, true))
		}
	}, nil
}

// endClaim returns what to tell the registry of a claim's end. The loop is held.
func (s *Service) endClaim(name jobName, id model.TaskID, granted bool) *msg.NameReport {
	s.claims[name]--
	if s.claims[name] == 0 {
		delete(s.claims, name)
	}
	return &msg.NameReport{Names: []msg.ReportedName{{Key: name.key, Holder: id, Ended: !granted}}}
}

// askRegistry makes a request about a name. While that takes long, it looks for the holder at the linked peers.
func (w *wait) askRegistry(r msg.RegistryRequest) (*msg.NameHolder, error) {
	found := make(chan *msg.NameHolder, 1)
	ctx, cancel := context.WithCancel(w.ctx)
	var surveying sync.WaitGroup
	defer surveying.Wait()
	defer cancel()
	surveying.Go(func() {
		later := rand.N(1 + time.Duration(w.Mesh.IdleLinks())*surveyPerPeer)
		pause := surveyAfter
		for ; beat.Sleep(ctx, pause+later); pause = backoff.Next(pause, surveyAfter, explainAfter) {
			actors := w.askEach(ctx, w.everyone(r.Key.User), askAbout(r.Key)).actors()
			if len(actors) == 1 { // Between two, only the registry can decide.
				found <- holderOf(actors)
				return
			}
		}
	})
	a, err := w.request(r, found)
	if err != nil {
		return nil, err
	}
	return a.Holder, nil
}

// List returns the named actors of the job's user, and those in the job's anonymous namespace.
func (s *Service) List(ctx context.Context, j *jobs.Job) ([]wire.NamedActor, error) {
	return s.list(ctx, j.ID, &wire.NameAsk{
		Step: wire.NameList, User: j.User(), FormerUser: j.FormerUser,
		Actor: model.NewTaskID(j.ID, 0, 0), Owner: s.ownerOf(j),
	})
}

// list asks the linked peers until the owners of all jobs with the user's names have answered.
func (s *Service) list(ctx context.Context, job model.JobID, q *wire.NameAsk) ([]wire.NamedActor, error) {
	w, cancel := s.begin(ctx, job, "which actors have names")
	defer cancel()
	if s.Client {
		return w.askThroughPeer(q)
	}
	owners, err := w.request(msg.RegistryRequest{Op: msg.ListOwners, Key: msg.Key{User: q.User}}, nil)
	if err != nil {
		return nil, err
	}
	var r *survey
	err = w.retry(func() string {
		r = s.askEach(w.ctx, s.everyone(q.User), q)
		return s.whyIncomplete(r, append(owners.List, q.Owner))
	})
	return r.actors(), err
}

// whoHas words the question about a name for wait.question.
func whoHas(k msg.Key) string {
	return fmt.Sprintf("whether %s has the name %q in namespace %q", kindOf(k), k.Name, k.Namespace)
}

func kindOf(k msg.Key) string {
	if k.Kind == msg.GroupKey {
		return "a placement group"
	}
	return "an actor"
}
