package history

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/model"
)

// A batch is a list of items, each starting with a byte for its kind. Classes, peers and failures
// are written once, before their first use, and then referred to by number. Numbers are varints and
// times are deltas, so an attempt takes about 20 bytes.
const (
	itemClass   = 1 // function, count of resources, their names and values
	itemPeer    = 2
	itemFailure = 3 // code, message, stack
	itemAttempt = 4
	itemPassed  = 5 // an inherited failure: as itemFailure, then the causing task and its function
)

// Flags of an attempt.
const (
	sameSubmitter = 1 << iota // submitted by the same process as the previous attempt
	sameParent
	noParent
	started
	retried
	rerun
)

// errBatch is wrapped by errors about a malformed batch.
var errBatch = errors.New("bad batch")

// maxShared limits the classes, the peers and the failures of one batch, each separately.
const maxShared = 1 << 16

// last holds the values that the next attempt's deltas refer to.
type last struct {
	proc   model.ProcID
	seq    uint32
	parent model.TaskID
	ended  int64
}

// writer makes a batch.
type writer struct {
	b        []byte
	classes  map[*ArchivedClass]uint64
	peers    map[string]uint64
	failures map[Failure]uint64
	// members has the actor and the group of each class, by the class's number.
	members []member
	last    last
}

func newWriter(b []byte) *writer {
	return &writer{
		b: b, classes: map[*ArchivedClass]uint64{}, peers: map[string]uint64{"": 0}, failures: map[Failure]uint64{},
	}
}

func (w *writer) uint(v uint64)   { w.b = binary.AppendUvarint(w.b, v) }
func (w *writer) text(s string)   { w.uint(uint64(len(s))); w.b = append(w.b, s...) }
func (w *writer) float(v float64) { w.b = binary.LittleEndian.AppendUint64(w.b, math.Float64bits(v)) }

// class returns the number of a class in this batch, and writes the class at its first use.
func (w *writer) class(c *ArchivedClass) uint64 {
	n, ok := w.classes[c]
	if !ok {
		n = uint64(len(w.classes))
		w.classes[c] = n
		w.members = append(w.members, member{Actor: c.Actor, Group: c.Group, Original: c.Original})
		w.b = append(w.b, itemClass)
		w.text(c.Function)
		w.uint(uint64(len(c.Resources)))
		for _, name := range slices.Sorted(maps.Keys(c.Resources)) {
			w.text(name)
			w.float(c.Resources[name])
		}
	}
	return n
}

// peer returns the number of a peer in this batch, which is 0 for this peer. It writes the ID at its first use.
func (w *writer) peer(p string) uint64 {
	if p == "" {
		return 0
	}
	n, ok := w.peers[p]
	if !ok {
		n = uint64(len(w.peers))
		w.peers[p] = n
		w.b = append(w.b, itemPeer)
		w.text(p)
	}
	return n
}

// failure returns the number of f, or 0 for nil. It writes f at its first use.
func (w *writer) failure(f *Failure) uint64 {
	if f == nil {
		return 0
	}
	cut := *f
	cut.Message, cut.Stack = truncate(f.Message, MaxMessage), truncate(f.Stack, MaxStack)
	n, ok := w.failures[cut]
	if !ok {
		n = uint64(len(w.failures)) + 1
		w.failures[cut] = n
		kind := byte(itemFailure)
		if cut.Cause != "" {
			kind = itemPassed
		}
		w.b = append(w.b, kind)
		w.uint(uint64(f.Code))
		w.text(cut.Message)
		w.text(cut.Stack)
		if cut.Cause != "" {
			w.text(cut.Cause)
			w.text(cut.CauseFunction)
		}
	}
	return n
}

func truncate(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "")
}

func (w *writer) attempt(a *ArchivedAttempt) {
	class, peer, failure := w.class(a.Class), w.peer(a.Peer), w.failure(a.Failure)
	flags, l := byte(0), &w.last
	if a.Task.Proc() == l.proc {
		flags |= sameSubmitter
	}
	switch a.Parent {
	case model.TaskID{}:
		flags |= noParent
	case l.parent:
		flags |= sameParent
	}
	if a.Started != 0 {
		flags |= started
	}
	if a.Retried {
		flags |= retried
	}
	if a.Rerun {
		flags |= rerun
	}
	b := append(w.b, itemAttempt, flags, byte(a.State))
	if flags&sameSubmitter == 0 {
		b = binary.BigEndian.AppendUint64(b, uint64(a.Task.Proc()))
	}
	b = binary.AppendVarint(b, int64(a.Task.Seq())-int64(l.seq))
	if flags&(noParent|sameParent) == 0 {
		b = append(b, a.Parent[:]...)
		l.parent = a.Parent
	}
	b = binary.AppendUvarint(b, class)
	b = binary.AppendUvarint(b, peer)
	b = binary.AppendUvarint(b, failure)
	b = binary.AppendVarint(b, int64(a.PID))
	b = binary.AppendUvarint(b, uint64(a.Number))
	b = binary.AppendVarint(b, int64(a.Depth))
	b = binary.AppendVarint(b, a.Ended-l.ended)
	b = binary.AppendVarint(b, a.Ended-a.Created)
	if flags&started != 0 {
		b = binary.AppendVarint(b, a.Ended-a.Started)
	}
	w.b = b
	l.proc, l.seq, l.ended = a.Task.Proc(), a.Task.Seq(), a.Ended
}

// reader decodes a batch. It stops at the first error.
type reader struct {
	b []byte
	// bad says that the batch is malformed. Later reads return values that mean nothing.
	bad      bool
	classes  []*ArchivedClass
	peers    []string
	failures []*Failure
	members  []member
	last     last
}

// readBatch calls f with each attempt.
func readBatch(job model.JobID, b []byte, members []member, f func(*ArchivedAttempt)) error {
	r := &reader{b: b, members: members, peers: []string{""}, failures: []*Failure{nil}}
	for len(r.b) > 0 {
		if len(r.classes) > maxShared || len(r.peers) > maxShared || len(r.failures) > maxShared {
			r.bad = true
		}
		switch r.byte() {
		case itemClass:
			r.class()
		case itemPeer:
			r.peers = append(r.peers, r.text())
		case itemFailure:
			r.failures = append(r.failures, &Failure{Code: model.Code(r.uint()), Message: r.text(), Stack: r.text()})
		case itemPassed:
			r.failures = append(r.failures, &Failure{model.Code(r.uint()), r.text(), r.text(), r.text(), r.text()})
		case itemAttempt:
			if a := r.attempt(job); !r.bad {
				f(&a)
			}
		default:
			r.bad = true
		}
		if r.bad {
			return fmt.Errorf("%w: %d bytes before its end", errBatch, len(r.b))
		}
	}
	return nil
}

// take is the next n bytes; zeros if there are not so many.
func (r *reader) take(n uint64) []byte {
	if r.bad || n > uint64(len(r.b)) {
		r.bad = true
		return make([]byte, min(n, 20))
	}
	b := r.b[:n]
	r.b = r.b[n:]
	return b
}

func (r *reader) byte() byte { return r.take(1)[0] }

func (r *reader) uint() uint64 {
	v, n := binary.Uvarint(r.b)
	r.take(uint64(max(n, 0)))
	r.bad = r.bad || n <= 0
	return v
}

func (r *reader) int() int64 {
	v, n := binary.Varint(r.b)
	r.take(uint64(max(n, 0)))
	r.bad = r.bad || n <= 0
	return v
}

func (r *reader) text() string {
	n := r.uint()
	if r.bad || n > uint64(len(r.b)) {
		r.bad = true
		return ""
	}
	return string(r.take(n))
}

func (r *reader) class() {
	c := &ArchivedClass{Function: r.text()}
	if i := len(r.classes); i < len(r.members) {
		c.Actor, c.Group, c.Original = r.members[i].Actor, r.members[i].Group, r.members[i].Original
	}
	n := r.uint()
	if n > uint64(len(r.b)) {
		r.bad = true
		return
	}
	for range n {
		name := r.text()
		v := math.Float64frombits(binary.LittleEndian.Uint64(r.take(8)))
		if c.Resources == nil {
			c.Resources = map[string]float64{}
		}
		c.Resources[name] = v
	}
	r.classes = append(r.classes, c)
}

// pick reads a number and returns that element of all.
func pick[T any](r *reader, all []T) (v T) {
	i := r.uint()
	if i >= uint64(len(all)) {
		r.bad = true
		return v
	}
	return all[i]
}

func (r *reader) attempt(job model.JobID) (a ArchivedAttempt) {
	l, flags := &r.last, r.byte()
	a.State, a.Retried, a.Rerun = model.TaskState(r.byte()), flags&retried != 0, flags&rerun != 0
	if flags&sameSubmitter == 0 {
		l.proc = model.ProcID(binary.BigEndian.Uint64(r.take(8)))
	}
	l.seq = uint32(int64(l.seq) + r.int())
	a.Task = model.NewTaskID(job, l.proc, l.seq)
	switch {
	case flags&noParent != 0:
	case flags&sameParent != 0:
		a.Parent = l.parent
	default:
		copy(l.parent[:], r.take(uint64(len(l.parent))))
		a.Parent = l.parent
	}
	a.Class = pick(r, r.classes)
	a.Peer = pick(r, r.peers)
	a.Failure = pick(r, r.failures)
	a.PID = int(r.int())
	a.Number = uint32(r.uint())
	a.Depth = int(r.int())
	l.ended += r.int()
	a.Ended = l.ended
	a.Created = a.Ended - r.int()
	if flags&started != 0 {
		a.Started = a.Ended - r.int()
	}
	return a
}
