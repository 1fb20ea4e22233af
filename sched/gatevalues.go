package sched

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// valueUse says which of a worker's reports may rely on a medium value that it has stored.
type valueUse uint8

const (
	// justPut: any report may.
	justPut valueUse = iota
	// argumentOfOne: the value is an argument of a call, and nobody has a ref to it. Only the report of the task that
	// has made that call may rely on it.
	argumentOfOne
	// argumentOfMany: further calls have got the same value, so again any report may.
	argumentOfMany
)

// unaskedValues are the medium values of one worker that may lack a second copy, and for which no report waits yet.
//
// Invariant: a value is in uses, and in exactly one of forAll and forOne. It is in forOne[uses[id].caller] if and only
// if its use is argumentOfOne. No set in forOne is empty.
type unaskedValues struct {
	uses   map[model.ObjectID]unaskedValue
	forAll map[model.ObjectID]bool
	forOne map[model.TaskID]map[model.ObjectID]bool
}

type unaskedValue struct {
	use valueUse
	// caller is set for argumentOfOne.
	caller model.TaskID
}

func newUnaskedValues() unaskedValues {
	return unaskedValues{
		uses: map[model.ObjectID]unaskedValue{}, forAll: map[model.ObjectID]bool{},
		forOne: map[model.TaskID]map[model.ObjectID]bool{},
	}
}

func (u *unaskedValues) len() int { return len(u.uses) }

// put adds a value that the worker has stored.
func (u *unaskedValues) put(id model.ObjectID) { u.set(id, unaskedValue{use: justPut}) }

// passedBy notes that a task has made a call with a value as its argument.
func (u *unaskedValues) passedBy(id model.ObjectID, caller model.TaskID) {
	if v, ok := u.uses[id]; ok && v.use == justPut {
		u.set(id, unaskedValue{use: argumentOfOne, caller: caller})
	}
}

// reused notes that further calls are to get a value.
func (u *unaskedValues) reused(id model.ObjectID) {
	if _, ok := u.uses[id]; ok {
		u.set(id, unaskedValue{use: argumentOfMany})
	}
}

func (u *unaskedValues) set(id model.ObjectID, v unaskedValue) {
	u.remove(id)
	u.uses[id] = v
	if v.use != argumentOfOne {
		u.forAll[id] = true
		return
	}
	if u.forOne[v.caller] == nil {
		u.forOne[v.caller] = map[model.ObjectID]bool{}
	}
	u.forOne[v.caller][id] = true
}

// remove drops a value, if it is there.
func (u *unaskedValues) remove(id model.ObjectID) {
	v := u.uses[id]
	delete(u.uses, id)
	if v.use != argumentOfOne {
		delete(u.forAll, id)
		return
	}
	delete(u.forOne[v.caller], id)
	if len(u.forOne[v.caller]) == 0 {
		delete(u.forOne, v.caller)
	}
}

// neededBy lists the values on which a task's report may rely. If the report has a ref inside, that may lead to any.
func (u *unaskedValues) neededBy(task model.TaskID, hasRefs bool) []model.ObjectID {
	if hasRefs {
		return slices.SortedFunc(maps.Keys(u.uses), model.ByObjectID)
	}
	ids := slices.AppendSeq(slices.Collect(maps.Keys(u.forOne[task])), maps.Keys(u.forAll))
	slices.SortFunc(ids, model.ByObjectID)
	return ids
}
