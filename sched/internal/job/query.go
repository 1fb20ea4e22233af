package job

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// Task finds an unfinished task; nil if there is none.
func (s *State) Task(id model.TaskID) *Task { return s.tasks.task(&id) }

// Object finds an object's record; nil if there is none.
func (s *State) Object(id model.ObjectID) *Object { return s.objects.get(id) }

// Proc finds an attached process; nil if there is none.
func (s *State) Proc(id model.ProcID) *Proc { return s.procs[id] }

// Plain reports whether peers of every release can read the job's log.
func (s *State) Plain() bool { return s.plain }

func (s *State) class(number uint32) *Class {
	if number == 0 || int(number) > len(s.classes) {
		return nil
	}
	return s.classes[number-1]
}

// Procs are the attached processes, by ID. A first driver that has left is among them, with no Peer.
func (s *State) Procs() []*Proc {
	return slices.SortedFunc(maps.Values(s.procs), func(a, b *Proc) int { return cmp.Compare(a.ID, b.ID) })
}

// ProcsAt is Procs for those at one peer.
func (s *State) ProcsAt(peer string) (procs []*Proc) {
	for _, p := range s.procs {
		if p.Peer == peer {
			procs = append(procs, p)
		}
	}
	slices.SortFunc(procs, func(a, b *Proc) int { return cmp.Compare(a.ID, b.ID) })
	return procs
}

// Tasks yields the unfinished tasks, those of each process from the oldest on. No entry may be applied
// meanwhile.
func (s *State) Tasks(yield func(*Task) bool) {
	for _, t := range s.tasks.sorted() {
		if !yield(t) {
			return
		}
	}
}

// Objects yields all records of objects, in no order. No entry may be applied meanwhile.
func (s *State) Objects(yield func(*Object) bool) {
	for _, o := range s.objects.all() {
		if !yield(o) {
			return
		}
	}
}

// Given are the tasks that executors have, settled ones too. The slice is valid until the next entry.
func (s *State) Given() []*Task { return s.given }

// GivenTo are the tasks that one peer has, by ID.
func (s *State) GivenTo(peer string) (ts []*Task) {
	for _, t := range s.given {
		if t.At == peer {
			ts = append(ts, t)
		}
	}
	slices.SortFunc(ts, func(a, b *Task) int { return cmp.Or(byTaskID(a.ID, b.ID), cmp.Compare(a.Award, b.Award)) })
	return ts
}

// CopiesAt are the objects that a peer has a copy of, by ID.
func (s *State) CopiesAt(peer string) []*Object {
	byID := func(a, b *Object) int { return model.ByObjectID(a.ID, b.ID) }
	return slices.SortedFunc(maps.Values(s.copiesAt[peer]), byID)
}

// Peers are the peers that have a copy, a process, a task or a bundle of the job, sorted.
func (s *State) Peers() []string {
	peers := slices.DeleteFunc(slices.Sorted(maps.Keys(s.copiesAt)), func(holder string) bool {
		_, isDisk := PeerOf(holder)
		return isDisk
	})
	for _, p := range s.Procs() {
		peers = append(peers, p.Peer)
	}
	for _, t := range s.given {
		peers = append(peers, t.At)
	}
	peers = append(peers, s.bundlePeers()...)
	slices.Sort(peers)
	return without(slices.Compact(peers), "")
}

// CallOf finds what a task was submitted with, while it is unfinished or has lineage; else nil.
func (s *State) CallOf(id model.TaskID) *Call {
	if t := s.Task(id); t != nil {
		return &t.Call
	}
	if ln := s.lineage[id]; ln != nil {
		return &ln.Call
	}
	return nil
}

// Part is a run of up to 64 tasks that one process submitted in a row. It stays valid while entries are
// applied, so that millions of tasks can be listed bit by bit. It has nothing to do with the parts of a
// result.
type Part struct {
	job *State
	key chunkKey
}

// Parts cover all unfinished tasks, in the order of Tasks.
func (s *State) Parts() (all []Part) {
	for _, k := range s.tasks.sortedChunks() {
		all = append(all, Part{s, k})
	}
	return all
}

// Job is the job that the part is of.
func (p Part) Job() *State { return p.job }

// Follows reports whether two parts are of the same process and job, in either order.
func (p Part) Follows(q Part) bool { return p.job == q.job && p.key.proc == q.key.proc }

// Tasks yields the part's tasks that are still unfinished, the oldest first.
func (p Part) Tasks(yield func(*Task) bool) {
	if c := p.job.tasks.chunks[p.key]; c != nil {
		for _, t := range c.slots {
			if t != nil && !yield(t) {
				return
			}
		}
	}
}

// Records counts the records of a job.
type Records struct{ Objects, Streams, Lineage, Actors int }

// Records counts what is kept besides the unfinished tasks.
func (s *State) Records() Records {
	return Records{s.objects.n, len(s.streams), len(s.lineage), len(s.actors)}
}
