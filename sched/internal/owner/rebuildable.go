package owner

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// These bound the lineage on which a medium value may rely: how many generations of tasks it has, and how many
// arguments they have in all. A copy is cheaper than more.
const (
	maxGenerations = 32
	maxAncestors   = 4096
)

// verdict says whether a task's results could be made again without the peer that runs it.
type verdict uint8

const (
	needsBackup verdict = iota
	rebuildable
	// tooLong has the results carried. They then need no lineage, so a loop that passes each result on does not
	// keep all its calls.
	tooLong
)

// judgeLineage judges a task that an executor has.
func (t *task) judgeLineage() verdict {
	o, s, opts := t.class.o, t.state, &t.class.state.Options
	hasRetry := opts.MaxRetries < 0 || int(s.Crashes) < opts.MaxRetries
	keepsLineage := hasRetry && !o.State.NoLineage && !o.State.LineageFull
	if !keepsLineage {
		return needsBackup
	}
	found := o.judgeArguments(&s.Call, s.At)
	if found == rebuildable && !t.class.runsWithout(s.At) {
		return needsBackup
	}
	return found
}

// canRebuild reports whether an object would surely be made again if a peer were lost.
func (o *Owner) canRebuild(obj *job.Object, peer string) bool {
	return o.runsWithout(obj, peer) && o.judgeArguments(o.State.CallOf(obj.ID.Task()), peer) == rebuildable
}

// judgeArguments follows a call's lineage back to values that outlast a peer.
func (o *Owner) judgeArguments(call *job.Call, peer string) verdict {
	found, ancestors, seen := rebuildable, 0, map[model.TaskID]bool{}
	generation := []*job.Call{call}
	for range maxGenerations {
		var parents []*job.Call
		for _, next := range generation {
			for _, arg := range o.storedArguments(next) {
				ancestors++
				if seen[arg.ID.Task()] || o.outlasts(arg, peer) {
					continue
				}
				seen[arg.ID.Task()] = true
				if !o.runsWithout(arg, peer) {
					found = needsBackup
				}
				if parent := o.State.CallOf(arg.ID.Task()); parent != nil {
					parents = append(parents, parent)
				}
			}
			if ancestors > maxAncestors {
				return needsBackup
			}
		}
		if len(parents) == 0 {
			return found
		}
		generation = parents
	}
	return tooLong
}

// storedArguments lists the stored values among a call's arguments and directly inside them.
func (o *Owner) storedArguments(call *job.Call) (stored []*job.Object) {
	add := func(obj *job.Object) {
		if obj != nil && obj.Bytes() != nil {
			stored = append(stored, obj.Bytes())
		}
	}
	for _, id := range slices.Concat(call.Deps, call.Pins) {
		if arg := o.State.Object(id); arg != nil {
			add(arg)
			for _, inner := range arg.Nested {
				add(o.State.Object(inner))
			}
		}
	}
	return stored
}

// outlasts reports whether an argument that no task could make again stays for lineage, at another peer. A
// large one may not, since the room for those is soon used up.
func (o *Owner) outlasts(arg *job.Object, peer string) bool {
	hasRoom := msg.IsMedium(arg.Value.Size) && o.State.Retained < job.MaxRetained/2
	if !hasRoom || arg.Lost() || o.State.CallOf(arg.ID.Task()) != nil {
		return false
	}
	if o.outlivesPowerCut() {
		return o.copies.saves.written(arg) >= safeCopies
	}
	return slices.ContainsFunc(arg.Copies.Keepers, func(keeper string) bool { return keeper != peer })
}

// runsWithout reports whether the task that made an object may run again, and fits another peer.
func (o *Owner) runsWithout(obj *job.Object, peer string) bool {
	cl := o.makerOf(obj)
	return cl != nil && !obj.Put && obj.CanBeMadeElsewhere() && cl.runsWithout(peer)
}

func (cl *Class) runsWithout(peer string) bool {
	router, ok := cl.dispatcher.(Rerouter)
	return ok && msg.Movable(&cl.state.Options) && router.FitsWithout(peer)
}
