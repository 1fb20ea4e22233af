package job

import "github.com/raygo/raygo/internal/model"

// Awaited collects all that some tasks may be waiting for, directly or through other tasks. It goes by
// what they have submitted and by the refs that they have, since a task can poll as well as block.
type Awaited struct {
	// Tasks are the unfinished tasks that were reached, in the order of their discovery.
	Tasks []*Task

	job     *State
	tasks   map[*Task]bool
	objects map[model.ObjectID]bool
	actors  map[*Actor]bool
	groups  map[model.TaskID]bool
}

// NewAwaited returns an empty set. It is valid until the next entry.
func (s *State) NewAwaited() *Awaited {
	return &Awaited{
		job: s, tasks: map[*Task]bool{}, objects: map[model.ObjectID]bool{}, actors: map[*Actor]bool{},
		groups: map[model.TaskID]bool{},
	}
}

// Add adds tasks, the makers of the refs that processes hold, and all that those may be waiting for.
func (w *Awaited) Add(tasks []*Task, holders []*Proc) {
	next := len(w.Tasks)
	w.addTasks(tasks...)
	for _, p := range holders {
		for id := range p.refs.sorted() {
			w.addRefs(id)
		}
	}
	for ; next < len(w.Tasks); next++ {
		t := w.Tasks[next]
		for child := t.child; child != nil; child = child.next {
			w.addTasks(child)
		}
		w.addRefs(t.Deps...)
		w.addRefs(t.Pins...)
		if in := t.options().Group; in != nil {
			w.groups[in.ID] = true
		}
		if a := t.actor; a != nil && !w.actors[a] { // A call waits for its actor, and for the calls before it.
			w.actors[a] = true
			w.addTasks(append(a.Calls(), a.creation)...)
		}
	}
}

func (w *Awaited) addTasks(tasks ...*Task) {
	for _, t := range tasks {
		if t != nil && !t.Settled && !t.Serves && !w.tasks[t] {
			w.tasks[t] = true
			w.Tasks = append(w.Tasks, t)
		}
	}
}

func (w *Awaited) addRefs(ids ...model.ObjectID) {
	for _, id := range ids {
		w.objects[id] = true
		w.addTasks(w.job.Task(id.Task()))
	}
}

// Size counts the tasks and refs that were visited.
func (w *Awaited) Size() int { return len(w.tasks) + len(w.objects) }

// LacksBundles reports whether a placement group is waited for.
func (w *Awaited) LacksBundles(g *PlacementGroup) bool {
	for _, waiter := range g.Waiters {
		if w.objects[waiter.Object] {
			return true
		}
	}
	return w.groups[g.ID] && !g.Whole()
}
