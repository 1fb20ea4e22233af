package raygo

import (
	"iter"
	"sync/atomic"
	"weak"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// handle is what a Ref points to. Two Refs are equal if they have the same handle. Its cleanup runs
// when the last Ref, and the last call that uses one, is gone. All other state is in the entry.
//
// The padding makes runtime.AddCleanup faster. It scans all cleanups in the same 8 KiB span, which
// would otherwise be a thousand.
type handle struct {
	e *entry
	mobility
	_ [32]byte
}

// entry is one object as this process knows it.
type entry struct {
	s    *attachment // nil for a call that failed before it had a session
	id   model.ObjectID
	out  atomic.Pointer[outcome] // nil until something is known
	next atomic.Pointer[handle]  // stands for the object from now on: see adopt and forward

	// encoding counts raygo's own encodings of this ref that are in progress. At 0, Ref.MarshalCBOR knows
	// that something else has called it.
	encoding atomic.Int32

	// The rest is guarded by s.mu.
	//
	// waiters lists the goroutines that wait for the object to reach some level.
	waiters *waitNode

	// self points to the handle once the ID has left this process or come from elsewhere. If the ID arrives
	// again it gets the same handle, so that refs to one object are equal.
	self weak.Pointer[handle]

	// handles counts the living handles, and the package's own uses of the entry. At 0 the entry is
	// forgotten and its holds are released, unless it has leaked.
	handles int32

	// holds counts the references that the peer keeps to the object for this process. Each needs a
	// Release.
	holds int32

	parts uint32 // the number of parts of a composite result, if that was known when the call was made

	// asked is what the peer has been asked for in a Want frame, or askedNothing.
	asked ipc.WantMode

	// pushed says that the peer announces the object in a Ready frame without being asked. It does so for
	// this process's own calls and puts, and includes the value if that is small.
	pushed bool

	// inGraph says that the call which makes the object has refs as arguments. A wait for it is told to
	// the peer even if it is pushed, so that the owner runs that part of the graph first.
	inGraph bool

	// leaked says that the program has encoded the ref by itself, so that copies of it cannot be counted.
	// The garbage collector then never releases the object.
	leaked bool

	// kept says that a detached job holds the object itself, because its ID was handed out.
	kept bool

	// carried says that the ref was taken over from an earlier attachment of the session. If the
	// peer says that its object was freed, it is reported as lost while the program was cut off.
	carried bool
}

// askedNothing is the value of entry.asked while no Want frame awaits an answer.
const askedNothing ipc.WantMode = 255

// outcome is what is known of an object's value.
type outcome struct {
	kind   ipc.ValueKind
	format ipc.Format
	away   bool // only other machines have the bytes
	// bytes is the encoded value if kind is ValueInline, and the CBOR of the failure if it is
	// ValueFailed.
	bytes []byte
	// err is a failure that arose in this process. It is nil for one that the peer sent.
	err  error
	size uint64 // bytes
	// parts is the number of parts of a ValueComposite.
	parts uint32
	// stored is the location in the arena of a ValueStored, and otherwise nil.
	stored *stored
}

// level says how close an object's value is to this process. Each level includes those before it.
type level int8

const (
	levelNothing level = iota
	levelExists        // it is ready, its bytes are on another machine
	levelLocal         // its bytes are on this machine
	levelValue         // its value is at hand
)

func (e *entry) level() level {
	switch o := e.out.Load(); {
	case o == nil:
		return levelNothing
	case o.away:
		return levelExists
	case o.kind == ipc.ValueElsewhere:
		return levelLocal
	default:
		return levelValue
	}
}

// size returns the encoded size of the value, or 0 if that is not known.
func (e *entry) size() uint64 {
	if o := e.out.Load(); o != nil {
		return o.size
	}
	return 0
}

// waitNode links a waiter into the list of an entry or a stream.
type waitNode struct {
	next *waitNode
	w    *waiter
	// index is passed to w.fired, so that w can tell which of its objects is ready.
	index int32
	// level is the level that the object must reach.
	level level
}

// fire tells the waiters of a list that a level is reached. It returns the list of those that wait for a
// higher one. attachment.mu is held.
func fire(list *waitNode, l level, failed bool) *waitNode {
	var keep *waitNode
	for n := list; n != nil; {
		next := n.next
		if n.level > l {
			n.next, keep = keep, n
		} else {
			n.next = nil
			n.w.fired(n.index, failed)
		}
		n = next
	}
	return keep
}

// remove takes n out of a list.
func remove(list **waitNode, n *waitNode) {
	for at := list; *at != nil; at = &(*at).next {
		if *at == n {
			*at = n.next
			n.next = nil
			return
		}
	}
}

// table finds entries by ID. Results of this process's own calls have consecutive IDs, so they are
// stored in chunks. All others are in a map.
type table struct {
	// job and proc identify this process's own calls.
	job  model.JobID
	proc model.ProcID
	// chunks is indexed by a call's sequence number, shifted right by chunkBits.
	chunks map[uint32]*chunk
	other  map[model.ObjectID]*entry
	// live counts the entries in chunks and other together.
	live int
}

const chunkBits = 9

// chunk has the entries of consecutive calls. live counts its slots that are not nil.
type chunk struct {
	live  int
	slots [1 << chunkBits]*entry
}

// own reports whether id is the first object of a call or Put of this process, and so belongs in a
// chunk.
func (t *table) own(id *model.ObjectID) bool {
	return id.Index() == 0 && id.Task().Proc() == t.proc && id.Job() == t.job
}

func (t *table) get(id model.ObjectID) *entry {
	if !t.own(&id) {
		return t.other[id]
	}
	seq := id.Task().Seq()
	if c := t.chunks[seq>>chunkBits]; c != nil {
		return c.slots[seq&(1<<chunkBits-1)]
	}
	return nil
}

// all visits every entry, in no order.
func (t *table) all() iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		for _, e := range t.other {
			if !yield(e) {
				return
			}
		}
		for _, c := range t.chunks {
			for _, e := range c.slots {
				if e != nil && !yield(e) {
					return
				}
			}
		}
	}
}

func (t *table) put(e *entry) {
	t.live++
	if !t.own(&e.id) {
		t.other[e.id] = e
		return
	}
	seq := e.id.Task().Seq()
	c := t.chunks[seq>>chunkBits]
	if c == nil {
		c = new(chunk)
		t.chunks[seq>>chunkBits] = c
	}
	c.slots[seq&(1<<chunkBits-1)] = e
	c.live++
}

// drop removes e, unless it was removed before or another entry has taken its place.
func (t *table) drop(e *entry) {
	if t.get(e.id) != e {
		return
	}
	t.live--
	if !t.own(&e.id) {
		delete(t.other, e.id)
		return
	}
	seq := e.id.Task().Seq()
	c := t.chunks[seq>>chunkBits]
	c.slots[seq&(1<<chunkBits-1)] = nil
	c.live--
	if c.live == 0 {
		delete(t.chunks, seq>>chunkBits)
	}
}
