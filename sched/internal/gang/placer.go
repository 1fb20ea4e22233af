package gang

import (
	"container/list"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Host is the job's owner, as a Placer needs it. In Send the peer may be this one, and then the answer
// may come before Send returns.
type Host interface {
	// Machines are the peers that take bundles of the job, with all their resources.
	Machines() []Machine
	// Prospect says what is known of one of them without asking it.
	Prospect(peer string) Prospect
	// Send gives a peer a Survey, a Reserve or an Unreserve.
	Send(peer string, m msg.Message)
	// Placed says that all bundles of a try are reserved. The Placer has forgotten the group.
	Placed(h msg.Holding, spots []Spot)
	// Infeasible says, once for each set of options, that no peers could hold a group even if they were idle.
	Infeasible(group model.TaskID, why string)
}

// Placer has the groups of one job that lack bundles. It is not safe for concurrent use.
type Placer struct {
	step *msg.Step
	host Host
	job  model.JobID
	self string

	// waiting and byID have a *want for each group that lacks bundles. waiting is in order of
	// arrival, and arrivals counts the wants so far.
	waiting  list.List
	byID     map[model.TaskID]*want
	arrivals uint64

	// shapes has the same groups by the bundles that they lack. No shape in it is empty.
	shapes map[string]*shape

	// feasible has a *shape for each that idle machines could hold. Those that repair a group come
	// first, and then the oldest.
	feasible list.List

	// fresh are the shapes that have got a group since the last round, and may find room for it.
	fresh []*shape

	// trying has exactly the groups whose try is not nil.
	trying map[*want]bool

	// beatable are the groups with a try for which the next round seeks a quicker plan, because a peer has come.
	beatable []*want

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
	id model.TaskID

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

// termShift puts the owner's term into the high bits of an award, so that the next owner uses none again.
const termShift = 40

// New makes a placer for the owner of a job in some term.
func New(step *msg.Step, host Host, job model.JobID, self string, term uint64) *Placer {
	return &Placer{
		step: step, host: host, job: job, self: self, number: term << termShift,
		byID: map[model.TaskID]*want{}, shapes: map[string]*shape{}, warned: map[string]bool{},
		trying: map[*want]bool{},
	}
}

// Want has a group's bundles placed that have no peer in at. It replaces what was wanted for it before.
func (p *Placer) Want(
	id model.TaskID, options *model.GroupOptions, devices msg.DeviceChoice, at []string, repair bool,
) {
	p.arrivals++
	w := &want{id: id, since: p.step.Now, arrival: p.arrivals}
	if old := p.byID[id]; old != nil {
		w.since = old.since
		p.drop(old)
	}
	w.shape = p.shapeOf(id, options, devices, at, repair)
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
func (p *Placer) Forget(id model.TaskID) {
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
		p.endTry(w)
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

// Joined says that a peer has come. Groups that have waited long for tasks to end may fit there at once. The next
// round sees to that. They keep what is set aside for them until then, or a stream of newcomers would starve them.
func (p *Placer) Joined() {
	p.beatable = nil
	for w := range values[*want](&p.waiting) {
		if w.try != nil && p.step.Now.Sub(w.try.began) > minShortRun {
			p.beatable = append(p.beatable, w)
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
