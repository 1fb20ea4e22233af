package owner

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// backupWindow is how many of one process's values are copied at a time. That fills a link, and each request takes
// memory at its receiver.
const backupWindow = 256

// A copy is asked for when something waits for the value, or else by a timer. If it does not come, the owner first
// fetches the value itself, and at last goes on without it:
//
//	asked ── backupStall ──▶ relayed by the owner ── backupPatience ──▶ given up, with a warning
//
// Both times count from the last copy that came from the value's peer, so a long queue is no stall.
const (
	// backupCheck is the period of the timer. A put that nothing waits for is copied within two periods.
	backupCheck    = time.Second
	backupStall    = 3 * time.Second
	backupPatience = 10 * time.Second
)

// The best place for a copy is where the value will be read. So a task with several results gives its caller
// readerWait for each, up to maxReaderWait, to submit the tasks that read them.
const (
	readerWait    = 3 * time.Millisecond
	maxReaderWait = 250 * time.Millisecond
)

// nobody stands for the process of values for which nothing waits. No process has that ID.
const nobody model.ProcID = 0

// backups makes a medium value (msg.IsMedium) safe before anybody hears of it. A result that lineage can rebuild needs
// no copy (rebuildable.go). Any other value is copied to its reader's peer if that is known and is another, and
// otherwise to the owner.
//
// Others hear of a process's values by its reports and by its calls. Its peer holds a report back until wantSafe has
// answered (sched/gate.go). A call waits here for the puts before it.
type backups struct {
	o *Owner

	// queues has a queue for each process with values to copy, and one for nobody. No queue is empty.
	queues map[model.ProcID]*backupQueue

	// copying has the entries whose copies are under way. A value may be in several queues.
	copying map[model.ObjectID][]*backup

	// progress says, by peer, when one of its values last got a copy.
	progress map[string]time.Time

	// putsBy has the puts that are not queued yet, since the next call may be their reader. heldCalls has the calls
	// that wait in a queue.
	putsBy    map[model.ProcID][]model.ObjectID
	heldCalls map[model.TaskID]bool

	// newArguments has the stored arguments of this period of the timer, and oldArguments those of the last.
	newArguments, oldArguments []model.ObjectID

	// timed is true while the timer for check is set, and timedAt says when it was set.
	timed   bool
	timedAt time.Time
}

// backupQueue has the values of one process that are not safe yet, and what waits behind them. Each entry stands for
// an object, a task or a route of the job, so the job's limits bound it.
type backupQueue struct {
	b       *backups
	proc    model.ProcID
	entries []*backup

	// begun counts the first entries whose copies have been asked for. It is at most backupWindow.
	begun int

	// barriers counts the entries that the process's next call must not overtake: the end of each batch of puts, and
	// all that waits behind one.
	barriers int

	// touched is true while the queue is in Owners.backupQueues.
	touched bool
}

// backupKind says what an entry of a queue is.
type backupKind uint8

const (
	// knownValue is a value that the job's state has.
	knownValue backupKind = iota
	// heldResult is a result whose report its executor holds back, so the state does not have it yet.
	heldResult
	// waiter has no value. It stands for an answer, a call or a route that waits for the values before it.
	waiter
)

// backup is an entry of a backupQueue.
type backup struct {
	kind  backupKind
	queue *backupQueue
	value msg.Source

	// award is that of the attempt which has made a heldResult. notBefore is the earliest time to ask for its copy,
	// since its reader may yet become known.
	award     uint32
	notBefore time.Time

	// from is the peer that has the value.
	from string

	// isCopying says that the copy was asked for, at the time asked.
	//
	// Invariant: the entry is in backups.copying exactly while isCopying is set and the entry is queued.
	isCopying bool
	asked     time.Time

	// then is called when a waiter leaves the queue.
	then func()
}

func newBackups(o *Owner) backups {
	return backups{
		o: o, queues: map[model.ProcID]*backupQueue{}, copying: map[model.ObjectID][]*backup{},
		progress: map[string]time.Time{}, putsBy: map[model.ProcID][]model.ObjectID{},
		heldCalls: map[model.TaskID]bool{},
	}
}

// Exposed counts the medium values whose second copy is being made.
func (o *Owner) Exposed() int { return len(o.backups.copying) }

// wantSafe answers a Want of the mode WantSafe. That is no fact of the job: the next owner is asked again.
func (b *backups) wantSafe(r *msg.Want) {
	o, proc, ids := b.o, r.Proc, slices.Clone(r.Objects)
	if len(r.Results) > 0 {
		b.addResults(r)
	} else {
		b.addValues(proc, ids...)
	}
	open := *r
	open.Objects = ids
	o.putOff[&open] = true
	b.add(proc, &backup{kind: waiter, then: func() {
		delete(o.putOff, &open)
		for _, id := range ids {
			o.g.host.Tell(o.peerOf(proc), &msg.Notify{Proc: proc, Object: id, Wanted: true, Mode: msg.WantSafe})
		}
	}})
}

// addResults queues the results of an attempt whose report is held back.
func (b *backups) addResults(r *msg.Want) {
	o := b.o
	id := r.Results[0].Object.Task()
	award := o.awardOf(o.peerOf(r.Proc), id, r.Award)
	state := o.State.Awarded(id, award)
	if state == nil || state.At != o.peerOf(r.Proc) || state.Actor().Saves() { // For the last, see checkpoints.go.
		return
	}
	t := o.task(state)
	t.class.storesMedium = true
	t.lineage = t.judgeLineage()
	if t.lineage == rebuildable {
		return
	}
	notBefore := time.Unix(0, state.Created).Add(min(time.Duration(len(r.Results)-1)*readerWait, maxReaderWait))
	for _, result := range r.Results {
		if result.Object.Task() == state.ID {
			b.add(r.Proc, &backup{
				kind: heldResult, value: result, award: award, from: state.At, notBefore: notBefore,
			})
		}
	}
	if wait := notBefore.Sub(o.g.step.Now); wait > 0 {
		o.after(wait, b.queues[r.Proc].touch)
	}
}

// addValues queues values that the job's state has.
func (b *backups) addValues(proc model.ProcID, ids ...model.ObjectID) {
	for _, id := range ids {
		if b.needsCopy(b.o.State.Object(id)) {
			b.add(proc, &backup{kind: knownValue, value: msg.Source{Object: id}})
		}
	}
}

// needsCopy reports whether an object, which may be nil, is a medium value whose peer the job can outlive.
func (b *backups) needsCopy(obj *job.Object) bool {
	return obj != nil && isWorthCopies(obj) && msg.IsMedium(obj.Value.Size) && !obj.Lost() &&
		!b.o.copies.lastsAsLongAsJob(obj.Holders()[0])
}

// notePut has a put copied before its process's next call, or by the timer. A stored argument waits for the timer or a
// report, since nobody has a ref to it. Most are freed sooner.
func (b *backups) notePut(r *msg.Put) {
	if !b.needsCopy(b.o.State.Object(r.Object)) {
		return
	}
	if r.Object.Task().Seq() >= model.SeqLimit {
		b.newArguments = append(b.newArguments, r.Object)
	} else {
		b.putsBy[r.Proc] = append(b.putsBy[r.Proc], r.Object)
	}
	b.checkLater()
}

// noteCall holds a call back until the earlier puts of its process are safe. It may pass their refs on in any form.
func (b *backups) noteCall(r *msg.Submit) {
	if len(b.putsBy[r.Proc]) > 0 {
		b.queuePuts(r.Proc)
	}
	if !b.holdsBack(r.Proc) {
		return
	}
	id := r.Task
	b.heldCalls[id] = true
	b.addBarrier(r.Proc, func() {
		delete(b.heldCalls, id)
		if t := b.o.State.Task(id); t != nil {
			b.o.task(t).enqueue(false)
		}
	})
}

// holdsBack reports whether a process's next call has to wait in its queue.
func (b *backups) holdsBack(proc model.ProcID) bool {
	return b.queues[proc] != nil && b.queues[proc].barriers > 0
}

// addBarrier has a function called once all that is in a process's queue has left. That queue must exist.
func (b *backups) addBarrier(proc model.ProcID, then func()) {
	q := b.queues[proc]
	q.barriers++
	b.add(proc, &backup{kind: waiter, then: func() {
		q.barriers--
		then()
	}})
}

func (b *backups) queuePuts(proc model.ProcID) {
	b.addValues(proc, b.putsBy[proc]...)
	delete(b.putsBy, proc)
	if b.queues[proc] != nil {
		b.addBarrier(proc, func() {})
	}
}

// noteResults has reported results copied, if they still need that. Their copies may have been made for an earlier
// owner, or their executor may be of a release that does not ask. The task is nil for a stale report.
func (b *backups) noteResults(t *job.Task, outcomes ...msg.Outcome) {
	for i := 0; t != nil && i < len(outcomes); i++ {
		obj := b.o.State.Object(t.ID.Object(outcomes[i].Index))
		if b.needsCopy(obj) && (b.o.task(t).lineage != rebuildable || !obj.CanBeMadeElsewhere()) {
			b.addValues(nobody, obj.ID)
		}
	}
}

// resume checks all medium values, after a change of owner or when the job can newly outlive its owner.
func (b *backups) resume() {
	o := b.o
	for _, peer := range slices.Concat(o.State.Peers(), o.State.Disks()) {
		for _, obj := range o.heldBy(peer) {
			if b.needsCopy(obj) && !o.canRebuild(obj, peer) {
				b.addValues(nobody, obj.ID)
			}
		}
	}
}

func (b *backups) add(proc model.ProcID, x *backup) {
	if b.queues[proc] == nil {
		b.queues[proc] = &backupQueue{b: b, proc: proc}
	}
	x.queue = b.queues[proc]
	x.queue.entries = append(x.queue.entries, x)
	x.queue.touch()
	b.checkLater()
}

// changed says that the copies of a value have changed. arrived says that it has one more.
func (b *backups) changed(id model.ObjectID, arrived bool) {
	for _, x := range b.copying[id] {
		if arrived {
			b.progress[x.from] = b.o.g.step.Now
			b.secure(x) // Its disks may be next.
		}
		x.queue.touch()
	}
}

// touch has the queue advanced at the end of the step, when the readers are placed.
func (q *backupQueue) touch() {
	if g := q.b.o.g; !q.touched {
		q.touched = true
		g.backupQueues = append(g.backupQueues, q)
	}
}

// advance asks for the copies whose turn has come, and lets the first entries go as far as they are safe.
func (q *backupQueue) advance() {
	b, now := q.b, q.b.o.g.step.Now
	q.touched = false
	for len(q.entries) > 0 && !b.o.ended {
		for ; q.begun < min(len(q.entries), backupWindow) && !b.awaitsReader(q.entries[q.begun]); q.begun++ {
			if x := q.entries[q.begun]; !b.secure(x) {
				x.isCopying, x.asked = true, now
				b.copying[x.value.Object] = append(b.copying[x.value.Object], x)
			}
		}
		first := q.entries[0]
		if q.begun == 0 || (first.isCopying && !b.secure(first) && !b.givesUp(first)) {
			return
		}
		q.pop()
	}
}

func (q *backupQueue) pop() {
	first := q.entries[0]
	q.entries[0] = nil
	q.entries = q.entries[1:]
	q.begun--
	if len(q.entries) == 0 {
		delete(q.b.queues, q.proc)
	}
	switch {
	case first.kind == waiter:
		first.then()
	case first.isCopying:
		q.b.stopCopying(first)
	}
}

func (b *backups) stopCopying(x *backup) {
	id := x.value.Object
	i := slices.Index(b.copying[id], x)
	if i < 0 {
		panic("owner: a backup that is being copied is not listed")
	}
	b.copying[id] = slices.Delete(b.copying[id], i, i+1)
	if len(b.copying[id]) == 0 {
		delete(b.copying, id)
	}
}

func (b *backups) awaitsReader(x *backup) bool {
	wait := x.notBefore.Sub(b.o.g.step.Now)
	isEarly := wait > 0 && wait <= maxReaderWait // An earlier owner's clock may have been ahead.
	return isEarly && b.o.State.Object(x.value.Object).Reader() == nil
}

// secure asks for the copies that a value lacks. It reports whether the value has all that it can get.
func (b *backups) secure(x *backup) (safe bool) {
	if x.kind == waiter {
		return true
	}
	o, c := b.o, &b.o.copies
	obj, where := o.State.Object(x.value.Object), inStores
	if reader := obj.Reader(); o.outlivesPowerCut() || (c.saves.begun && reader != nil && reader.Lasts) {
		where = onDisks
	}
	if x.kind == heldResult {
		t := o.State.Awarded(x.value.Object.Task(), x.award)
		isUnwanted := t == nil || t.Settled
		hasValue := obj != nil && obj.Value.Kind != msg.None // Its task ran again for another result.
		return isUnwanted || hasValue || c.stage(x.value, x.from, o.readerOf(obj, t), where)
	}
	if !b.needsCopy(obj) {
		return true
	}
	x.from = o.g.holderInReach(obj)
	c.order(obj.ID).reader = o.readerOf(obj, nil)
	c.secure(obj, where)
	return c.isOnlyOnMissingDisks(obj) || (c.hasEnough(obj) && !c.saves.isUnderWay(obj))
}

// outlivesPowerCut reports whether the job's log would let all of the job go on after a power cut.
func (o *Owner) outlivesPowerCut() bool { return !o.Mode().EndsWithOwner() }

// readerOf returns the peer that will read a value, or "" if that is not known. Both arguments may be nil.
func (o *Owner) readerOf(obj *job.Object, maker *job.Task) string {
	switch t := obj.Reader(); {
	case t == nil && maker != nil && !maker.Parent.IsZero(): // A task mostly reads what it has called for.
		return o.peerOf(o.State.Giver(maker.ID))
	case t == nil:
	case t.At != "":
		return t.At
	case t.Actor() != nil:
		return t.Actor().Peer
	case placedClass(t) != nil:
		return placedClass(t).OnlyPeer()
	}
	return ""
}

// stalledFor says for how long no copy has come from a value's peer. An unreachable peer does not stall: it is
// waited for. Nor does time count in which this peer was frozen, as its late timer shows.
func (b *backups) stalledFor(x *backup) time.Duration {
	now := b.o.g.step.Now
	if !b.o.g.isLinked(x.from) || now.Sub(b.timedAt) > backupStall {
		x.asked = now
	}
	return min(now.Sub(x.asked), now.Sub(b.progress[x.from]))
}

// givesUp reports whether the job goes on without a value's copy, and warns the driver if so.
func (b *backups) givesUp(x *backup) bool {
	if b.stalledFor(x) < backupPatience {
		return false
	}
	b.o.warnOnce(&b.o.warnedExposed, "a value at peer %s has no second copy after %s, and would be lost with that "+
		"peer: see whether stores or disks are full or links are down, with raygo status", x.from, backupPatience)
	return true
}

func (b *backups) checkLater() {
	if !b.timed {
		b.timed, b.timedAt = true, b.o.g.step.Now
		b.o.after(backupCheck, b.check)
	}
}

// check is the timer. It queues the puts that have stayed, and sees to the copies that do not come.
func (b *backups) check() {
	for _, proc := range slices.Sorted(maps.Keys(b.putsBy)) {
		b.queuePuts(proc)
	}
	b.addValues(nobody, b.oldArguments...)
	b.oldArguments, b.newArguments = b.newArguments, nil
	b.retry()
	b.timed = false
	if len(b.queues)+len(b.oldArguments) > 0 {
		b.checkLater()
	} else {
		clear(b.progress)
	}
}

// retry asks again for the copies that are under way, since peers or disks have changed or time has passed.
func (b *backups) retry() {
	for _, proc := range slices.Sorted(maps.Keys(b.queues)) {
		q := b.queues[proc]
		q.touch()
		for _, x := range q.entries[:q.begun] {
			if x.isCopying && !b.secure(x) && b.stalledFor(x) >= backupStall {
				b.o.copies.relay(x.value.Object, nil)
			}
		}
	}
}
