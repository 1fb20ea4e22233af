package names

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/mesh"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
)

const (
	patience   = 15 * time.Second // of a process; it outlasts a change of owner, and refusedWait
	firstPause = 2 * time.Millisecond
	longPause  = 250 * time.Millisecond
)

// Config is what a Service works with.
type Config struct {
	Self   string // this peer's ID
	Client bool   // it asks through a peer
	Joins  bool   // it was told of other peers
	Loop   *loop.Loop
	Jobs   *jobs.Table
	Mesh   *mesh.Mesh // nil for a peer that works alone

	// Kill kills an actor of a user.
	Kill func(ctx context.Context, user string, actor raygo.TaskID) error
	// RemoveGroup removes a placement group of a user.
	RemoveGroup func(ctx context.Context, user string, group raygo.TaskID) error

	Registerer prometheus.Registerer
	Logger     *slog.Logger
}

// Service is one peer's part in names.
type Service struct {
	Config
	started time.Time
	rounds  chan struct{} // a semaphore
	unknown prometheus.Counter

	// The loop guards the rest.
	members  members
	clients  map[string]string // the user of each that is linked
	reserved map[key]reservation
	watched  map[msg.WatchGroup]bool // each has a goroutine
}

// New makes the service of a peer without links.
func New(cfg Config) *Service {
	s := &Service{
		Config: cfg, started: time.Now(), rounds: make(chan struct{}, maxRounds),
		members: members{
			self:   peer{id: cfg.Self, born: cfg.Mesh.Incarnation()},
			others: map[string]*peer{}, refuses: cfg.Mesh.IsGone,
		},
		clients: map[string]string{}, reserved: map[key]reservation{}, watched: map[msg.WatchGroup]bool{},
		unknown: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "raygo_names_not_known_total",
			Help: "Lookups and claims of actors' names that failed since too few peers answered.",
		}),
	}
	cfg.Registerer.MustRegister(s.unknown)
	return s
}

// LinkUp notes a new link. The loop is held.
func (s *Service) LinkUp(up *msg.PeerUp, role member.Role) {
	switch {
	case !up.Features.Has(msg.FeatureActors):
	case role != member.RolePeer:
		s.clients[up.Peer] = s.Mesh.CallerAt(up.Peer).User()
	default:
		s.members.linked(up.Peer, up.Incarnation, time.Now())
		s.tellHolds(up.Peer)
	}
}

// LinkDown notes the end of a link. The loop is held.
func (s *Service) LinkDown(id string) {
	delete(s.clients, id)
	s.members.unlinked(id, time.Now())
}

// Left notes that a peer has said goodbye, and that its link has ended. The loop is held.
func (s *Service) Left(id string) {
	if p := s.members.others[id]; p != nil && !p.lost.IsZero() {
		delete(s.members.others, id)
	}
}

// TookJob tells the other peers of the names that came here with a job. The loop is held.
func (s *Service) TookJob() {
	s.tellHolds(s.members.those(func(p *peer) bool { return p.lost.IsZero() })...)
}

// Recover is a person's word that the lost peers are gone for good. It returns them. The loop is held.
func (s *Service) Recover() []string {
	lost := s.members.lost()
	for _, id := range lost {
		delete(s.members.others, id)
	}
	return lost
}

// Find returns the living actor that has a name of the job's user, or nil.
func (s *Service) Find(ctx context.Context, j *jobs.Job, namespace, name string) (*wire.NamedActor, error) {
	return first(s.resolve(ctx, &wire.NameAsk{Step: wire.NameFind, User: j.User(), Namespace: namespace, Name: name}))
}

// Claim reserves the name in the options of a new actor or placement group of the job, or returns the one
// that has it. release ends the reservation, without blocking. Call it when the job's owner has answered.
func (s *Service) Claim(ctx context.Context, j *jobs.Job, id raygo.TaskID, o *raygo.Options) (
	holder *wire.NamedActor, release func(), err error,
) {
	q := &wire.NameAsk{Step: wire.NameClaim, User: j.User(), Actor: id, Owner: cmp.Or(j.Owner(), s.Self)}
	if o.Actor != nil {
		q.Namespace, q.Name = o.Actor.Namespace, o.Actor.Name
	} else {
		q.Namespace, q.Name, q.Group = o.Request.Namespace, o.Request.Name, true
	}
	if holder, err = first(s.resolve(ctx, q)); holder != nil || err != nil {
		return holder, nil, err
	}
	return nil, func() {
		s.Loop.Go(func() { _, _ = s.resolve(s.Loop.Context(), releaseOf(q)) }) // it lapses anyway
	}, nil
}

// List returns the named actors of the job's user, and those in the job's anonymous namespace. The newest
// is first.
func (s *Service) List(ctx context.Context, j *jobs.Job) ([]wire.NamedActor, error) {
	return s.resolve(ctx, &wire.NameAsk{
		Step: wire.NameList, User: j.User(), Actor: raygo.NewTaskID(j.ID, 0, 0), Owner: cmp.Or(j.Owner(), s.Self),
	})
}

func first(actors []wire.NamedActor, err error) (*wire.NamedActor, error) {
	if len(actors) == 0 {
		return nil, err
	}
	return &actors[0], err
}

func newestFirst(a, b wire.NamedActor) int {
	return cmp.Or(cmp.Compare(b.Created, a.Created), bytes.Compare(a.Actor[:], b.Actor[:]))
}

// resolve asks until there is an outcome, or its patience ends.
func (s *Service) resolve(ctx context.Context, q *wire.NameAsk) ([]wire.NamedActor, error) {
	try := s.try
	if s.Client {
		try = s.tryThroughPeer
	}
	until := time.Now().Add(patience)
	for pause := firstPause; ; pause = min(2*pause, longPause) {
		actors, doubt := try(ctx, q)
		if doubt == "" {
			s.killDoubles(q, actors)
			return actors, nil
		}
		if time.Now().After(until) || !beat.Sleep(ctx, pause/2+rand.N(pause)) {
			s.unknown.Inc()
			return nil, notKnown(q, doubt)
		}
	}
}

func notKnown(q *wire.NameAsk, why string) error {
	switch {
	case q.Step == wire.NameList:
		return raygo.Fail(raygo.CodeNotKnownYet, "it is not known which actors have names: %s", why)
	case !q.ID.IsZero():
		return raygo.Fail(raygo.CodeNotKnownYet, "it is not known what became of placement group %s: %s", q.ID, why)
	}
	return raygo.Fail(raygo.CodeNotKnownYet, "it is not known whether %s has the name %q in namespace %q: %s",
		kindOf(q), q.Name, q.Namespace, why)
}

// kindOf is what a question is about, in words.
func kindOf(q *wire.NameAsk) string {
	if q.Group {
		return "a placement group"
	}
	return "an actor"
}

// tryThroughPeer is try for a client, which has no links to other clients.
func (s *Service) tryThroughPeer(ctx context.Context, q *wire.NameAsk) (actors []wire.NamedActor, doubt string) {
	s.Loop.Lock()
	peers := s.members.those(func(p *peer) bool { return p.lost.IsZero() })
	s.Loop.Unlock()
	if len(peers) == 0 {
		return nil, "no peer that supports actors is reachable"
	}
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	all := *q
	all.All = true
	var a wire.NameAnswer
	switch err := s.Mesh.Ask(ctx, peers[rand.N(len(peers))], wire.OpName, &all, &a); {
	case remotes.FailedWith(err, raygo.CodeNotKnownYet):
		return nil, "a peer says that " + err.Error()
	case err != nil:
		return nil, err.Error()
	}
	return a.Actors, ""
}

// killDoubles ends the older actors or groups of one name. They were cut off until it was given again.
func (s *Service) killDoubles(q *wire.NameAsk, actors []wire.NamedActor) {
	if q.Step == wire.NameList || s.Client || len(actors) < 2 {
		return
	}
	end := s.Kill
	if q.Group {
		end = s.RemoveGroup
	}
	for _, old := range actors[1:] {
		s.Logger.Warn(kindOf(q)+" is ended: its name was given to another while its peer was cut off",
			"id", old.Actor, "namespace", old.Namespace, "name", old.Name, "other", actors[0].Actor)
		s.Loop.Go(func() {
			if err := end(s.Loop.Context(), q.User, old.Actor); err != nil {
				s.Logger.Warn("end "+kindOf(q)+" that has lost its name", "id", old.Actor, "err", err)
			}
		})
	}
}
