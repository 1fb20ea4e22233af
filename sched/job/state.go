package job

import (
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/internal/slab"
	"github.com/raygo/raygo/sched/msg"
)

// State is all that is true of one job. Others read its exported fields, and those of its records;
// only Apply writes them. It is not safe for concurrent use.
type State struct {
	ID raygo.JobID
	Start
	Progress
	Load   Load
	Excess Load // of Load, the calls that came when the job had too many already

	classes  []*Class // by number, from 1; nil for those in vacant
	vacant   []uint32
	plain    bool // all of them are
	extended bool // see Extended
	procs    map[raygo.ProcID]*Proc
	tasks    *index[*Task] // unfinished
	objects  *index[*Object]
	streams  map[raygo.TaskID]*stream
	lineage  map[raygo.TaskID]*lineage

	actors  map[raygo.TaskID]*Actor
	named   map[actorName]*Actor      // living ones
	created map[raygo.TaskID][]*Actor // living ones, by Creator

	keptAlive int          // see KeptAlive
	lastGiver raygo.ProcID // spares Giver a search

	groups groups

	given []*Task // tasks that an executor has, in no order
	// of them, those that are settled: their executors have yet to stop them
	lingering []*Task
	copiesAt  map[string]map[raygo.ObjectID]*Object // by holder

	// rebuilding has, by task, the indices of objects that were lost and have no new value yet. Each of
	// them has a record.
	rebuilding map[raygo.TaskID]map[uint32]bool

	// These last for one Apply. The lists stand in for recursion, since chains of objects can be
	// millions long.
	out      []Result
	quiet    bool // nobody reads the results
	unneeded []*Object
	doomed   []doom
	rebuilt  []*Task // whose arguments may be lost too

	overs slab.Of[Over]
	notes slab.Of[msg.Notify]
}

// Progress is what changes about a job as a whole.
type Progress struct {
	Owner            string // the peer that appends the entries
	Term             uint64
	Former           string // the owner before it
	Shared           bool   // there has been another peer, so objects can be lost
	DriverLeft       bool   // a detached job's first driver is gone
	Finished, Failed int    // tasks
	Kept             int    // objects that the job itself holds
	LineageFull      bool   // some lineage was not kept for want of room
	Retained         uint64 // stored bytes that are kept only for lineage

	Program *ProgramEnded // how it has ended, if the job stays as a host; else nil
}

// Load is what a job takes of its owner's memory.
type Load struct {
	Calls   int   // unfinished
	Args    int64 // bytes of their arguments
	Values  int64 // bytes of values that are not in the object store
	Lineage int64 // bytes kept to make lost objects again
}

// Class is a function with its options.
type Class struct {
	Define
	Number  uint32 // by which entries name it
	Pending int    // its unfinished tasks
	Soft    any    // the owner's own notes; no part of the state

	role     role
	results  resultKind
	recovery recovery
}

// New returns the state before the first entry.
func New(id raygo.JobID) *State {
	return &State{
		ID: id, plain: true,
		procs: map[raygo.ProcID]*Proc{}, tasks: newIndex[*Task](id), objects: newIndex[*Object](id),
		streams: map[raygo.TaskID]*stream{}, lineage: map[raygo.TaskID]*lineage{},
		groups:   newGroups(),
		copiesAt: map[string]map[raygo.ObjectID]*Object{}, rebuilding: map[raygo.TaskID]map[uint32]bool{},
		actors: map[raygo.TaskID]*Actor{}, named: map[actorName]*Actor{}, created: map[raygo.TaskID][]*Actor{},
	}
}

// Apply changes the state by one entry and appends what follows from it to out. An entry about
// something unknown or outdated changes nothing. The state keeps arguments, values and lists of IDs
// that e points to, but not e itself.
func (s *State) Apply(e Entry, out []Result) []Result {
	s.out = out
	e.apply(s)
	s.sweep()
	out, s.out = s.out, nil
	return out
}

func (s *State) emit(r Result) {
	if !s.quiet {
		s.out = append(s.out, r)
	}
}

// doom is a task that is to fail as its argument did.
type doom struct {
	task *Task
	why  msg.Value
}

// sweep follows lost arguments, fails the tasks whose arguments failed, and frees what nothing needs.
func (s *State) sweep() {
	for {
		switch {
		case len(s.rebuilt) > 0:
			if t := pop(&s.rebuilt); !t.Settled {
				t.awaitArgs()
			}
		case len(s.doomed) > 0:
			d := pop(&s.doomed)
			d.task.failWith(d.why)
		case len(s.unneeded) > 0:
			pop(&s.unneeded).collect()
		default:
			return
		}
	}
}

func pop[T any](list *[]T) (last T) {
	n := len(*list) - 1
	last, (*list)[n] = (*list)[n], last
	*list = (*list)[:n]
	return last
}

func without[T comparable](list []T, v T) []T {
	return slices.DeleteFunc(list, func(have T) bool { return have == v })
}

func failure(code raygo.Code, format string, args ...any) msg.Value {
	return msg.Fail(raygo.Fail(code, format, args...))
}

func (e *Start) apply(s *State) { s.Start = *e }

func (e *Elect) apply(s *State) { s.Former, s.Owner, s.Term = s.Owner, e.Peer, e.Term }

func (*Share) apply(s *State) { s.Shared = true }

func (e *PeerLost) apply(s *State) {
	s.loseBundlesAt(e.Peer)
	for _, o := range s.CopiesAt(e.Peer) {
		o.dropCopy(e.Peer)
		if o.Lost() && e.Peer == s.Former {
			o.Copies.WithOwner = true
		}
	}
	for _, p := range s.Procs() {
		if p.Peer == e.Peer {
			s.leave(p, true)
		}
	}
	// Actors go first, since their end decides what becomes of their calls.
	given := s.GivenTo(e.Peer)
	lives := slices.DeleteFunc(slices.Clone(given), func(t *Task) bool { return t.options().Actor == nil })
	for _, t := range slices.Concat(lives, given) {
		if t.At == e.Peer { // else it has ended with one before it
			t.ended(&End{Peer: e.Peer, TaskResult: msg.TaskResult{
				Status:  raygo.StatusDied,
				Failure: raygo.Fail(raygo.CodePeerDied, "peer %s, which had it, is gone: %s", e.Peer, e.Reason),
			}})
		}
	}
}
