package executor

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/rank"
)

// A bundle of a placement group is a reservation that has a ledger of its own. The group's classes take
// their slots from there, so offers, leases, claims and lent CPUs work inside it as they do outside.
const (
	// maxBundles bounds the bundles on this machine, of all jobs together.
	maxBundles = 1 << 16
	// reviewWait is how often a waiting request checks whether its bundles can still come soon.
	reviewWait = 100 * time.Millisecond
)

// placementGroup is what this machine has of a placement group: its open bundles, and the classes
// that run in it. Those may be of several jobs.
type placementGroup struct {
	classes []*Class
	bundles []*bundle
}

// bundle is one bundle of a placement group on this machine. It is open until the group's owner unreserves
// it or its job ends. Its resources go back once it is closed and nothing runs in it.
type bundle struct {
	job *Job
	// holding names the group, and the try to place it that has reserved this bundle.
	holding msg.Holding
	// index is the bundle's position in its group.
	index int

	// slot holds the bundle's resources in the machine's ledger. led hands the same resources out
	// to the group's tasks.
	slot reservation
	led  *ledger

	// since is when it was reserved.
	since time.Time

	closed bool
}

// request is a Reserve that waits for tasks to end.
type request struct {
	msg.Reserve

	// class is a stand-in whose demand is the sum of the bundles, so that resources can be set aside for
	// the request as for a class: see claim.go.
	class *Class

	// timed is true while a timer is set to try the request again.
	timed bool
}

// group returns the record of a placement group, and makes it if need be.
func (x *Executor) group(id model.TaskID) *placementGroup {
	if x.groups[id] == nil {
		x.groups[id] = &placementGroup{}
	}
	return x.groups[id]
}

// mayForget drops a group that has nothing here.
func (x *Executor) mayForget(id model.TaskID) {
	if g := x.groups[id]; g != nil && len(g.bundles)+len(g.classes) == 0 {
		delete(x.groups, id)
	}
}

// SetUser says whose job it is. Its tasks may run in the bundles of that user's other jobs.
func (j *Job) SetUser(user, former string) {
	j.user, j.formerUser = user, former
	j.x.ranking.SetUser(&j.share, user)
}

func (j *Job) mayUseGroupsOf(other *Job) bool {
	return other.user == j.user || j.formerUser != "" && other.user == j.formerUser
}

// joinGroup has a new class take its slots from bundles.
func (cl *Class) joinGroup(m *model.Membership) {
	cl.group = cl.x.group(m.ID)
	// The ranking assumes that classes of equal size find room in the same places. That does not hold
	// across groups and bundles, so those are mixed into the size.
	for _, b := range m.ID {
		cl.size = rank.Mix(cl.size, uint64(b))
	}
	cl.size = rank.Mix(cl.size, uint64(m.Bundle))
	cl.group.classes = append(cl.group.classes, cl)
	if cl.demand.uses != 0 {
		cl.demand.uses = bundleBit
	}
}

// lackingInBundles sets the class's ledger to that of a bundle with room for its next task, and returns "".
// If none has room, it sets the ledger to the bundle that the class waits for, and says what is lacking.
// Bundles with the fewest kinds of resources are tried first, because other tasks of the group may need the
// richer ones.
func (cl *Class) lackingInBundles(next msg.NextTask) (lacks string) {
	var suitable []*bundle
	for _, b := range cl.group.bundles {
		if cl.opts.Group.Allows(b.index) && cl.job.mayUseGroupsOf(b.job) && b.led.couldHold(&cl.demand) {
			suitable = append(suitable, b)
		}
	}
	if len(suitable) == 0 {
		return cl.demand.lackingBundle()
	}
	slices.SortStableFunc(suitable, func(a, b *bundle) int { return cmp.Compare(a.kinds(), b.kinds()) })
	for _, b := range suitable {
		cl.led = b.led
		lacks = cl.lackingInLedger(next)
		if lacks == "" {
			return ""
		}
	}
	cl.led = suitable[0].led
	return lacks + " in its bundle"
}

// lackingBundle says what a class waits for while no bundle here could hold it.
func (d *demand) lackingBundle() string {
	const lacks = "a bundle of its placement group"
	for i := range d.devices {
		if n := &d.devices[i]; n.chosen != "" {
			return lacks + " with its " + n.String()
		}
	}
	return lacks
}

// pacesStarts reports whether a task of a group has to wait for the workers that are starting. Many tasks
// without CPUs fit the bundles at once, and starting a process for each would take longer than running them
// all on a few.
func (cl *Class) pacesStarts() bool {
	if cl.group == nil || cl.demand.cpu > 0 || cl.opts.Actor != nil {
		return false
	}
	return cl.x.count(func(w *worker) bool { return w.state == starting && w.job == cl.job }) >= max(1, cl.x.cpus())
}

// kinds counts the resources that the bundle has some of.
func (b *bundle) kinds() int { return len(b.slot.demand.amounts) + int(min(1, b.slot.demand.gpu)) }

// Survey answers an owner that plans a placement group. It says what is free now, counting leases as
// free, and what will be free once the tasks younger than m.Patience have ended.
func (x *Executor) Survey(m *msg.Survey) *msg.Capacity {
	room := &msg.Capacity{Job: m.Job, Round: m.Round}
	if x.phase() == msg.Evacuating {
		return room
	}
	free := x.led.clone()
	for _, cl := range x.leased {
		for i := range cl.leases {
			if cl.leases[i].ledger == x.led {
				free.add(&cl.leases[i], 1)
			}
		}
	}
	c := choices{own: m.Devices}
	if j := x.jobs[m.Job]; j != nil {
		c.ofDriver = j.devices
	}
	room.Free, room.Soon = free.space(c), x.ledgerSoon(m.Patience).space(c)
	return room
}

// ledgerSoon returns the ledger as it will be once those tasks have ended that have run for less than
// longRun. The CPU of a blocked task counts as free, since that task may be waiting for the very
// group. So do young actors and bundles (see mayEndSoon), and paused generators that can be hurried.
func (x *Executor) ledgerSoon(longRun time.Duration) *ledger {
	later, longAgo := x.led.emptied(), x.step.Now.Add(-longRun).UnixNano()
	for w := range x.allWorkers {
		a := w.holder()
		if a == nil || a.slot.ledger != x.led || w.state == stopping ||
			w.state == blocked && w.paused && a.mayGoAhead() {
			continue
		}
		stays := a.reservedAt < longAgo
		if a.class.isActor() {
			stays = !x.mayEndSoon(msg.When(a.ticket.Since), longRun)
		}
		if stays {
			later.add(&a.slot, -1)
		}
	}
	for _, b := range x.bundles {
		if !b.closed && x.mayEndSoon(b.since, longRun) {
			later.add(&b.slot, 1)
		}
	}
	return later
}

// mayEndSoon reports whether an actor or a bundle is worth waiting for. It must be younger than the
// patience of who waits, and others must have been seen to end at about its age.
func (x *Executor) mayEndSoon(began time.Time, patience time.Duration) bool {
	return x.step.Now.Sub(began) < min(patience, backfillFactor*x.longestStay)
}

func (x *Executor) noteStay(began time.Time) {
	x.longestStay = max(x.longestStay, x.step.Now.Sub(began))
}

// isActor reports whether the class creates actors, which keep their slots until somebody ends them.
func (cl *Class) isActor() bool { return cl.opts.Actor != nil }

// Reserve takes an owner's request for bundles. It is answered at once, or by a later Resume.
func (j *Job) Reserve(m *msg.Reserve) {
	x := j.x
	r := &request{Reserve: *m, class: &Class{x: x, job: j, led: x.led, isBundles: true}}
	r.class.entry.Share = &j.share
	var all model.Options
	all.Custom = map[string]model.Quantity{}
	for i := range m.Bundles {
		b := &m.Bundles[i].Bundle
		if !b.InRange() || len(x.bundles)+len(x.requests)+i >= maxBundles {
			r.answer("it has as many bundles as it may, or one is out of range")
			return
		}
		all.CPU, all.GPU, all.Memory = all.CPU+b.CPU, all.GPU+b.GPU, all.Memory+b.Memory
		for name, q := range b.Custom {
			all.Custom[name] += q
		}
	}
	if all.GPU > model.Unit {
		all.GPU = (all.GPU + model.Unit - 1) / model.Unit * model.Unit
	}
	r.class.demand = x.led.demandOf(&all, r.choices())
	j.closeReplaced(m)
	x.requests = append(x.requests, r)
	r.try()
}

func (r *request) choices() choices { return choices{own: r.Devices, ofDriver: r.class.job.devices} }

// closeReplaced ends what an earlier try has left of the same bundles, when its Unreserve was lost.
func (j *Job) closeReplaced(m *msg.Reserve) {
	g := j.x.groups[m.Holding.Group]
	if g == nil {
		return
	}
	for _, old := range slices.Clone(g.bundles) {
		if slices.ContainsFunc(m.Bundles, func(b msg.Bundle) bool { return b.Index == old.index }) {
			j.Unreserve(old.holding)
		}
	}
}

// tryRequests lets the requests that wait have what has fallen free, the oldest first.
func (x *Executor) tryRequests() {
	for _, r := range slices.Clone(x.requests) {
		if slices.Contains(x.requests, r) { // an answer to the owner here may have ended it
			r.try()
		}
	}
}

// try grants a request for bundles if they fit now, and refuses it if they will not fit soon.
// Otherwise it claims what falls free, and is tried again.
func (r *request) try() {
	cl, x := r.class, r.class.x
	x.makeRoom(x.led, &cl.demand, nil)
	switch {
	case cl.job.ended || cl.job.evacuates():
		r.answer("it is draining, or the job has ended there")
	case r.fits(x.led.clone()) && !cl.yields(msg.NextTask{}, false):
		r.grant()
	case r.Patience <= 0 || !r.fits(x.ledgerSoon(r.Patience)):
		r.answer("groups, actors or long-running tasks hold the resources")
	default:
		cl.Claim(msg.NextTask{Depth: math.MaxInt32}) // as if deeper than any task, so that no task of its job is exempt
		cl.claim.patience = r.Patience
		x.hurryHolders(x.led, &cl.demand)
		if !r.timed {
			r.timed = true
			x.step.After(reviewWait, func() { r.timed = false })
		}
	}
}

// fits takes the bundles out of a copy of the ledger, and reports whether all of them fit.
func (r *request) fits(l *ledger) bool {
	for i := range r.Bundles {
		d := l.demandOfBundle(&r.Bundles[i].Bundle, r.choices())
		if fits, _ := l.fits(d); !fits {
			return false
		}
		l.add(&reservation{demand: d, devices: l.pickAll(d)}, -1)
	}
	return true
}

// grant reserves the request's bundles, which must fit, and tells the owner.
func (r *request) grant() {
	j, x := r.class.job, r.class.x
	g := x.group(r.Holding.Group)
	for i := range r.Bundles {
		b := &bundle{job: j, holding: r.Holding, index: r.Bundles[i].Index, since: x.step.Now}
		b.slot = x.led.reserve(x.led.demandOfBundle(&r.Bundles[i].Bundle, r.choices()), &j.share)
		x.led.unbundled.add(&b.slot, -1)
		b.led = x.led.child(b)
		g.bundles, x.bundles = append(g.bundles, b), append(x.bundles, b)
	}
	r.answer("")
}

// answer ends the request and tells the owner. An empty refusal means that it was granted.
func (r *request) answer(refusal string) {
	r.withdraw()
	r.class.x.host.Send(r.class.job.id, &msg.Reserved{Holding: r.Holding, Refusal: refusal})
}

func (r *request) withdraw() {
	r.class.x.requests = without(r.class.x.requests, r)
	r.class.Unclaim()
}

// withdrawRequests drops the job's requests that are chosen, without an answer.
func (j *Job) withdrawRequests(chosen func(msg.Holding) bool) {
	for _, r := range slices.Clone(j.x.requests) {
		if r.class.job == j && chosen(r.Holding) {
			r.withdraw()
		}
	}
}

func everyHolding(msg.Holding) bool { return true }

// Unreserve ends a holding, or the request for it. Tasks that run in it are killed.
func (j *Job) Unreserve(h msg.Holding) {
	j.withdrawRequests(func(other msg.Holding) bool { return other == h })
	if g := j.x.groups[h.Group]; g != nil {
		j.close(slices.DeleteFunc(slices.Clone(g.bundles), func(b *bundle) bool { return b.holding != h }))
	}
}

// closeBundles closes all bundles of a job that has ended. It also takes the job's classes out of
// the groups of other jobs.
func (j *Job) closeBundles() {
	j.withdrawRequests(everyHolding)
	for _, cl := range j.classes {
		if cl.group != nil {
			cl.group.classes = without(cl.group.classes, cl)
			j.x.mayForget(cl.opts.Group.ID)
		}
	}
	j.close(slices.DeleteFunc(slices.Clone(j.x.bundles), func(b *bundle) bool { return b.job != j || b.closed }))
}

// close closes some of the job's bundles, and ends what runs in them or has no other bundle to wait for.
func (j *Job) close(bundles []*bundle) {
	if len(bundles) == 0 {
		return
	}
	x := j.x
	for _, b := range bundles {
		b.close()
	}
	for _, w := range slices.Collect(x.allWorkers) {
		a := w.holder()
		switch {
		case a == nil || !a.slot.held() || !a.slot.ledger.closed() || w.state == stopping || w.job.ended:
		case w.job == j || !w.executes():
			a.stop(true)
		default: // its owner has not asked for it, and needs a cause
			w.killedFor = model.Fail(model.CodeWorkerCrashed,
				"its bundle of placement group %s was removed or lost", a.class.opts.Group.ID)
			w.stop(true)
		}
	}
	for _, b := range bundles {
		if g := x.groups[b.holding.Group]; g != nil && len(g.bundles) == 0 {
			for _, cl := range g.classes {
				cl.handBack(cl.queue.Len())
			}
			x.mayForget(b.holding.Group)
		}
	}
}

// close takes a bundle out of its group, so that no further task starts in it. Its resources return
// to the machine once its last task has ended.
func (b *bundle) close() {
	g := b.job.x.groups[b.holding.Group]
	g.bundles = without(g.bundles, b)
	for _, cl := range g.classes {
		cl.dismissOwner()
		if !cl.job.local {
			cl.reportSlotsLater()
		}
	}
	b.closed = true
	b.job.x.noteStay(b.since)
	b.job.x.led.unbundled.add(&b.slot, 1)
	b.mayGo()
}

// mayGo gives the resources of a closed bundle back, once its last slot is free.
func (b *bundle) mayGo() {
	if b.closed && b.led.slots == 0 {
		b.slot.release()
		b.job.x.bundles = without(b.job.x.bundles, b)
	}
}

// Holdings names the reservations to which the job's open bundles belong.
func (j *Job) Holdings() (all []msg.Holding) {
	for _, b := range j.x.bundles {
		if b.job == j && !b.closed {
			all = append(all, b.holding)
		}
	}
	return slices.Compact(all)
}

// BundleView is a bundle as lists show it.
type BundleView struct {
	Group       model.TaskID
	Index       int
	Total, Free map[string]float64
}

// Bundles lists the open bundles by age.
func (x *Executor) Bundles() (all []BundleView) {
	for _, b := range x.bundles {
		if !b.closed {
			all = append(all, BundleView{b.holding.Group, b.index, b.led.unbundled.amounts(), b.led.amounts()})
		}
	}
	return all
}

// BundleCount counts the bundles that hold resources.
func (x *Executor) BundleCount() int { return len(x.bundles) }

// Evicted reports whether a worker has a slot in a bundle that was given back.
func (x *Executor) Evicted(id msg.WorkerID) bool {
	w := x.workers[id]
	return w != nil && w.holder() != nil && w.holder().slot.held() && w.holder().slot.ledger.closed()
}
