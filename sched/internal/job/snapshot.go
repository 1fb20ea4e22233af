package job

import (
	"iter"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Snapshot yields a short log that leads from New to this state. Most of its entries are the state's
// own records, so no field can be forgotten. Encode each with Append before the state changes.
func (s *State) Snapshot() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		more := true
		add := func(e Entry) { more = more && yield(e) }
		s.snapshotRecords(add)
		s.snapshotLinks(add)
	}
}

// snapshotRecords adds an entry for every record of the state.
func (s *State) snapshotRecords(add func(Entry)) {
	add(&s.Start)
	add(&s.Progress)
	s.snapshotClasses(add)
	s.snapshotGroups(add)
	for _, o := range s.objects.sorted() {
		add(o)
	}
	for _, a := range s.Actors() {
		add(a)
	}
	for t := range s.Tasks {
		add(t)
	}
	for _, t := range s.lingering {
		add(t)
	}
	for _, id := range slices.SortedFunc(maps.Keys(s.streams), byTaskID) {
		add(s.streams[id])
		s.streams[id].snapshotDigest(add)
	}
	for _, id := range slices.SortedFunc(maps.Keys(s.lineage), byTaskID) {
		add(s.lineage[id])
	}
}

// The links between records are pointers in memory, and entries of their own in a snapshot.
type (
	// holds restores the number of refs that a process has to an object.
	holds struct {
		Proc   model.ProcID
		Object model.ObjectID
		Times  int32
	}

	// awaits restores that a task waits for the value of an argument.
	awaits struct {
		Task   model.TaskID
		Object model.ObjectID
	}

	// childOf restores the place of a task in the tree of tasks.
	childOf struct{ Task, Parent model.TaskID }
)

// snapshotLinks adds what ties the records together: the processes with their refs, the arguments
// that tasks wait for, and the tree of tasks.
func (s *State) snapshotLinks(add func(Entry)) {
	for _, p := range s.Procs() {
		add(&Join{p.ID, p.Peer})
		if p.First != 0 {
			add(&resumableProc{p.ID, p.Resumable})
		}
		if p.Visitor != 0 {
			add(&visitingProc{p.ID, p.Visiting})
		}
		for id, n := range p.refs.sorted() {
			add(&holds{p.ID, id, n})
		}
	}
	for id, o := range s.objects.sorted() {
		for _, t := range o.dependents {
			if !t.Settled {
				add(&awaits{t.ID, id})
			}
		}
	}
	for t := range s.Tasks {
		for _, k := range t.children() {
			add(&childOf{k.ID, t.ID})
		}
	}
}

func (p *Progress) apply(s *State) {
	s.Progress = *p
	if p.Program != nil {
		s.ChangeMode(programEnds)
	}
}

func (o *Object) apply(s *State) {
	if o.ID.Job() != s.ID || s.Object(o.ID) != nil {
		return
	}
	own := *o
	own.job = s
	s.objects.set(o.ID, &own)
	s.Load.Values += InlineBytes(&o.Value)
	if o.Value.Kind == msg.None && o.Copies != nil { // it has had bytes
		own.listRebuilding()
	}
	for _, peer := range o.Holders() {
		s.listCopy(&own, peer)
	}
}

func (t *Task) apply(s *State) {
	own := *t
	own.job = s
	switch {
	case t.ID.Job() != s.ID || s.class(t.Number) == nil:
		return
	case t.Settled && t.At != "":
		s.lingering = append(s.lingering, &own)
	case t.Settled || s.Task(t.ID) != nil:
		return
	default:
		s.addTask(&own)
	}
	if t.At != "" {
		s.addGiven(&own)
	}
}

func (st *stream) apply(s *State) {
	own := *st
	own.job = s
	s.streams[st.ID] = &own
	s.Load.Values += st.heldBytes()
	own.keepPublishedItems()
	if t := s.Task(st.ID); t != nil && !st.Ended {
		own.task, t.stream = t, &own
	}
}

func (ln *lineage) apply(s *State) {
	if own := *ln; s.class(ln.Number) != nil && s.lineage[ln.ID] == nil {
		s.lineage[ln.ID] = &own
		s.Load.Lineage += ln.size()
	}
}

func (e *holds) apply(s *State) {
	if p := s.procs[e.Proc]; p != nil && s.Object(e.Object) != nil {
		p.refs.set(e.Object, e.Times)
	}
}

func (e *awaits) apply(s *State) {
	if t, o := s.Task(e.Task), s.Object(e.Object); t != nil && o != nil {
		t.waiting++
		o.dependents = append(o.dependents, t)
	}
}

func (e *childOf) apply(s *State) {
	if t, up := s.Task(e.Task), s.Task(e.Parent); t != nil && up != nil && t.parent == nil && t.Depth > up.Depth {
		t.link(up)
	}
}
