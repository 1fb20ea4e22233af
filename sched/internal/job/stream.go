package job

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// stream is what is known of a generator's items. It outlives its task until nobody holds it.
type stream struct {
	ID model.TaskID

	// Consumers are the processes that are told of each new item.
	Consumers []model.ProcID

	// Produced counts the items so far. It falls only when a fixed stream drops the items in Held.
	Produced uint32

	// Taken counts the items that consumers have taken, from item 0 on. It is at most Produced.
	Taken uint32

	// Asked is one more than the highest index that somebody has named before that item came, so it
	// may exceed Produced. All says that somebody has asked for the list of all items. The producer
	// must not wait for consumers before it has made those: see credit.
	Asked uint32
	All   bool

	// Expected counts the records of items, and of the list, that still wait for their value. The
	// producer of a released stream goes on while there are any.
	Expected int

	// Released says that nobody holds the stream any more. Refs to its items may still be held.
	Released bool

	// Ended says that the task is settled, and so Produced is final. Failure is then the task's
	// failure, and has Kind None if the task succeeded.
	Ended   bool
	Failure msg.Value

	// A Fixed stream must have exactly Limit items. They get their values together when the task
	// ends, or all fail.
	Fixed bool
	Limit int

	// Held has all items of a fixed stream until it has ended, and none afterwards. HeldAt is the
	// peer that made them.
	Held   []msg.Outcome
	HeldAt string

	// digest covers the items so far, or is 0: see digest.go.
	digest uint64

	job *State

	// task is the generator. It is nil once the stream has ended.
	task *Task
}

// maxListed bounds the list of a stream's items, so that it fits a frame.
const maxListed = 500_000

// unlimitedCredit lets a producer run to its end.
const unlimitedCredit = model.StreamIndex

// credit says how many items count as taken, which limits how far the producer may run ahead. There
// is no limit if the stream is released or fixed, or its list was asked for. Items that were asked for
// by ID count as taken.
func (st *stream) credit() msg.CreditTask {
	if st.Released || st.Fixed || st.All {
		return msg.CreditTask{Task: st.ID, N: unlimitedCredit}
	}
	noReader := len(st.Consumers) == 0 && st.job.mode.IsDetached()
	return msg.CreditTask{Task: st.ID, N: max(st.Taken, st.Asked), NoReader: noReader}
}

// Credit says how far a generator may run ahead. ok is false for other tasks.
func (t *Task) Credit() (credit msg.CreditTask, ok bool) {
	if t.stream == nil {
		return credit, false
	}
	return t.stream.credit(), true
}

// grant sends the producer its credit, if the count differs from before. For a producer that has no executor yet, it
// reports the first credit.
func (st *stream) grant(before msg.CreditTask) {
	switch credit := st.credit(); {
	case credit.N == before.N || st.task == nil:
	case st.task.At != "":
		st.job.emit(&Credit{st.task.At, credit})
	case before.N == 0:
		st.job.emit(ItemAwaited{st.task})
	}
}

func (st *stream) item(i uint32) *Object { return st.job.Object(st.ID.Object(i)) }

// items yields the records that exist of the items in [from, to).
func (st *stream) items(from, to uint32) iter.Seq[*Object] {
	return func(yield func(*Object) bool) {
		for i := from; i < to; i++ {
			if o := st.item(i); o != nil && !yield(o) {
				return
			}
		}
	}
}

// isToCome reports whether the producer may yet make the object with that index.
func (st *stream) isToCome(index uint32) bool {
	switch {
	case index == model.CompletedIndex:
		return true
	case st.Fixed:
		return index < uint32(st.Limit)
	}
	return st.Produced <= index && index < model.MaxYields
}

// expect counts a new record of an item, or of the list, that is still to come, and lets the producer
// run far enough to make it.
func (st *stream) expect(o *Object) {
	st.Expected++
	defer st.grant(st.credit())
	if i := o.ID.Index(); i != model.CompletedIndex {
		st.Asked = max(st.Asked, i+1)
		return
	}
	st.All = true
	if !st.Fixed {
		for in := range st.items(0, st.Produced) {
			o.contain(in)
		}
	}
}

// unexpect undoes expect for a record that is freed before it got its value.
func (st *stream) unexpect() {
	st.Expected--
	if st.Expected == 0 && st.Released {
		st.stopProducer()
	}
}

// add takes the next item.
func (st *stream) add(from string, item msg.Outcome) {
	st.Produced++
	if st.Fixed {
		st.Held, st.HeldAt = append(st.Held, item), from
		st.job.Load.Values += InlineBytes(&item.Value)
		return
	}
	st.publish(from, item)
	st.tell(st.Consumers...)
}

// publish turns an item into an object with a value.
func (st *stream) publish(from string, out msg.Outcome) {
	o := st.item(out.Index)
	if o == nil {
		o = st.job.newObject(st.ID.Object(out.Index), st.task.Number)
		if len(st.Consumers) > 0 {
			o.Submitter = st.Consumers[0]
		}
	} else if !o.wasPrivate() { // One that Expect has made was never counted.
		st.Expected--
	}
	o.Untaken = !st.Released && out.Index >= st.Taken
	if list := st.item(model.CompletedIndex); list != nil {
		list.contain(o)
	}
	o.fill(from, out.Value, out.Nested)
	o.tell(st.Consumers...)
	o.wake()
}

// tell sends processes the number of items so far, and whether the stream has ended.
func (st *stream) tell(procs ...model.ProcID) {
	for _, p := range procs {
		st.job.emit(&msg.StreamState{Proc: p, Task: st.ID, Produced: st.Produced, Ended: st.Ended, Failure: st.Failure})
	}
}

func (e *StreamOpen) apply(s *State) {
	if s.procs[e.Proc] == nil {
		return
	}
	st := s.streams[e.Task]
	if st == nil {
		why := failure(model.CodeObjectFreed, "stream %s was closed, or is of another job", e.Task)
		s.emit(&msg.StreamState{Proc: e.Proc, Task: e.Task, Ended: true, Failure: why})
		return
	}
	if !slices.Contains(st.Consumers, e.Proc) {
		st.setConsumers(append(st.Consumers, e.Proc))
	}
	for o := range st.items(st.Taken, st.Produced) {
		if !st.Fixed && o.Value.Kind != msg.None {
			o.notify(Waiter{Proc: e.Proc}, false)
		}
	}
	if !st.Fixed || st.Ended {
		st.tell(e.Proc)
	}
}

// forgetConsumer removes a process from the consumers of all streams.
func (s *State) forgetConsumer(proc model.ProcID) {
	var read []*stream
	for _, st := range s.streams {
		if slices.Contains(st.Consumers, proc) {
			read = append(read, st)
		}
	}
	slices.SortFunc(read, func(a, b *stream) int { return slices.Compare(a.ID[:], b.ID[:]) })
	for _, st := range read {
		st.setConsumers(without(st.Consumers, proc))
	}
}

// setConsumers replaces the consumers, and reports if a producer has thereby lost its last reader or got one again.
func (st *stream) setConsumers(procs []model.ProcID) {
	before := st.credit()
	st.Consumers = procs
	if st.credit().NoReader != before.NoReader && st.task != nil {
		st.job.emit(ReadersChanged{st.task})
	}
}

func (e *StreamTaken) apply(s *State) {
	st := s.streams[e.Task]
	if st == nil || s.procs[e.Proc] == nil {
		return
	}
	before, n := st.credit(), max(st.Taken, min(e.N, st.Produced))
	st.letGo(n)
	st.Taken = n
	st.grant(before)
}

// letGo ends the stream's own hold on the items below n.
func (st *stream) letGo(n uint32) {
	for o := range st.items(st.Taken, n) {
		if o.Untaken {
			o.Untaken = false
			o.mayGo()
		}
	}
}

func (e *StreamClose) apply(s *State) {
	if p, o := s.procs[e.Proc], s.Object(e.Task.Object(model.StreamIndex)); p != nil && o != nil {
		p.hold(o, -p.refs.get(o.ID))
	}
}

// release frees the untaken items of a stream that nobody holds. The producer stops, unless somebody
// has refs to items that are still to come.
func (st *stream) release() {
	before := st.credit()
	st.Released = true
	st.letGo(st.Produced)
	switch {
	case st.Ended:
		delete(st.job.streams, st.ID)
	case st.Expected == 0:
		st.stopProducer()
	default:
		st.grant(before)
	}
}

// stopProducer cancels the generator because nobody wants more of its items.
func (st *stream) stopProducer() {
	if t := st.task; t != nil {
		if t.Cancel == nil {
			t.Cancel = &Cancellation{Closed: true}
		}
		t.cancel(model.Fail(model.CodeCancelled, "its stream was closed"), false, true)
	}
}

// end ends the stream after the items that it has, with the failure v or with none. In the latter case
// from is the peer that reported the end.
func (st *stream) end(from string, v msg.Value) {
	s, last := st.job, st.Asked
	if st.Fixed {
		v, last = st.publishHeld(from, v), uint32(st.Limit)
	}
	st.Ended, st.Failure = true, v
	st.task = nil
	if s.Shared {
		st.settleLost()
	}
	for o := range st.items(st.Produced, last) {
		s.failObject(o.ID, st.absent())
	}
	if o := st.item(model.CompletedIndex); o != nil {
		s.resolve(s.Owner, o.ID, st.list(), nil)
	}
	st.tell(st.Consumers...)
	if st.Released {
		delete(s.streams, st.ID)
	}
}

// settleLost handles the items that were lost and that the last attempt did not make again. After a
// failed attempt they are rebuilt, and otherwise they fail.
func (st *stream) settleLost() {
	for o := range st.items(0, st.Produced) {
		switch {
		case o.Value.Kind != msg.None:
		case st.Failure.Kind != msg.None: // it was there before the failure, so it stays readable
			o.rebuild()
		default:
			why := failure(model.CodeObjectLost, "item %d was lost and not recomputed", o.ID.Index())
			st.job.failObject(o.ID, why)
		}
	}
}

// publishHeld publishes all items of a fixed stream or none. It returns the stream's failure.
func (st *stream) publishHeld(from string, v msg.Value) msg.Value {
	if v.Kind == msg.None && int(st.Produced) != st.Limit {
		v = msg.Fail(&model.Failure{
			Code: model.CodeCountMismatch, Want: st.Limit, Got: int(st.Produced), TaskID: st.ID.String(),
			Function: st.task.Class().Function,
			Message:  "the number of items that the generator yielded does not match NumReturns",
		})
	}
	if v.Kind != msg.None {
		st.dropHeld()
	}
	for _, out := range st.Held {
		st.publish(from, out)
	}
	st.job.Load.Values -= st.heldBytes()
	st.Held = nil
	return v
}

// dropHeld discards the items that a fixed stream has so far, so that it begins again at item 0.
func (st *stream) dropHeld() {
	for _, out := range st.Held {
		if out.Value.Kind == msg.Stored {
			st.job.emit(Free{st.HeldAt, st.ID.Object(out.Index)})
		}
	}
	st.job.Load.Values -= st.heldBytes()
	st.Held, st.Produced = nil, 0
}

func (st *stream) heldBytes() (n int64) {
	for i := range st.Held {
		n += InlineBytes(&st.Held[i].Value)
	}
	return n
}

// late makes the record of the list of items, or of an item that never came, after the stream has ended.
// It returns nil for any other index.
func (st *stream) late(id model.ObjectID) *Object {
	i := id.Index()
	if i != model.CompletedIndex && (i < st.Produced || i >= model.StreamIndex) {
		return nil
	}
	o := st.job.newObject(id, 0)
	if i == model.CompletedIndex {
		o.set(st.list())
		for in := range st.items(0, st.Produced) {
			o.contain(in)
		}
	} else {
		o.set(st.absent())
	}
	o.mayGo()
	return o
}

// absent is the value of an item that never came.
func (st *stream) absent() msg.Value {
	if st.Failure.Kind != msg.None {
		return st.Failure
	}
	return msg.Fail(&model.Failure{
		Code: model.CodeCountMismatch, Want: int(st.Asked), Got: int(st.Produced), TaskID: st.ID.String(),
		Message: "the stream ended before this item",
	})
}

// list is a CBOR array of the items' IDs, which the SDK reads as a slice of refs.
func (st *stream) list() msg.Value {
	switch {
	case st.Failure.Kind != msg.None:
		return st.Failure
	case st.Produced > maxListed:
		return failure(model.CodeApp, "the stream has %d items, and the limit for a list is %d", st.Produced, maxListed)
	}
	const array, byteString = 0x9a, 0x58 // with lengths of four bytes and of one
	b := binary.BigEndian.AppendUint32([]byte{array}, st.Produced)
	for i := range st.Produced {
		id := st.ID.Object(i)
		b = append(append(b, byteString, byte(len(id))), id[:]...)
	}
	return msg.Value{Kind: msg.Inline, Bytes: b}
}
