package registry

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/sched/internal/presence"
)

// world runs the registries of some machines in virtual time, with links, disks and one job on each.
type world struct {
	t        *testing.T
	clock    msg.Step // only its timers
	rand     *rand.Rand
	machines []*machine
	wires    map[[2]*machine]*wire // by sender and receiver
	numbers  uint64

	foundings map[uint64]msg.Founding // those that have stored something
	fences    map[model.TaskID]uint64 // of the claim behind each actor
	lost      []*msg.NameLost
	emptied   int

	// isIdle says that only neighbours keep their links connected, as in a large cluster. dials counts the others
	// that were woken.
	isIdle bool
	dials  int
}

// wire is one direction of a link.
type wire struct {
	free   time.Time
	isIdle bool
}

type machine struct {
	w         *world
	id        string
	transient bool
	temporary bool
	side      int // Machines of different sides cannot reach each other.
	meetWait  time.Duration
	slow      time.Duration // how long its answers about names take to reach its registry

	charter    *msg.Charter
	records    []replica.Record
	remembered map[string]bool
	setAside   int  // copies of the log
	ended      bool // Its provider has said so.

	*process // nil while it is off
}

// process is one run of a machine's peer.
type process struct {
	step        msg.Step
	table       *presence.Table
	d           *Registry
	incarnation uint64
	diskFree    time.Time
	wakeAt      time.Time
	seeksNewest bool

	job     model.JobID
	actors  map[msg.Key]model.TaskID
	claims  map[msg.Key]int
	logs    []model.JobID // of other machines' jobs
	waiting map[uint64]func(*msg.RegistryAnswer)
}

func newWorld(t *testing.T, seed uint64, size int) *world { return startWorld(t, seed, size, false) }

func startWorld(t *testing.T, seed uint64, size int, isIdle bool) *world {
	w := &world{
		isIdle: isIdle,
		t:      t, clock: msg.Step{Now: time.Unix(1e9, 0)}, rand: rand.New(rand.NewPCG(seed, 0)),
		wires: map[[2]*machine]*wire{}, foundings: map[uint64]msg.Founding{}, fences: map[model.TaskID]uint64{},
	}
	for range size {
		w.add().start()
	}
	w.run(time.Second)
	return w
}

// add makes a machine that is off. All but the first are told of another.
func (w *world) add() *machine {
	m := &machine{w: w, id: fmt.Sprint("p", len(w.machines)), remembered: map[string]bool{}}
	if len(w.machines) > 0 {
		m.meetWait = -1
	}
	w.machines = append(w.machines, m)
	return m
}

func (w *world) number() uint64 {
	w.numbers++
	return w.numbers
}

func (w *world) upTo(d time.Duration) time.Duration {
	return 1 + time.Duration(w.rand.Int64N(int64(d)))
}

func (w *world) run(d time.Duration) {
	end := w.clock.Now.Add(d)
	for next := w.clock.Next(); !next.IsZero() && !next.After(end); next = w.clock.Next() {
		w.clock.Now = next
		w.clock.Fire()
	}
	w.clock.Now = end
}

// inTurn does something a little later, and after all that was queued on free before.
func (w *world) inTurn(free *time.Time, do func()) {
	wait := max(w.upTo(5*time.Millisecond), free.Sub(w.clock.Now)+1)
	*free = w.clock.Now.Add(wait)
	w.clock.After(wait, do)
}

func (w *world) running() []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return m.process == nil })
}

func (w *world) machine(id string) *machine {
	return w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.id == id })]
}

func (m *machine) canReach(o *machine) bool {
	return m != o && m.process != nil && o.process != nil && m.side == o.side
}

// rewire ends the links that cannot last, and makes the missing ones one after the other.
func (w *world) rewire() {
	for _, a := range w.machines {
		for _, b := range w.machines {
			switch linked := w.wires[[2]*machine{a, b}] != nil; {
			case linked && !a.canReach(b):
				delete(w.wires, [2]*machine{a, b})
				a.notice(b)
			case !linked && a.canReach(b):
				w.clock.After(w.upTo(time.Second), func() { w.link(a, b) })
			case linked && w.isIdle && w.areNeighbours(a, b):
				w.clock.After(w.upTo(3*time.Second), func() { w.setResting(a, b, false) })
			}
		}
	}
}

// notice lets a machine find out, in its own time, that a link has ended.
func (m *machine) notice(o *machine) {
	m.later(m.w.upTo(3*time.Second), func() {
		if m.w.wires[[2]*machine{m, o}] == nil {
			m.do(&msg.PeerDown{Peer: o.id})
			m.later(m.w.upTo(3*time.Second), func() { m.do(&msg.PeerDead{Peer: o.id}) })
		}
	})
}

func (w *world) link(a, b *machine) {
	if !a.canReach(b) || w.wires[[2]*machine{a, b}] != nil {
		return
	}
	isIdle := w.isIdle && !w.areNeighbours(a, b)
	for _, ends := range [][2]*machine{{a, b}, {b, a}} {
		m, o := ends[0], ends[1]
		m.do(&msg.PeerDown{Peer: o.id})
		m.remembered[o.id], m.meetWait = true, 3*time.Second
	}
	w.wires[[2]*machine{a, b}], w.wires[[2]*machine{b, a}] = &wire{isIdle: isIdle}, &wire{isIdle: isIdle}
	a.describe(b)
	b.describe(a)
}

// describe tells a machine of its link to another.
func (m *machine) describe(o *machine) {
	m.do(&msg.PeerUp{
		Peer: o.id, Incarnation: o.incarnation, Totals: map[string]model.Quantity{}, Transient: o.transient,
		Draining: o.d.drains(o.id), IdleLink: m.w.wires[[2]*machine{m, o}].isIdle,
	})
}

// areNeighbours reports whether two machines are next to each other among those that they can reach.
func (w *world) areNeighbours(a, b *machine) bool {
	i, k := slices.Index(w.machines, a), slices.Index(w.machines, b)
	return !slices.ContainsFunc(w.machines[min(i, k)+1:max(i, k)], a.canReach)
}

// setResting takes the connection from a link, or gives it one.
func (w *world) setResting(a, b *machine, isIdle bool) {
	there, back := w.wires[[2]*machine{a, b}], w.wires[[2]*machine{b, a}]
	if there == nil || there.isIdle == isIdle {
		return
	}
	there.isIdle, back.isIdle = isIdle, isIdle
	if !isIdle {
		w.dials++
	}
	a.describe(b)
	b.describe(a)
}

// restIdle lets the links go idle that have nothing under way, and that neither side needs.
func (w *world) restIdle() {
	isIdle := func(m, o *machine) bool {
		line := m.w.wires[[2]*machine{m, o}]
		return line != nil && line.free.Before(w.clock.Now) && !m.d.Needs(o.id)
	}
	for _, a := range w.running() {
		for _, b := range w.running() {
			if w.isIdle && isIdle(a, b) && isIdle(b, a) && !w.areNeighbours(a, b) {
				w.setResting(a, b, true)
			}
		}
	}
}

// cut puts some machines on one side of a partition. With none, it heals.
func (w *world) cut(side ...*machine) {
	for _, m := range w.machines {
		m.side = 0
	}
	for _, m := range side {
		m.side = 1
	}
	w.rewire()
}

func (m *machine) start() {
	p := &process{
		step: msg.Step{Grace: msg.DefaultGrace, Drains: msg.Drains{}}, actors: map[msg.Key]model.TaskID{},
		claims: map[msg.Key]int{}, waiting: map[uint64]func(*msg.RegistryAnswer){},
	}
	number := m.w.number()
	p.incarnation = uint64(m.w.clock.Now.UnixNano()) + number
	copy(p.job[:], fmt.Sprint(number))
	p.table = presence.New(&p.step, func(peer string) { p.d.PresenceChanged(peer) })
	hasNames := func() bool { return len(p.actors)+len(p.logs) > 0 }
	p.d = New(msg.Config{Self: m.id, Seed: m.w.rand.Uint64(), Transient: m.transient}, &p.step, p.table, hasNames)
	m.process = p
	m.do(&msg.RegistryStart{
		Incarnation: p.incarnation, Remembered: slices.Sorted(maps.Keys(m.remembered)), MeetWait: m.meetWait,
		Charter: m.charter, Records: m.records, Temporary: m.temporary,
	})
	for _, o := range m.w.machines {
		if o.ended && o.process == nil {
			m.do(&msg.PeerDead{Peer: o.id, Notice: msg.ProofProvider})
		}
	}
	m.w.rewire()
}

// powerOff ends a machine's process in silence.
func (m *machine) powerOff() {
	m.process = nil
	m.w.rewire()
}

// end ends the processes of some machines at once, and gives the others proof of that.
func (w *world) end(proof msg.PeerDead, machines ...*machine) {
	for _, m := range machines {
		m.powerOff()
		m.ended = proof.Notice == msg.ProofProvider
	}
	for _, o := range w.running() {
		for _, m := range machines {
			proof.Peer = m.id
			delete(o.remembered, m.id)
			o.do(&msg.PeerDown{Peer: m.id})
			o.do(&proof)
		}
	}
}

// drain lets a machine leave in good order.
func (m *machine) drain() {
	m.do(&msg.Drain{})
	for _, o := range m.w.running() {
		m.send(o, &msg.Leaving{})
	}
	timeout := m.w.clock.Now.Add(5 * time.Second)
	if m.d.View().Orphaned {
		timeout = timeout.Add(msg.DeadAfter(msg.DefaultGrace))
	}
	for m.d.View().Needed && m.w.clock.Now.Before(timeout) {
		m.w.run(100 * time.Millisecond)
	}
	m.w.end(msg.PeerDead{Exited: true}, m)
}

// later does something unless the process has ended by then.
func (m *machine) later(wait time.Duration, do func()) {
	p := m.process
	m.w.clock.AfterIf(wait, func() bool { return p != nil && m.process == p }, do)
}

func (m *machine) send(to *machine, message msg.Message) {
	ends := [2]*machine{m, to}
	if line := m.w.wires[ends]; line != nil {
		m.w.inTurn(&line.free, func() {
			if m.w.wires[ends] == line {
				m.w.setResting(m, to, false)
				to.do(&msg.Received{From: m.id, Msg: message})
			}
		})
	}
}

// noteDrains keeps Step.Drains as the core does.
func (m *machine) noteDrains(ev msg.Event) {
	switch e := ev.(type) {
	case *msg.Drain:
		m.step.Drains[m.id] = msg.Cordoned
	case *msg.PeerUp:
		delete(m.step.Drains, e.Peer)
		if e.Draining {
			m.step.Drains[e.Peer] = msg.Cordoned
		}
	case *msg.Received:
		if _, leaves := e.Msg.(*msg.Leaving); leaves && m.d.links[e.From] != nil {
			m.step.Drains[e.From] = msg.Cordoned
		}
	}
}

// do steps a machine's registry as the core does, and carries the effects out.
func (m *machine) do(first msg.Event) {
	for events := []msg.Event{first}; len(events) > 0; events = events[1:] {
		m.step.Now, m.step.Out = m.w.clock.Now, nil
		m.step.Fire()
		m.noteDrains(events[0])
		switch e := events[0].(type) {
		case *msg.PeerUp:
			m.table.Up(e.Peer, e.Incarnation)
		case *msg.PeerDown:
			m.table.Down(e.Peer, "")
		case *msg.PeerDead:
			m.table.Dead(e)
		}
		m.d.Step(events[0])
		for _, effect := range m.step.Out {
			events = append(events, m.carry(effect)...)
		}
	}
	if next := m.step.Next(); !next.IsZero() && !next.Equal(m.wakeAt) {
		m.wakeAt = next
		m.later(next.Sub(m.step.Now), func() { m.do(&msg.Tick{}) })
	}
	if l := m.d.leader; l != nil && l.state.fence > 0 {
		m.w.foundings[l.founding] = l.state.founding
	}
	if !m.seeksNewest && m.d.isOrphaned() {
		m.seeksNewest = true
		m.later(time.Second, m.recoverIfNewest)
	}
}

// recoverIfNewest stands in for the part of a peer that asks the others for their copies of a log.
func (m *machine) recoverIfNewest() {
	m.seeksNewest = false
	own := m.d.View()
	isAhead := func(o *machine) bool {
		v := o.d.View()
		order := cmp.Or(cmp.Compare(v.LastTerm, own.LastTerm), cmp.Compare(v.LastIndex, own.LastIndex),
			cmp.Compare(o.id, m.id))
		return m.canReach(o) && (v.Leads || order > 0)
	}
	// A peer is asked while its link seems to be up, and without its answer there is no verdict.
	isUnanswered := func(peer string) bool { return !m.canReach(m.w.machine(peer)) }
	isUnreachable := slices.ContainsFunc(m.d.linkedPeers(), isUnanswered) ||
		slices.ContainsFunc(m.table.All(), msg.Presence.WaitedFor)
	if isUnreachable || slices.ContainsFunc(m.w.running(), isAhead) {
		m.do(&msg.Tick{})
		return
	}
	m.do(&msg.Recover{Job: msg.RegistryJob})
}

func (m *machine) carry(effect msg.Effect) (events []msg.Event) {
	switch e := effect.(type) {
	case *msg.Send:
		m.send(m.w.machine(e.To), e.Msg)
	case *msg.RegistryWrite:
		p := m.process
		m.w.inTurn(&m.diskFree, func() {
			if m.process == p {
				m.store(e)
			}
		})
	case *msg.RegistryAnswer:
		then := m.waiting[e.ID]
		delete(m.waiting, e.ID)
		m.later(1, func() { then(e) })
	case *msg.NameCheck:
		a := &msg.NameChecked{Check: *e, HasLog: slices.Contains(m.logs, e.Job)}
		if e.Job == m.job {
			a.Owns, a.Claims, a.Peers = true, m.claims[e.Key] > 0, []string{m.id}
		}
		if id, lives := m.actors[e.Key]; lives && a.Owns {
			a.Holder = &msg.NameHolder{ID: id}
		}
		return m.answer(a)
	case *msg.ReportNames:
		r := &msg.NameReport{Logs: m.logs, Whole: true}
		for _, k := range sortedKeys(m.actors) {
			r.Names = append(r.Names, msg.ReportedName{Key: k, Holder: m.actors[k]})
		}
		return m.answer(r)
	case *msg.NameLost:
		if m.actors[e.Name.Key] == e.Name.Holder {
			delete(m.actors, e.Name.Key)
			m.w.lost = append(m.w.lost, e)
		}
	case *msg.RegistryFounded:
		if e.Emptied {
			m.w.emptied++
		}
	}
	return events
}

// answer returns the events that follow at once, and has that of a slow machine follow later.
func (m *machine) answer(e msg.Event) []msg.Event {
	if m.slow == 0 {
		return []msg.Event{e}
	}
	m.later(m.slow, func() { m.do(e) })
	return nil
}

func (m *machine) store(e *msg.RegistryWrite) {
	switch {
	case e.Charter != nil:
		m.charter = e.Charter
	case e.Record == nil:
		if e.Retired != 0 {
			m.setAside++
		}
		m.records = nil
	case e.Record.Snapshot != nil:
		m.records = []replica.Record{*e.Record}
	default:
		m.records = append(m.records, *e.Record)
	}
	m.do(&msg.RegistryWritten{Number: e.Number})
}
