package registry

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/presence"
)

// Registry is one peer's part in the registry. It does nothing before a msg.RegistryStart.
type Registry struct {
	step      *msg.Step
	presence  *presence.Table
	self      string
	seed      uint64
	transient bool

	// hasNames reports whether a job that this peer owns, or has a copy of, uses a name or may.
	hasNames func() bool

	// running is true from RegistryStart until the peer stops.
	running bool

	// isClient says that this peer only makes requests. It never votes or stores the charter.
	isClient bool

	// unreadable says why a peer acts as a client, or is "": it cannot use its files.
	unreadable string

	// isTemporary says that this peer's files go with its process.
	isTemporary bool

	incarnation uint64

	// rand is the registry's own source, so that its use changes no decision about tasks.
	rand *rand.Rand

	// dirty says that something may be due, so Step has to run the registry's parts again.
	dirty bool

	// numbers is the last number that was given to a write, a round of checks or a leadership.
	numbers uint64

	// links has the peers and clients in reach.
	links map[string]*link

	// rejoinedAt is when a link to a peer last began while no leader was in reach, as it does when an outage ends.
	rejoinedAt time.Time

	// strangers has the last status of each peer that belongs to another registry.
	strangers map[string]*msg.RegistryStatus

	// serving has the peers in reach that lead in the term of the charter, by their last status. The value is the
	// number of the leadership.
	serving map[string]uint64

	// edition rises with each change of this peer's status.
	edition uint64

	// inbox queues this peer's messages to itself.
	inbox []*msg.Registry

	// charter is the newest description of the registry and its voters that this peer knows.
	charter msg.Charter

	client
	founder

	// voter is nil unless this peer has a copy of the log. leader is nil unless it serves requests
	// too.
	voter  *voter
	leader *leader
}

// New makes a peer's part in the registry.
func New(cfg msg.Config, step *msg.Step, table *presence.Table, hasNames func() bool) *Registry {
	return &Registry{
		step: step, presence: table, self: cfg.Self, seed: cfg.Seed, transient: cfg.Transient, hasNames: hasNames,
		links: map[string]*link{}, serving: map[string]uint64{}, strangers: map[string]*msg.RegistryStatus{},
		client: client{requests: map[uint64]*request{}, unreported: map[msg.Key]msg.ReportedName{}},
	}
}

// Step sees every event of the core, after the presence table has, and does all that is due.
func (d *Registry) Step(ev msg.Event) {
	if start, ok := ev.(*msg.RegistryStart); ok {
		d.start(start)
	}
	if !d.running {
		return
	}
	if concerns := d.handle(ev); !concerns && !d.dirty {
		return
	}
	for again := true; again && d.running; again = d.dirty {
		d.dirty = false
		inbox := d.inbox
		d.inbox = nil
		for _, m := range inbox {
			d.receive(d.self, m)
		}
		if d.voter != nil {
			d.voter.run()
		}
		d.noteUse()
		d.reviewStrangers()
		d.lead()
		d.follow()
		d.seek()
		d.watchVoters()
		d.found()
	}
}

// start begins the registry's work, from what earlier runs of this peer have stored.
func (d *Registry) start(e *msg.RegistryStart) {
	d.running = true
	d.dirty = true
	d.edition = 1
	d.isClient = e.Client || e.Unreadable != ""
	d.unreadable = e.Unreadable
	d.isTemporary = e.Temporary
	d.incarnation = e.Incarnation
	d.rand = rand.New(rand.NewPCG(e.Incarnation, d.seed))
	d.numbers = uint64(d.rand.Uint32())
	for _, peer := range e.Remembered { // Any of them may have the newest copy of a log.
		d.presence.Watch(peer)
	}
	d.prepareFounding(e)
	if e.Charter != nil {
		d.charter = *e.Charter
	}
	if len(e.Records) > 0 {
		d.restore(e.Records)
	}
}

// handle reports whether an event concerns the registry.
func (d *Registry) handle(ev msg.Event) bool {
	switch e := ev.(type) {
	case *msg.Received:
		return d.received(e)
	case *msg.PeerUp:
		d.peerUp(e)
	case *msg.Drain: // Step.Drains has changed.
	case *msg.Stopping:
		d.running = false
	case *msg.RegistryRequest:
		d.ask(*e)
	case *msg.RegistryCancel:
		delete(d.requests, e.ID)
		d.send(d.following.peer, &msg.Registry{Cancel: e.ID})
	case *msg.NameChecked:
		d.send(d.following.peer, &msg.Registry{Checked: e})
	case *msg.NameReport:
		d.report(e)
	case *msg.RegistryWritten:
		d.written(e)
	case *msg.RegistryRecover:
		d.giveUpMissing()
	case *msg.RegistryBootstrap:
		if d.bootstrap.Standing != msg.First {
			d.bootstrap = *e
		}
	case *msg.RegistryChoice:
		d.choose(e.Keep)
	case *msg.Recover:
		if e.Job == msg.RegistryJob && !e.Outdated {
			d.goOn()
		}
	default:
		return false
	}
	return true
}

// received takes a message from another peer, and reports whether it concerns the registry.
func (d *Registry) received(e *msg.Received) bool {
	switch m := e.Msg.(type) {
	case *msg.Registry:
		if d.links[e.From] != nil {
			d.receive(e.From, m)
		}
	case *msg.Leaving:
		if d.links[e.From] != nil {
			d.peerChanged(e.From)
		}
	default:
		return false
	}
	return true
}

// receive acts on the one field of m that is set. A client takes only answers and news: it never
// votes or leads.
func (d *Registry) receive(from string, m *msg.Registry) {
	switch {
	case m.Status != nil:
		d.hearStatus(from, m.Status)
	case m.Answer != nil:
		d.answered(m.Answer)
	case m.Check != nil:
		d.step.Emit(m.Check)
	case m.Lost != nil:
		if from == d.leaderInReach().peer {
			d.step.Emit(m.Lost)
		}
	case d.isClient, m.Wakes:
	case m.Log != nil:
		d.hearLog(from, m.Log)
	case d.leader != nil:
		d.leader.receive(from, m)
	}
}

func (d *Registry) nextNumber() uint64 {
	d.numbers++
	return d.numbers
}

// wakeAfter has Step run the registry's parts after a wait.
func (d *Registry) wakeAfter(wait time.Duration) { d.step.After(wait, func() { d.dirty = true }) }

func (d *Registry) isFounded() bool { return d.charter.Founding.ID != 0 }

// isNamedVoter reports whether the charter names this peer. Its copy may be ahead of that, or lost.
func (d *Registry) isNamedVoter() bool { return slices.Contains(d.charter.Voters, d.self) }

// learn takes what is newer in a charter of this peer's registry.
func (d *Registry) learn(c msg.Charter) {
	own := d.charter
	hasNewVoters := cmp.Or(cmp.Compare(c.Term, own.Term), cmp.Compare(c.Change, own.Change)) > 0
	hasNewFounding := c.Founding.Generation > own.Founding.Generation
	if !hasNewVoters && !hasNewFounding {
		return
	}
	if c.Term > own.Term {
		d.forgetLeader()
	}
	if !hasNewFounding {
		c.Founding = own.Founding
	}
	if !hasNewVoters {
		own.Founding = c.Founding
		c = own
	}
	d.setCharter(c)
}

// adopt takes the charter of another registry than this peer has had, and what that one's peers have said so far.
func (d *Registry) adopt(c msg.Charter) {
	d.forgetLeader()
	d.setCharter(c)
	for _, peer := range slices.Sorted(maps.Keys(d.strangers)) {
		if s := d.strangers[peer]; s.Charter.Founding.ID == c.Founding.ID {
			d.hearFellow(peer, s)
		}
	}
}

// forgetLeader notes that whoever has served until now has been replaced, even if it has not said so.
func (d *Registry) forgetLeader() {
	d.leader = nil
	clear(d.serving)
}

// setCharter stores a charter, and passes it on.
func (d *Registry) setCharter(c msg.Charter) {
	d.charter = c
	d.dirty = true
	if !d.isClient {
		d.write(&msg.RegistryWrite{Charter: &c})
	}
	d.announce()
}

// write asks for a change on disk, and returns the number that its confirmation will have.
func (d *Registry) write(w *msg.RegistryWrite) uint64 {
	w.Number = d.nextNumber()
	d.step.Emit(w)
	return w.Number
}

// written handles the confirmation of a write. A new registry gets its charter only when its log is on disk, because
// other peers then drop their copies of the last one.
func (d *Registry) written(e *msg.RegistryWritten) {
	v := d.voter
	if v != nil && e.Fails { // It holds up all later writes too.
		v.log.WriteFails()
	}
	if v == nil || e.Fails || e.Number != v.write {
		return
	}
	v.log.Written()
	if d.isBeginning() {
		d.adopt(msg.Charter{Founding: v.state.founding, Voters: []string{d.self}})
	}
}

// View describes this peer's part.
func (d *Registry) View() msg.RegistryView {
	view := msg.RegistryView{
		Leader: d.following.peer, Voters: d.charter.Voters, Requests: len(d.requests),
		Warning: d.warning(), Orphaned: d.isOrphaned(),
	}
	view.LastTerm, view.LastIndex = d.position()
	for _, s := range d.choices() {
		view.Choices = append(view.Choices, s.Charter.Founding.ID)
	}
	if v := d.voter; v != nil {
		view.Leads = v.log.CanCommit()
		// An orphaned copy may be the last one. It is handed over as soon as it has gone on.
		canHandOver := len(v.log.WaitsFor()) == 0 || view.Orphaned
		view.Needed = len(v.Candidates()) > 0 && canHandOver
		view.Names = v.state.total.names
		view.Keys = v.state.total.keys
		view.Bytes = v.state.total.bytes
	}
	return view
}
