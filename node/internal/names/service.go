package names

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/node/internal/gateway"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/loop"
)

const (
	// takeoverTime is what a request waits beyond the time after which an unreachable peer is declared dead. It is for
	// noticing the silence, and for another peer to take over.
	takeoverTime = 15 * time.Second

	explainAfter = 5 * time.Second // A program that has waited so long is told why.
	handOverWait = 8 * time.Second // A draining peer waits so long for another to take its vote.
	firstPause   = 2 * time.Millisecond
	longPause    = time.Second
)

// Config is what a Service works with.
type Config struct {
	Self string // this peer's ID
	// Client says that this member only asks the registry, and never keeps a part of it.
	Client bool
	// Temporary says that its files go with its process.
	Temporary bool
	Bootstrap Bootstrap
	Path      string // the folder of the registry's files; with "" there are none
	Loop      *loop.Loop
	Jobs      *jobs.Table
	Mesh      *mesh.Mesh // nil for a peer that works alone

	// GuestOf returns a way to attach to any job of the given users.
	GuestOf func(users ...string) gateway.Dial

	Registerer prometheus.Registerer
	Logger     *slog.Logger
	// Disk is told of writes that fail.
	Disk   *disk.Monitor
	Device disk.Device
}

// Service is one peer's client of the registry.
type Service struct {
	Config
	disk *files
	// surveys and calls are semaphores. They bound the surveys, and the requests about values, that
	// are under way.
	surveys, calls chan struct{}
	// unknown counts the requests that timed out, and lost counts the actors and groups that were
	// ended because another got their name.
	unknown, lost prometheus.Counter

	// lastID is the ID of the latest request. It starts at random, so that no earlier run has used
	// it. The loop guards this field and those below.
	lastID uint64
	// answers has a channel for each request that waits for the registry, by the request's ID.
	answers map[uint64]chan *msg.RegistryAnswer
	// claims counts the claims that this peer's processes have made, and that the job's owner has
	// not answered yet. They are reported to the leader's checks, so that such a name is not given
	// away.
	claims map[jobName]int
	// watched has the placement groups of other jobs that a goroutine is polling.
	watched map[msg.WatchGroup]bool
}

// New makes the service of a peer without links.
func New(cfg Config) *Service {
	counter := func(name, help string) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
		cfg.Registerer.MustRegister(c)
		return c
	}
	s := &Service{
		Config:  cfg,
		disk:    &files{path: cfg.Path, device: cfg.Device, monitor: cfg.Disk, loop: cfg.Loop, logger: cfg.Logger},
		surveys: make(chan struct{}, maxSurveys), calls: make(chan struct{}, maxValueCalls),
		unknown: counter("raygo_names_not_known_total",
			"Name registry requests that failed because too few peers replied."),
		lost: counter("raygo_names_lost_total",
			"Actors and placement groups that were stopped because their names had been reassigned."),
		lastID: rand.Uint64() >> 1, answers: map[uint64]chan *msg.RegistryAnswer{}, claims: map[jobName]int{},
		watched: map[msg.WatchGroup]bool{},
	}
	gauge := func(name, help string, of func(msg.RegistryView) int) {
		cfg.Registerer.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help},
			func() float64 { return float64(of(s.view())) }))
	}
	gauge("raygo_directory_voters", "Raft voters of the name registry, as known to this peer.",
		func(v msg.RegistryView) int { return len(v.Voters) })
	gauge("raygo_directory_requests", "Pending name registry requests from this peer.",
		func(v msg.RegistryView) int { return v.Requests })
	gauge("raygo_directory_names", "Names in this peer's replica of the name registry.",
		func(v msg.RegistryView) int { return v.Names })
	gauge("raygo_directory_keys", "Keys in this peer's replica of the name registry.",
		func(v msg.RegistryView) int { return v.Keys })
	gauge("raygo_directory_bytes", "Bytes of keys and values in this peer's replica of the name registry.",
		func(v msg.RegistryView) int { return v.Bytes })
	return s
}

func (s *Service) view() msg.RegistryView {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	return s.Loop.Core().Registry()
}

// Open starts the registry with what earlier runs have stored. Call it before there is a link, and after the
// core has the stored jobs.
func (s *Service) Open() {
	start := &msg.RegistryStart{
		Incarnation: s.Mesh.Incarnation(), Client: s.Client, Temporary: s.Temporary, MeetWait: s.meetWait(),
	}
	if start.MeetWait == 0 && s.Bootstrap.MayBeReinstalled {
		start.MeetWait, start.MeetsOne = dialTime, true
	}
	if !s.Client {
		start.Remembered = slices.DeleteFunc(s.Mesh.Absent(), s.Mesh.IsGone)
	}
	s.disk.read(start)
	s.Loop.Turn(func() {
		s.Loop.Step(start)
		s.Loop.Step(&msg.NameReport{Names: s.held(model.JobID{})})
		if start.MeetWait < 0 && !start.Client {
			s.Loop.Go(func() { s.followBootstrap(s.Loop.Context()) })
		}
	})
}

// Carry does what an effect of the core means for the registry, if anything. The loop is held.
func (s *Service) Carry(effect msg.Effect) {
	switch e := effect.(type) {
	case *msg.RegistryAnswer:
		if answer := s.answers[e.ID]; answer != nil {
			delete(s.answers, e.ID)
			answer <- e
		}
	case *msg.RegistryWrite:
		s.disk.add(e)
	case *msg.RegistryFounded:
		s.founded(e)
	case *msg.RegistryReplaced:
		s.replaced(e)
	case *msg.NameCheck:
		s.Loop.Later(s.check(e))
	case *msg.NameLost:
		s.endHolder(e)
	case *msg.ReportNames:
		s.Loop.Later(&msg.NameReport{Names: s.held(model.JobID{}), Logs: s.logsOf(""), Whole: true})
	case *msg.JobTook:
		s.reportJob(e.Job)
	case *msg.JobFollowed:
		s.reportJob(e.Job)
	case *msg.ActorEnded:
		s.reportEnd(e.Actor.ID, msg.Key{Kind: msg.ActorKey, Namespace: e.Actor.Namespace, Name: e.Actor.Name})
	case *msg.GroupsEnded:
		for i := range e.Groups {
			if r := e.Groups[i].Request; r != nil {
				s.reportEnd(e.Groups[i].ID, msg.Key{Kind: msg.GroupKey, Namespace: r.Namespace, Name: r.Name})
			}
		}
	case *msg.WatchGroup:
		s.watch(e)
	}
}

// HandOver waits until the registry does not count on this peer, which drains.
func (s *Service) HandOver(ctx context.Context) {
	limit := handOverWait
	if s.view().Orphaned { // It goes on only once the unreachable peers are declared dead.
		limit += s.timeout()
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for s.view().Needed && s.Loop.Context().Err() == nil {
		if !beat.Sleep(ctx, 20*time.Millisecond) {
			s.Logger.Warn("the name registry still depends on this peer; new names may have to wait until it is back")
			return
		}
	}
}

// wait is one question of a process while it is being answered. Its deadline is later than the time
// at which an unreachable peer is declared dead, so that one lost peer does not make the question fail.
type wait struct {
	*Service
	ctx context.Context
	// job is warned when the wait gets long. If it is zero, nobody is.
	job model.JobID
	// question completes the sentence "it is not known ..." in the error.
	question string
	// explainAt is when the job is to be warned. It is zero once that is done.
	explainAt time.Time
}

// timeout returns how long a question may take: until an unreachable peer has been declared dead and replaced.
func (s *Service) timeout() time.Duration {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	return msg.DeadAfter(s.Loop.Core().Grace()) + takeoverTime
}

// begin starts the wait for one question. The caller must call the CancelFunc.
func (s *Service) begin(ctx context.Context, job model.JobID, question string) (*wait, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout())
	return &wait{s, ctx, job, question, time.Now().Add(explainAfter)}, cancel
}

// explain tells the job why it waits, once that has taken long.
func (w *wait) explain(why string) {
	if w.job.IsZero() || w.explainAt.IsZero() || time.Now().Before(w.explainAt) {
		return
	}
	w.explainAt = time.Time{}
	w.Loop.Turn(func() { w.Jobs.Warn(w.job, fmt.Sprintf("waiting to learn %s: %s", w.question, why), false) })
}

// fail returns the error for a question that has found no answer, with the reason why.
func (w *wait) fail(why string) error {
	if errors.Is(w.ctx.Err(), context.DeadlineExceeded) {
		w.unknown.Inc()
	}
	return model.Fail(model.CodeNotKnownYet, "it is not known %s: %s", w.question, why)
}

// retry calls try, with growing pauses, until it returns no obstacle. At the deadline it fails with
// the last obstacle.
func (w *wait) retry(try func() (obstacle string)) error {
	for pause := firstPause; ; pause = backoff.Next(pause, firstPause, longPause) {
		obstacle := try()
		if obstacle == "" {
			return nil
		}
		w.explain(obstacle)
		if !beat.Sleep(w.ctx, pause/2+rand.N(pause)) {
			return w.fail(obstacle)
		}
	}
}

// request sends a request to the registry and waits for its answer. If a holder arrives on found
// first, that is returned instead.
func (w *wait) request(r msg.RegistryRequest, found <-chan *msg.NameHolder) (*msg.RegistryAnswer, error) {
	answer := make(chan *msg.RegistryAnswer, 1)
	w.Loop.Turn(func() {
		w.lastID++
		r.ID, w.answers[w.lastID] = w.lastID, answer
		w.Loop.Step(&r)
	})
	defer w.Loop.Turn(func() {
		if w.answers[r.ID] != nil {
			delete(w.answers, r.ID)
			w.Loop.Step(&msg.RegistryCancel{ID: r.ID})
		}
	})
	why := func() string {
		w.Loop.Lock()
		defer w.Loop.Unlock()
		return w.Loop.Core().RegistryWaits(r.ID)
	}
	for slow := time.After(explainAfter); ; {
		select {
		case a := <-answer:
			if a.Failure != nil {
				return nil, a.Failure
			}
			return a, nil
		case holder := <-found:
			return &msg.RegistryAnswer{Holder: holder}, nil
		case <-slow:
			w.explain(why())
		case <-w.ctx.Done():
			return nil, w.fail(why())
		}
	}
}
