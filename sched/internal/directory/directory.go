package directory

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/sched/internal/presence"
	"github.com/raygo/raygo/sched/msg"
)

// Directory is one peer's part in the directory. It does nothing before a msg.DirectoryStart.
type Directory struct {
	step      *msg.Step
	presence  *presence.Table
	self      string
	seed      uint64
	transient bool

	// hasNames reports whether a job that this peer owns, or has a copy of, uses a name or may.
	hasNames func() bool

	// running is true from DirectoryStart until the peer stops.
	running bool

	// isClient says that this peer only makes requests. It never votes or stores the charter.
	isClient bool

	draining bool

	// rand is the directory's own source, so that its use changes no decision about tasks.
	rand *rand.Rand

	// dirty says that something may be due, so Step has to run the directory's parts again.
	dirty bool

	// numbers is the last number that was given to a write, a poll, a round of checks or a
	// leadership.
	numbers uint64

	// links has the peers and clients in reach whose release has a directory.
	links map[string]*link

	// resting counts the links that rest.
	resting int

	// serving has the peers in reach that lead in the term of the charter, by their last status. The value is the
	// number of the leadership.
	serving map[string]uint64

	// edition rises with each change of this peer's status. It is 0 while there is nothing to tell.
	edition uint64

	// inbox queues this peer's messages to itself.
	inbox []*msg.Directory

	// charter is the newest description of the directory and its voters that this peer knows.
	// charterWrite is the number of the write that stores it, and is 0 once that is done. The peer
	// follows no leader before then.
	charter      msg.Charter
	charterWrite uint64

	client
	founder

	// voter is nil unless this peer has a copy of the log. leader is nil unless it serves requests
	// too.
	voter  *voter
	leader *leader
}

// New makes a peer's part in the directory.
func New(cfg msg.Config, step *msg.Step, table *presence.Table, hasNames func() bool) *Directory {
	return &Directory{
		step: step, presence: table, self: cfg.Self, seed: cfg.Seed, transient: cfg.Transient, hasNames: hasNames,
		links: map[string]*link{}, serving: map[string]uint64{},
		client:  client{requests: map[uint64]*request{}, unreported: map[msg.Key]msg.ReportedName{}},
		founder: founder{known: map[string]knownPeer{}},
	}
}

// Step sees every event of the core, after the presence table has, and does all that is due.
func (d *Directory) Step(ev msg.Event) {
	if start, ok := ev.(*msg.DirectoryStart); ok {
		d.start(start)
	}
	if !d.running || !d.handle(ev) && !d.dirty {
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
		d.lead()
		d.follow()
		d.seek()
		d.found()
	}
}

// start begins the directory's work, from what earlier runs of this peer have stored.
func (d *Directory) start(e *msg.DirectoryStart) {
	d.running, d.dirty, d.isClient, d.rand = true, true, e.Client, rand.New(rand.NewPCG(e.Incarnation, d.seed))
	d.numbers = uint64(d.rand.Uint32())
	d.remember(e)
	if e.Charter != nil {
		d.charter, d.edition = *e.Charter, 1
	}
	if len(e.Records) > 0 {
		d.restore(e.Records)
	}
}

// handle reports whether an event concerns the directory.
func (d *Directory) handle(ev msg.Event) bool {
	switch e := ev.(type) {
	case *msg.Received:
		return d.received(e)
	case *msg.PeerUp:
		d.peerUp(e)
	case *msg.Drain:
		d.draining = true
	case *msg.Stopping:
		d.running = false
	case *msg.DirectoryRequest:
		d.ask(*e)
	case *msg.DirectoryCancel:
		delete(d.requests, e.ID)
		d.send(d.following.peer, &msg.Directory{Cancel: e.ID})
	case *msg.NameChecked:
		d.send(d.following.peer, &msg.Directory{Checked: e})
	case *msg.NameReport:
		d.report(e)
	case *msg.DirectoryWritten:
		d.written(e.Number)
	case *msg.DirectoryRecover:
		d.recover()
	default:
		return false
	}
	return true
}

// received takes a message from another peer, and reports whether it concerns the directory.
func (d *Directory) received(e *msg.Received) bool {
	switch m := e.Msg.(type) {
	case *msg.Directory:
		if d.links[e.From] != nil {
			d.receive(e.From, m)
		}
	case *msg.Leaving:
		if l := d.links[e.From]; l != nil {
			l.draining = true
			d.peerChanged(e.From)
		}
	default:
		return false
	}
	return true
}

// receive acts on the one field of m that is set. A client takes only answers and news: it never
// votes, polls or leads.
func (d *Directory) receive(from string, m *msg.Directory) {
	switch {
	case m.Status != nil:
		d.hearStatus(from, m.Status)
	case m.Answer != nil:
		d.answered(m.Answer)
	case m.Check != nil:
		d.step.Emit(m.Check)
	case m.Lost != nil:
		d.step.Emit(m.Lost)
	case m.Waiting != "":
		d.obstacle = m.Waiting
	case d.isClient, m.Wakes:
	case m.Log != nil:
		d.hearLog(from, m.Log)
	case m.Poll != 0:
		d.answerPoll(from, m.Poll)
	case m.Polled != nil:
		d.polled(from, m.Polled)
	case m.Wanted:
		d.wanted = true
		why := d.obstacle
		if d.leaderInReach().peer != "" {
			why = d.objection() // It matters only to a sender that does not reach that leader.
		}
		d.send(from, &msg.Directory{Waiting: why})
	case d.leader != nil:
		d.leader.receive(from, m)
	}
}

func (d *Directory) nextNumber() uint64 {
	d.numbers++
	return d.numbers
}

// wakeAfter has Step run the directory's parts after a wait.
func (d *Directory) wakeAfter(wait time.Duration) { d.step.After(wait, func() { d.dirty = true }) }

func (d *Directory) isFounded() bool { return d.charter.Founding.ID != 0 }

// compareFoundings orders two foundings. The greater one stays when they meet.
func compareFoundings(a, b msg.Founding) int {
	return cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.Peers, b.Peers), cmp.Compare(a.ID, b.ID))
}

// learn keeps a charter if it is newer than this peer's, and passes it on.
func (d *Directory) learn(c msg.Charter) {
	order := compareFoundings(c.Founding, d.charter.Founding)
	if cmp.Or(order, cmp.Compare(c.Term, d.charter.Term), cmp.Compare(c.Change, d.charter.Change)) <= 0 {
		return
	}
	isLaterTerm := order > 0 || c.Term > d.charter.Term
	d.charter, d.dirty = c, true
	if !d.isClient {
		d.charterWrite = d.write(&msg.DirectoryWrite{Charter: &c})
	}
	if isLaterTerm { // Whoever has served until now has been replaced, even if it has not said so.
		d.leader = nil
		clear(d.serving)
	}
	if order > 0 && d.voter != nil && d.voter.founding != c.Founding.ID {
		d.giveWay()
	}
	d.announce()
}

// write asks for a change on disk, and returns the number that its confirmation will have.
func (d *Directory) write(w *msg.DirectoryWrite) uint64 {
	w.Number = d.nextNumber()
	d.step.Emit(w)
	return w.Number
}

// written handles the confirmation of a write of the charter or of the log.
func (d *Directory) written(number uint64) {
	switch v := d.voter; {
	case number == d.charterWrite:
		d.charterWrite = 0
	case v != nil && number == v.write:
		v.log.Written()
		d.proclaim()
	}
}

// View describes this peer's part.
func (d *Directory) View() msg.DirectoryView {
	view := msg.DirectoryView{Leader: d.following.peer, Voters: d.charter.Voters, Requests: len(d.requests)}
	if v := d.voter; v != nil {
		view.Needed = len(v.Candidates()) > 0
		view.Names, view.Keys, view.Bytes = v.state.total.names, v.state.total.keys, v.state.total.bytes
	}
	return view
}
