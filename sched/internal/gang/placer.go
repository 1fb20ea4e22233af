package gang

import (
	"cmp"
	"container/list"
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/sched/msg"
)

const (
	// minShortRun is the least time for which a running task counts as short, and so is waited for.
	minShortRun = time.Second
	// answerWait is how long a round waits before it ends with the answers that it has.
	answerWait = 250 * time.Millisecond
	// reserveWait is how long a peer may take to answer Reserve, beyond its wait for short tasks.
	reserveWait = 5 * time.Second

	// pauseFirst is the first pause between rounds. It doubles up to pauseMost.
	pauseFirst = 10 * time.Millisecond
	pauseMost  = 500 * time.Millisecond
	// pausePerPeer is the least pause for each peer that was asked.
	pausePerPeer = 2 * time.Millisecond

	// A first round asks askLeast peers, or askPerBundle for each bundle if that is more. Each
	// further round asks twice as many.
	askLeast     = 32
	askPerBundle = 4
)

// Host is the job's owner, as a Placer needs it. In Send the peer may be this one, and then the answer
// may come before Send returns.
type Host interface {
	// Machines are the peers that take bundles of the job, with all their resources.
	Machines() []Machine
	// Send gives a peer a Survey, a Reserve or an Unreserve.
	Send(peer string, m msg.Message)
	// Placed says that all bundles of a try are reserved. The Placer has forgotten the group.
	Placed(h msg.Holding, spots []Spot)
	// Infeasible says, once for each set of options, that no peers could hold a group even if they were idle.
	Infeasible(group raygo.TaskID, why string)
}

// Placer has the groups of one job that lack bundles. It is not safe for concurrent use.
type Placer struct {
	step *msg.Step
	host Host
	job  raygo.JobID
	self string

	// waiting and byID have a *want for each group that lacks bundles. waiting is in order of
	// arrival, and arrivals counts the wants so far.
	waiting  list.List
	byID     map[raygo.TaskID]*want
	arrivals uint64

	// shapes has the same groups by the bundles that they lack. No shape in it is empty.
	shapes map[string]*shape

	// feasible has a *shape for each that idle machines could hold. Those that repair a group come
	// first, and then the oldest.
	feasible list.List

	// fresh are the shapes that have got a group since the last round, and may find room for it.
	fresh []*shape

	// turn is the element of feasible at which the next round after a pause goes on: see
	// shapesInTurn.
	turn *list.Element

	// warned has the keys of the shapes that were reported as infeasible.
	warned map[string]bool

	// machines are the peers with all their resources. It is up to date, and so is each shape's
	// verdict, only while judged is true.
	machines []Machine
	judged   bool

	// last is what was free in the last round.
	last []Machine

	// round is the survey that is being answered, or nil. There is at most one.
	round *round

	// number is the last one that was given to a round or a try. Its high bits are the owner's
	// term.
	number uint64

	// failures counts the pauses since there was news. Each makes the next round wait longer and
	// ask more peers.
	failures int

	// nextAt is the time for which the next round's timer is set, or zero.
	nextAt time.Time

	// busy is true during run, which this peer's own answers would otherwise enter again. due says
	// that a round must begin as soon as none is open.
	busy bool
	due  bool

	// paused says that the next round follows a pause, and so plans more shapes.
	paused bool
}

// want is a group that lacks bundles.
type want struct {
	*shape
	id raygo.TaskID

	// since is when the group began to wait, and arrival is its number in Placer.arrivals.
	since   time.Time
	arrival uint64

	// inShape and inWaiting are its elements of shape.wants and Placer.waiting.
	inShape, inWaiting *list.Element

	// refusal says why its last try failed.
	refusal string

	// try is the plan that is being reserved for it, or nil.
	try *try
}

// round is a survey that is being answered.
type round struct {
	number uint64

	// shortRun is how long a task may have run and still count as short in this round.
	shortRun time.Duration

	shapes []*shape

	// asked counts the peers that were asked, and silent has those that have not answered. The
	// round ends when it is empty.
	asked  int
	silent map[string]Machine

	// free and soon have each peer that has answered, at the same index. free has its room now, and
	// soon its room once short tasks have ended.
	free, soon []Machine
}

// try is a plan whose bundles are being reserved.
type try struct {
	holding msg.Holding
	began   time.Time
	spots   []Spot

	// peers were sent Reserve, and get Unreserve if the try fails. silent has the peers of the plan
	// that have not agreed yet. The group is placed when it is empty.
	peers  []string
	silent map[string]bool
}

// termShift puts the owner's term into the high bits of an award, so that the next owner uses none again.
const termShift = 40

// New makes a placer for the owner of a job in some term.
func New(step *msg.Step, host Host, job raygo.JobID, self string, term uint64) *Placer {
	return &Placer{
		step: step, host: host, job: job, self: self, number: term << termShift,
		byID: map[raygo.TaskID]*want{}, shapes: map[string]*shape{}, warned: map[string]bool{},
	}
}

// Want has a group's bundles placed that have no peer in at. It replaces what was wanted for it before.
func (p *Placer) Want(id raygo.TaskID, options *raygo.GroupOptions, at []string, repair bool) {
	p.arrivals++
	w := &want{id: id, since: p.step.Now, arrival: p.arrivals}
	if old := p.byID[id]; old != nil {
		w.since = old.since
		p.drop(old)
	}
	w.shape = p.shapeOf(id, options, at, repair)
	p.byID[id], w.inShape, w.inWaiting = w, w.wants.PushBack(w), p.waiting.PushBack(w)
	if p.judged && w.wants.Len() == 1 {
		p.judge(w)
	}
	if !w.blocked { // else it waits behind its like, for whom a round is due
		p.fresh = append(p.fresh, w.shape)
		p.roundNow()
	}
}

// Forget stops the work for a group that was removed. If it held anything, others may fit where it was.
func (p *Placer) Forget(id raygo.TaskID) {
	w := p.byID[id]
	held := w == nil || w.try != nil || w.repair
	if w != nil {
		p.drop(w)
	}
	if held {
		p.roundNow()
	}
}

// Close forgets all groups and tells no peer, because the job has ended here.
func (p *Placer) Close() {
	for _, w := range slices.Collect(values[*want](&p.waiting)) {
		w.try = nil
		p.drop(w)
	}
	p.round = nil
}

// drop forgets a group, and gives back what its try has reserved.
func (p *Placer) drop(w *want) {
	delete(p.byID, w.id)
	p.waiting.Remove(w.inWaiting)
	w.wants.Remove(w.inShape)
	if w.wants.Len() == 0 {
		delete(p.shapes, w.key)
		p.leaveLine(w.shape)
	}
	p.abort(w, "")
}

// MachinesChanged says that a peer has come, gone or changed.
func (p *Placer) MachinesChanged() {
	p.judged = false
	if p.waiting.Len() > 0 {
		p.failures = 0
		p.nextRoundIn(0) // once all parts of the core know of it
	}
}

// Joined says that a peer has come. Groups that have waited long for tasks to end may fit there at once.
func (p *Placer) Joined() {
	for w := range values[*want](&p.waiting) {
		if w.try != nil && p.step.Now.Sub(w.try.began) > minShortRun {
			p.abort(w, "")
		}
	}
	p.MachinesChanged()
}

// Lost says that what was on its way to or from a peer is gone, and perhaps what it had reserved.
func (p *Placer) Lost(peer string) {
	for w := range values[*want](&p.waiting) {
		if w.try != nil && slices.Contains(w.try.peers, peer) {
			p.abort(w, "peer "+peer+" was lost")
		}
	}
	p.MachinesChanged()
}

// Tries reports whether bundles belong to a try that is still open.
func (p *Placer) Tries(h msg.Holding) bool {
	w := p.byID[h.Group]
	return w != nil && w.try != nil && w.try.holding == h
}

// roundNow handles a change that may let a group fit. It begins a round at once, or as soon as the present
// one is over.
func (p *Placer) roundNow() {
	p.failures, p.due = 0, true
	p.run()
}

// run ends the current round if all peers have answered, and begins the next if one is due. A call
// from within itself does nothing: the outer one goes on.
func (p *Placer) run() {
	if p.busy {
		return
	}
	p.busy = true
	for {
		if r := p.round; r != nil && len(r.silent) == 0 {
			p.endRound(r)
		}
		if p.round != nil || !p.due {
			break
		}
		p.due = false
		p.beginRound()
	}
	p.busy = false
}

// nextRoundIn sets the timer for the next round, unless an earlier one is set.
func (p *Placer) nextRoundIn(d time.Duration) {
	at := p.step.Now.Add(d)
	if !p.nextAt.IsZero() && !at.Before(p.nextAt) {
		return
	}
	p.nextAt = at
	p.step.AfterIf(d, func() bool { return p.nextAt.Equal(at) }, func() {
		p.nextAt, p.due, p.paused = time.Time{}, true, true
		p.run()
	})
}

// pause schedules the next round after a random, growing pause. It follows a round or a try that has
// left a group waiting. asked is the number of peers that were asked.
func (p *Placer) pause(asked int) {
	d := max(backoff.After(p.failures, pauseFirst, pauseMost), time.Duration(asked)*pausePerPeer)
	p.failures++
	p.nextRoundIn(d/2 + time.Duration(p.step.Rand.Int64N(int64(d))))
}

// beginRound asks peers for their room. A first round asks only this peer, if that will probably do.
func (p *Placer) beginRound() {
	p.judgeAll()
	shapes := p.chooseShapes()
	wants := nextOf(shapes)
	if len(wants) == 0 {
		if p.feasible.Len() > oldestShapes {
			p.pause(0)
		}
		return
	}
	oldest := slices.MinFunc(wants, func(a, b *want) int { return a.since.Compare(b.since) })
	p.number++
	r := &round{
		number: p.number, shortRun: max(minShortRun, p.step.Now.Sub(oldest.since)/2), silent: map[string]Machine{},
		shapes: shapes,
	}
	p.round = r
	survey := &msg.Survey{Job: p.job, Round: r.number, Patience: r.shortRun}
	ask := func(m Machine) {
		r.silent[m.Peer] = m
		r.asked++
		p.host.Send(m.Peer, survey)
	}
	if i := slices.IndexFunc(p.machines, func(m Machine) bool { return m.Peer == p.self }); i >= 0 {
		ask(p.machines[i])
		if len(wants) == 1 && wants[0].inShape.Next() == nil && packsHere(wants[0], r.free) {
			return
		}
	}
	for _, m := range p.sample(wants) {
		ask(m)
	}
	if len(r.silent) > 0 {
		wait := backoff.After(p.failures/4, answerWait, 16*answerWait)
		p.step.AfterIf(wait, func() bool { return p.round == r }, func() {
			clear(r.silent)
			p.run()
		})
	}
}

// packsHere reports whether a new group that is to be packed fits this peer, so that no other has to be
// asked.
func packsHere(w *want, here []Machine) bool {
	packs := w.options.Strategy == raygo.GroupPack || w.options.Strategy == raygo.GroupStrictPack
	firstTry := !w.repair && w.refusal == ""
	return packs && firstTry && w.options.Prefer == "" && Plan(w.options, w.at, here) != nil
}

// sample chooses the other peers to ask, among those that could hold a bundle of some group.
func (p *Placer) sample(wants []*want) []Machine {
	useful, preferred, bundles := map[string]bool{}, map[string]bool{}, 0
	for _, w := range wants {
		bundles += len(w.at) * w.wants.Len()
		preferred[w.options.Prefer] = true
		for _, b := range newProblem(w.options, w.at, p.machines).bins {
			useful[b.peer] = true
		}
	}
	all := slices.DeleteFunc(slices.Clone(p.machines), func(m Machine) bool {
		return m.Peer == p.self || !useful[m.Peer]
	})
	p.step.Rand.Shuffle(len(all), func(i, k int) { all[i], all[k] = all[k], all[i] })
	most := max(askLeast, askPerBundle*bundles) << min(p.failures, 10)
	var chosen []Machine
	for i, m := range all {
		if i < most || preferred[m.Peer] {
			chosen = append(chosen, m)
		}
	}
	return chosen
}

// Room takes a peer's answer to a survey.
func (p *Placer) Room(peer string, m *msg.Room) {
	r := p.round
	if r == nil || r.number != m.Round {
		return
	}
	machine, asked := r.silent[peer]
	if !asked {
		return
	}
	delete(r.silent, peer)
	r.free = append(r.free, Machine{Peer: peer, Labels: machine.Labels, Room: within(&m.Free, &machine.Room)})
	r.soon = append(r.soon, Machine{Peer: peer, Labels: machine.Labels, Room: within(&m.Soon, &machine.Room)})
	p.run()
}

// within is a copy of what a peer says it has, cut to what it could have.
func within(reported, total *msg.Space) msg.Space {
	room := msg.Space{Amounts: map[string]raygo.Quantity{}}
	for name, most := range total.Amounts {
		room.Amounts[name] = max(0, min(reported.Amounts[name], most))
	}
	for _, q := range reported.GPUs[:min(len(reported.GPUs), len(total.GPUs))] {
		room.GPUs = append(room.GPUs, max(0, min(q, raygo.Unit)))
	}
	return room
}

// endRound plans the groups in their order, each on what those before it have left.
func (p *Placer) endRound(r *round) {
	p.round, p.last = nil, r.free
	p.judgeAll()
	someWait := p.feasible.Len() > oldestShapes
	for wants := nextOf(slices.Concat(r.shapes, p.fresh)); len(wants) > 0; {
		w := wants[0]
		wants = wants[1:]
		if p.byID[w.id] != w {
			someWait = true // others of its shape may
			continue
		}
		spots := Plan(w.options, w.at, r.free)
		if spots == nil {
			spots = Plan(w.options, w.at, r.soon)
		}
		w.blocked = spots == nil
		if w.blocked {
			someWait = true
			continue
		}
		for _, s := range spots {
			i := slices.IndexFunc(r.free, func(m Machine) bool { return m.Peer == s.Peer })
			deduct(&r.free[i].Room, &w.options.Bundles[s.Bundle])
			deduct(&r.soon[i].Room, &w.options.Bundles[s.Bundle])
		}
		if next := untriedFrom(w.inShape.Next()); next != nil {
			i, _ := slices.BinarySearchFunc(wants, next, byTurn)
			wants = slices.Insert(wants, i, next)
		}
		p.reserve(w, spots, r.shortRun)
	}
	if someWait {
		p.pause(r.asked)
	}
}

// reserve asks each peer of a plan for its bundles.
func (p *Placer) reserve(w *want, spots []Spot, shortRun time.Duration) {
	p.number++
	t := &try{
		holding: msg.Holding{Group: w.id, Award: p.number}, began: p.step.Now, spots: spots, silent: map[string]bool{},
	}
	shares := map[string][]msg.Bundle{}
	for _, s := range spots {
		shares[s.Peer] = append(shares[s.Peer], msg.Bundle{Index: s.Bundle, Bundle: w.options.Bundles[s.Bundle]})
		t.silent[s.Peer] = true
	}
	w.try = t
	for _, peer := range slices.Sorted(maps.Keys(shares)) {
		if w.try == t {
			t.peers = append(t.peers, peer)
			p.host.Send(peer, &msg.Reserve{Holding: t.holding, Bundles: shares[peer], Patience: shortRun})
		}
	}
	if w.try != t {
		return
	}
	p.step.AfterIf(shortRun+reserveWait, func() bool { return w.try == t }, func() {
		p.abort(w, "peer "+slices.Min(slices.Collect(maps.Keys(t.silent)))+" did not free resources in time")
		p.pause(0)
	})
}

// Reserved takes a peer's answer to Reserve. One for a try that is over needs no reply: its Unreserve
// has been sent, or was lost with a link, and then the peer's inventory names the bundles.
func (p *Placer) Reserved(peer string, m *msg.Reserved) {
	w := p.byID[m.Holding.Group]
	if !p.Tries(m.Holding) || !w.try.silent[peer] {
		return
	}
	t := w.try
	delete(t.silent, peer)
	switch {
	case m.Refusal != "":
		p.abort(w, "peer "+peer+" refused: "+m.Refusal)
		p.pause(0)
	case len(t.silent) == 0:
		w.try = nil
		p.drop(w)
		p.host.Placed(t.holding, t.spots)
	}
}

// abort ends a group's try, if it has one, and gives back what that has won.
func (p *Placer) abort(w *want, why string) {
	t := w.try
	if t == nil {
		return
	}
	w.try, w.refusal = nil, cmp.Or(why, w.refusal)
	for _, peer := range t.peers {
		p.host.Send(peer, new(msg.Unreserve(t.holding)))
	}
}
