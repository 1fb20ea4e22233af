package gateway

import (
	"maps"
	"math"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// promiseClass is the number of the class that asks for model.OpPromise. The peer counts its own from 1.
const promiseClass = math.MaxUint32

// copier copies objects of one job into the other, under the IDs that model.ObjectID.In gives. Each copy is
// promised at once, so that its ref can be passed on, and gets its value when the original has one. The
// copy of an actor's handle never gets a value: the copier holds the original for as long as that copy lasts.
//
// Its tables have only objects that it holds, so the limits of the two jobs bound them.
type copier struct {
	// from and to are the connections to the source job, which has the originals, and to the target
	// job, which gets the copies.
	from, to *session
	lost     *model.Failure // why the source cannot be read any more; nil while it can

	// asked has the promises that the target has not answered yet. The key is the ID of the answer,
	// and the value lists the originals, which the copier holds meanwhile. The answer says which
	// copies are new; the others exist already and need no work.
	asked map[model.ObjectID][]model.ObjectID
	// owed has the originals whose copies are promised and have no value yet. An entry is true
	// exactly while its original is in large.
	owed map[model.ObjectID]bool
	// handles counts the copier's holds on actors' handles in the source, by the ID of the copy.
	// They are released when the target says that nothing refers to the copy any more.
	handles map[model.ObjectID]int
	// barriers are made-up IDs that name no object. One ends each Want for originals, and the
	// source answers it at once. So when its answer arrives, every original of that Want that
	// already had a value has been reported.
	barriers map[model.ObjectID]bool

	// large queues the originals whose values did not come with their Ready, and must be asked for.
	// Only the first is asked for at a time, so that the copier pins at most one in the source's
	// store.
	large []model.ObjectID
	// pinned is the stored value of large[0], while the copier waits for room for it in the target.
	// It is nil at other times.
	pinned *value
}

func newCopier(from, to *session) *copier {
	return &copier{
		from: from, to: to, asked: map[model.ObjectID][]model.ObjectID{}, owed: map[model.ObjectID]bool{},
		handles: map[model.ObjectID]int{}, barriers: map[model.ObjectID]bool{},
	}
}

// idle reports whether all originals that had a value are copied.
func (k *copier) idle() bool { return len(k.asked)+len(k.barriers)+len(k.large) == 0 }

// copiesOf returns the IDs that some objects have in the target.
func (k *copier) copiesOf(ids []model.ObjectID) (copies []model.ObjectID) {
	for _, id := range ids {
		copies = append(copies, id.In(k.to.welcome.Job))
	}
	return copies
}

// begin promises copies of some objects in the target. It returns holds that keep the copies alive.
// The caller releases them at the target once something else refers to the copies.
func (k *copier) begin(ids []model.ObjectID) (holds []model.ObjectID) {
	for some := range slices.Chunk(ids, ipc.PushLimit) { // so that the answer comes unasked
		originals := make([]model.ObjectID, len(some))
		for i, id := range some {
			originals[i] = id.In(k.from.welcome.Job)
		}
		k.from.sendIDs(ipc.TypeBorrow, originals...)
		answer := k.to.promise(k.copiesOf(some))
		k.asked[answer], holds = originals, append(holds, answer)
	}
	return holds
}

// promise asks for model.OpPromise, and returns the ID of the answer.
func (s *session) promise(ids []model.ObjectID) model.ObjectID {
	if !s.promises {
		s.promises = true
		class := requestClass(model.Request{Op: model.OpPromise})
		s.send(func(b []byte) []byte { return ipc.AppendNumbered(b, ipc.TypeClass, promiseClass, class) })
	}
	ask := ipc.Submit{Task: s.newTask(), Class: promiseClass, Args: ipc.Args{Raw: ipc.AppendArgs(nil, nil, ids)}}
	s.send(func(b []byte) []byte { return ipc.AppendSubmit(b, &ask) })
	return ask.Task.Object(0)
}

// readyAtTarget takes a Ready of the target, and reports whether it was for the copier.
func (k *copier) readyAtTarget(id model.ObjectID, v *value) bool {
	if originals, ok := k.asked[id]; ok {
		delete(k.asked, id)
		k.promised(originals, v)
		return true
	}
	holds := k.handles[id] // a Want of a handle is answered when nobody has that any more
	delete(k.handles, id)
	k.from.sendIDs(ipc.TypeRelease, slices.Repeat([]model.ObjectID{id.In(k.from.welcome.Job)}, holds)...)
	return holds > 0
}

// promised handles the target's answer to a promise, which has one byte for each original: 1 if its
// copy is new. It asks the source for the values of the new ones, and releases the others.
func (k *copier) promised(originals []model.ObjectID, answer *value) {
	var known, wanted, handles []model.ObjectID
	for i, id := range originals {
		switch {
		case answer.Kind != ipc.ValueInline || i >= len(answer.Bytes) || answer.Bytes[i] == 0:
			known = append(known, id)
		case id.Index() == model.HandleIndex:
			if k.lost == nil {
				id = id.In(k.to.welcome.Job)
				k.handles[id]++
				handles = append(handles, id)
			}
		case k.lost != nil:
			k.put(id, &value{Value: failed(k.lost)})
		default:
			k.owed[id], wanted = false, append(wanted, id)
		}
	}
	k.from.sendIDs(ipc.TypeRelease, known...)
	k.to.want(ipc.WantExists, handles...)
	if len(wanted) > 0 {
		barrier := k.from.newTask().Object(0)
		k.barriers[barrier] = true
		k.from.want(ipc.WantExists, append(wanted, barrier)...)
	}
}

// readyAtSource takes a Ready of the source, and reports whether it was for the copier.
func (k *copier) readyAtSource(id model.ObjectID, v *value) bool {
	inLine, owed := k.owed[id]
	switch {
	case k.barriers[id]:
		delete(k.barriers, id)
	case !owed, inLine && (k.large[0] != id || k.pinned != nil), !inLine && v.Kind == ipc.ValueStored:
		return false
	case v.Kind == ipc.ValueElsewhere:
		if !inLine {
			k.owed[id], k.large = true, append(k.large, id)
			if len(k.large) == 1 {
				k.from.want(ipc.WantValue, id)
			}
		}
	case v.Kind == ipc.ValueStored:
		k.to.narrow(k.from, v)
		k.pinned = v
		k.to.send(func(b []byte) []byte { return ipc.AppendAlloc(b, id.In(k.to.welcome.Job), v.Size) })
	case v.Kind == ipc.ValueComposite:
		k.put(id, &value{Value: failed(errSeveralResults)})
	default:
		k.to.narrow(k.from, v)
		newRenaming(k.from, k.to, v.nested).apply(v.Bytes)
		k.put(id, v)
	}
	return true
}

// room handles the target's answer to an Alloc: it copies the pinned value there. It reports whether the answer was for
// the copier.
func (k *copier) room(room *ipc.Resolved) bool {
	if k.pinned == nil || room.ID != k.large[0].In(k.to.welcome.Job) {
		return false
	}
	v := value{k.to.copyIn(room.Value, k.from, k.pinned), k.pinned.nested}
	k.unpin()
	k.put(k.large[0], &v)
	return true
}

// unpin releases the value that the copier has pinned in the source, if there is one.
func (k *copier) unpin() {
	if k.pinned != nil {
		k.from.sendIDs(ipc.TypeUnpin, k.pinned.ID)
		k.pinned = nil
	}
}

// put gives the copy of an object its value, and lets go of both.
func (k *copier) put(original model.ObjectID, v *value) {
	if v.Kind == ipc.ValueFailed {
		v.nested = nil
	}
	id, holds := original.In(k.to.welcome.Job), k.begin(v.nested)
	k.to.send(func(b []byte) []byte { return ipc.AppendPut(b, id, &v.Value, k.copiesOf(v.nested)) })
	k.to.sendIDs(ipc.TypeRelease, append(holds, id)...)
	k.from.sendIDs(ipc.TypeRelease, original)
	if k.owed[original] {
		k.large = k.large[1:]
		k.from.want(ipc.WantValue, k.large[:min(1, len(k.large))]...)
	}
	delete(k.owed, original)
}

// loseSource fails the copies that have no value yet, because the source job is out of reach. Copies whose promise is
// still unanswered fail when the answer comes.
func (k *copier) loseSource(why *model.Failure) {
	owed := slices.Collect(maps.Keys(k.owed))
	k.lost, k.large, k.pinned = why, nil, nil
	clear(k.owed)
	clear(k.barriers)
	clear(k.handles)
	for _, id := range owed {
		k.put(id, &value{Value: failed(why)})
	}
}

// loseTarget lets go of all originals. The target itself fails what was promised.
func (k *copier) loseTarget() {
	k.unpin()
	for _, originals := range k.asked {
		k.from.sendIDs(ipc.TypeRelease, originals...)
	}
	for some := range slices.Chunk(slices.Collect(maps.Keys(k.owed)), ipc.PushLimit) {
		k.from.sendIDs(ipc.TypeRelease, some...)
	}
	for id := range k.handles {
		k.readyAtTarget(id, nil)
	}
}
