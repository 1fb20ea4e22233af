package job

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/slab"
)

// State is the replicated state of one job: its classes, processes, tasks, objects and actors.
// Other packages may read its exported fields and those of its records, but only Apply writes them.
// It is not safe for concurrent use.
type State struct {
	ID model.JobID
	Start
	Progress

	// mode is what decisions go by. Start.Detached and Progress.Program only carry it in the log.
	mode Mode

	// Load is the sum of what the job's records take of the owner's memory. It is updated with
	// every record, and Check compares it with a recount.
	Load Load

	// Excess is the part of Load that comes from calls which were submitted while the job already
	// had too many (Submit.Excess). Only its Calls and Args are used.
	Excess Load

	// classes has the class with number n at index n-1. The element of a class that Undefine has
	// dropped is nil, and its number is in vacant until Define uses it again.
	classes []*Class
	vacant  []uint32

	// plain is true as long as every class that was ever defined has plain options, which peers of
	// every release understand. It never becomes true again.
	plain bool

	// extended is true once the log has an entry that 0.2.0 did not know. Snapshots then end their
	// classes with an Undefine, which is part of their stored form.
	extended bool

	// procs are the attached processes. The record of a driver's first process may stay after that
	// process has ended, to keep what it held: see State.leave.
	procs map[model.ProcID]*Proc
	// visitors counts the records in procs that are visitors: see Visiting.
	visitors int

	// tasks are the tasks that are not settled. A settled task that an executor still has is in
	// lingering instead.
	tasks *index[*Task]

	// objects has a record for each object that is needed, or that lineage refers to.
	objects *index[*Object]

	// streams and lineage are keyed by the ID of the task that they describe. Both may outlive that
	// task.
	streams map[model.TaskID]*stream
	lineage map[model.TaskID]*lineage

	// actors has the living actors, and the dead ones whose handle or creation task still has a
	// record.
	actors map[model.TaskID]*Actor

	// named and created are indexes of the living actors. named finds one by its name, and created
	// finds those that have a given actor as their Creator.
	named   map[actorName]*Actor
	created map[model.TaskID][]*Actor

	// keptAlive counts the living actors and the unremoved placement groups that have the option
	// KeepAlive. The job outlasts its program while this is above zero.
	keptAlive int

	// lastGiver caches the last answer of Giver's search, because IDs come in runs from one
	// process.
	lastGiver model.ProcID

	groups groups

	// given has exactly the tasks whose At is set, in no order. Task.slot is a task's index in it.
	given []*Task

	// lingering are those tasks in given that are settled already, for example by a cancel. Each
	// stays here until its executor reports that the attempt has ended, or is lost.
	lingering []*Task

	// copiesAt lists, for each holder, the objects that have it in Copies.Holders. So the loss of a
	// peer needs no search of all objects.
	copiesAt map[string]map[model.ObjectID]*Object

	// rebuilding has, by task, the indices of objects that were lost and have no new value yet. Each of
	// them has a record.
	rebuilding map[model.TaskID]map[uint32]bool

	// reruns has the unfinished tasks that are Rebuilt.
	reruns map[*Task]bool

	// out collects the results of the entry that is being applied. quiet is set during Replay,
	// whose results nobody reads, so that none are collected.
	out   []Result
	quiet bool

	// These work lists are empty between entries: sweep drains them at the end of each Apply. They
	// replace recursion, because chains of objects can be millions long.
	//
	// unneeded has objects that may have lost their last hold. doomed has tasks with an argument
	// that has failed. rebuilt has tasks that were just made from lineage, whose own arguments may
	// be lost too.
	unneeded []*Object
	doomed   []doom
	rebuilt  []*Task

	// overs and notes allocate the two most frequent results in batches.
	overs slab.Of[Over]
	notes slab.Of[msg.Notify]
}

// Progress is the part of the state that is about the job as a whole, and that changes while it
// runs.
type Progress struct {
	// Owner is the peer that appends entries, and Term is the term in which it was elected. Former
	// is the owner before it, or "" if there was none. Elect sets all three.
	Owner  string
	Term   uint64
	Former string

	// Shared is true once the owner has met another peer. From then on objects can be lost with a
	// peer, so the job keeps lineage.
	Shared bool

	// DriverLeft is true once the process of the job's first driver has gone.
	DriverLeft bool

	// setbacks counts how often an object has lost its value or its last copy. No snapshot has it.
	setbacks uint64

	// Finished and Failed count the tasks that have succeeded and failed so far. See Task.countEnd.
	Finished, Failed int

	// Kept counts the objects whose Object.Kept is set.
	Kept int

	// LineageFull is true once the lineage of some task was not kept because of MaxLineage. It
	// serves only to explain why a lost object cannot be made again.
	LineageFull bool

	// Retained is the size of the stored objects that are kept only because lineage needs them. It
	// is the sum of all Copies.Retained, and at most MaxRetained.
	Retained uint64

	// Program says how the job's program has ended, if the job goes on without it to host detached
	// actors and placement groups. It is nil until then.
	Program *ProgramEnded
}

// Load is what a job takes of its owner's memory.
type Load struct {
	// Calls counts the unfinished tasks. An actor whose constructor has returned does not count.
	Calls int

	// Args is the size of those tasks' encoded arguments, in bytes.
	Args int64

	// Values is the size of the values that are kept in the state and not in an object store.
	Values int64

	// Lineage is the size of the calls that are kept to make lost objects again. It is at most
	// MaxLineage.
	Lineage int64
}

// Class is a function with its options.
type Class struct {
	Define

	// Number identifies the class in entries and records. It starts at 1.
	Number uint32

	// Pending counts the class's unfinished tasks, as Load.Calls does. A class is not dropped while
	// it has any.
	Pending int

	// Soft is where the owner attaches its own record of the class. It is not logged, and Apply
	// never reads it.
	Soft any

	// role, results and recovery are the three ways in which classes differ. Define chooses them
	// from the options.
	role     role
	results  resultKind
	recovery recovery
}

// New returns the state before the first entry.
func New(id model.JobID) *State {
	return &State{
		ID: id, plain: true,
		procs: map[model.ProcID]*Proc{}, tasks: newIndex[*Task](id), objects: newIndex[*Object](id),
		streams: map[model.TaskID]*stream{}, lineage: map[model.TaskID]*lineage{},
		groups: newGroups(), reruns: map[*Task]bool{},
		copiesAt: map[string]map[model.ObjectID]*Object{}, rebuilding: map[model.TaskID]map[uint32]bool{},
		actors: map[model.TaskID]*Actor{}, named: map[actorName]*Actor{}, created: map[model.TaskID][]*Actor{},
	}
}

// Emptied returns a state of the same job and mode that has no records.
func (s *State) Emptied() *State {
	empty := New(s.ID)
	empty.mode = s.mode
	return empty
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

// emit adds a result of the entry that is being applied.
func (s *State) emit(r Result) {
	if !s.quiet {
		s.out = append(s.out, r)
	}
}

// doom is a task that must fail because an argument has failed. why is that argument's failure.
type doom struct {
	task *Task
	why  msg.Value
}

// sweep drains the work lists at the end of an entry. It has rebuilt tasks wait for their arguments,
// fails the tasks whose arguments failed, and frees the objects that nothing needs.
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

func failure(code model.Code, format string, args ...any) msg.Value {
	return msg.Fail(model.Fail(code, format, args...))
}

func (e *Start) apply(s *State) {
	s.Start = *e
	if e.Detached {
		s.ChangeMode(detaches)
	}
}

func (e *Elect) apply(s *State) { s.Former, s.Owner, s.Term = s.Owner, e.Peer, e.Term }

func (*Share) apply(s *State) { s.Shared = true }

// Drained is the Reason of the PeerLost for a peer that had announced a drain. It is part of the log's format.
const Drained = "it left in a drain"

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
	creations := slices.DeleteFunc(slices.Clone(given), func(t *Task) bool { return t.options().Actor == nil })
	for _, t := range slices.Concat(creations, given) {
		if t.At == e.Peer { // else it has ended with one before it
			why := model.Fail(model.CodePeerDied, "peer %s, which had it, is gone: %s", e.Peer, e.Reason)
			if e.Reason == Drained {
				why.Reason = model.ReasonDrained
			}
			t.ended(&End{Peer: e.Peer, TaskResult: msg.TaskResult{Status: model.StatusDied, Failure: why}})
		}
	}
}
