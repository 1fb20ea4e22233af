package memoizer

import (
	"container/list"
	"context"
	"crypto/sha256"
	"encoding/binary"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/objects"
)

// Bounds of the results kept by content.
const (
	maxMemos     = 10_000
	maxMemoBytes = 64 << 20
	// maxAsked bounds the keys of unfinished tasks, and is above the default limit of those. At the bound, the
	// result of a further task is not kept.
	maxAsked = 1 << 22
)

// Table holds results by key and drops the least recently used. It is not safe for concurrent use.
type Table struct {
	byKey  map[scoped]*list.Element
	recent *list.List // of *entry, most recently used first
	bytes  int
	asked  map[model.TaskID]question // tasks that run because nothing was found
	// untilSweep counts down the calls of Sweep that do nothing.
	untilSweep int
}

// question is the key of a task that has no result yet.
type question struct {
	key scoped
	// ended says that the last Sweep has found the task ended.
	ended bool
}

// Key is the hash of a function and its arguments' content.
type Key [32]byte

// scoped is a key that holds for one job.
type scoped struct {
	Key
	job model.JobID
}

type entry struct {
	key   scoped
	task  model.TaskID
	value msg.Value
}

// NewTable returns an empty table.
func NewTable() *Table {
	return &Table{byKey: map[scoped]*list.Element{}, recent: list.New(), asked: map[model.TaskID]question{}}
}

// Find returns the result that the task's job has kept under a key. A stored result counts only while it exists.
// Without a result Find returns the zero Value and remembers the key for Keep.
func (m *Table) Find(task model.TaskID, key Key, exists func(model.ObjectID) bool) msg.Value {
	if el := m.byKey[scoped{key, task.Job()}]; el != nil {
		if v := el.Value.(*entry).value; v.Kind == msg.Inline || exists(v.Store) {
			m.recent.MoveToFront(el)
			return v
		}
	}
	m.ask(task, scoped{key, task.Job()})
	return msg.Value{}
}

// Learn takes what another peer's table has for a task: its key, and its result unless v is zero.
func (m *Table) Learn(task model.TaskID, key Key, v msg.Value) {
	m.ask(task, scoped{key, task.Job()})
	if v.Kind != msg.None {
		m.Keep(task, v)
	}
}

// ask remembers the key of a task that has to run, so that its result can be kept under that key.
func (m *Table) ask(task model.TaskID, key scoped) {
	if len(m.asked) < maxAsked {
		m.asked[task] = question{key: key}
	}
}

// Sweep forgets the keys of tasks that have ended without a result, and returns those tasks. Call it with each
// Find: it takes a turn only once in many calls. A key goes at the second turn that finds its task ended,
// because a result may reach Keep a moment after that end.
func (m *Table) Sweep(hasEnded func(model.TaskID) bool) (forgotten []model.TaskID) {
	m.untilSweep--
	if m.untilSweep > 0 {
		return nil
	}
	unfinished := 0
	for task, q := range m.asked {
		switch {
		case !hasEnded(task):
			unfinished++
		case q.ended:
			delete(m.asked, task)
			forgotten = append(forgotten, task)
		default:
			m.asked[task] = question{key: q.key, ended: true}
		}
	}
	m.untilSweep = max(unfinished, maxMemos)
	return forgotten
}

// Keep keeps the result of a task that Find found nothing for, and returns its key.
func (m *Table) Keep(task model.TaskID, v msg.Value) (_ Key, kept bool) {
	q, ok := m.asked[task]
	key := q.key
	delete(m.asked, task)
	if !ok || v.Kind != msg.Inline && v.Kind != msg.Stored {
		return Key{}, false
	}
	if el := m.byKey[key]; el != nil {
		m.drop(el)
	}
	m.byKey[key] = m.recent.PushFront(&entry{key, task, v})
	m.bytes += len(v.Bytes)
	for m.recent.Len() > maxMemos || m.bytes > maxMemoBytes {
		m.drop(m.recent.Back())
	}
	return key.Key, true
}

func (m *Table) drop(el *list.Element) {
	old := m.recent.Remove(el).(*entry)
	delete(m.byKey, old.key)
	m.bytes -= len(old.value.Bytes)
}

// Of calls f with what Learn needs to know of a job: its results, least recently used first, and then
// the keys of its tasks that have none yet.
func (m *Table) Of(job model.JobID, f func(model.TaskID, Key, msg.Value)) {
	for el := m.recent.Back(); el != nil; el = el.Prev() {
		if e := el.Value.(*entry); e.task.Job() == job {
			f(e.task, e.key.Key, e.value)
		}
	}
	for task, q := range m.asked {
		if task.Job() == job {
			f(task, q.key.Key, msg.Value{})
		}
	}
}

// EndJob drops what was asked for by tasks of a job that ended.
func (m *Table) EndJob(job model.JobID) {
	for t := range m.asked {
		if t.Job() == job {
			delete(m.asked, t)
		}
	}
}

// Call is everything that a result is computed from.
type Call struct {
	Job    model.JobID // zero if any job may have the result
	Class  *ipc.Class
	Args   []ipc.Arg
	Values []msg.Resolved // of the refs among Args
}

// Namer knows the CIDs of stored objects.
type Namer interface {
	CID(ctx context.Context, id model.ObjectID) (cid.Cid, error)
}

// Key hashes the call, each argument by its content, whether it is in the call or in an object, and
// wherever that is. That may take long for stored values. A call with a stream, or with a ref that has
// no plain value, has no key.
func (c *Call) Key(ctx context.Context, store Namer) (key Key, ok bool) {
	h := sha256.New()
	text := func(b []byte) {
		var size [8]byte
		binary.LittleEndian.PutUint64(size[:], uint64(len(b)))
		_, _ = h.Write(size[:])
		_, _ = h.Write(b)
	}
	text(c.Job[:])
	text([]byte(c.Class.Function))
	text([]byte(c.Class.Signature))
	text(c.Class.Code)
	text([]byte(model.EnvKey(c.Class.Options.Env)))
	content := map[model.ObjectID]*msg.Value{}
	for i := range c.Values {
		content[c.Values[i].ID] = &c.Values[i].Value
	}
	for i := range c.Args {
		a := &c.Args[i]
		if a.Kind != ipc.ArgRef {
			text([]byte{byte(a.Kind), byte(a.Format)})
		}
		switch a.Kind {
		case ipc.ArgInline:
			text(objects.SumBytes(a.Bytes).Bytes())
		case ipc.ArgStream:
			return key, false
		}
		for _, id := range a.Refs {
			v := content[id]
			name, ok := nameOf(ctx, v, store)
			if !ok {
				return key, false
			}
			if a.Kind == ipc.ArgRef { // which is what a large or crowded inline argument becomes
				text([]byte{byte(ipc.ArgInline), byte(v.Format)})
			} else {
				text([]byte{byte(v.Format)})
			}
			text(name.Bytes())
		}
	}
	h.Sum(key[:0])
	return key, true
}

// nameOf returns the CID of a plain value. v may be nil.
func nameOf(ctx context.Context, v *msg.Value, store Namer) (name cid.Cid, ok bool) {
	switch {
	case v == nil:
	case v.Kind == msg.Inline:
		return objects.SumBytes(v.Bytes), true
	case v.Kind == msg.Stored:
		name, err := store.CID(ctx, v.Store)
		return name, err == nil
	}
	return cid.Undef, false
}
