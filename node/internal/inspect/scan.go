package inspect

import (
	"runtime"

	"github.com/raygo/raygo/sched"
)

// tasksAtOnce is how many tasks a scan visits before it releases the loop. Scheduling must go on
// while somebody counts a million.
const tasksAtOnce = 4096

// objectsAtOnce is tasksAtOnce for objects, a few milliseconds. On a busy peer it takes longer than
// that to get the loop back.
const objectsAtOnce = 1 << 16

// eachTask calls f for each unfinished task, with the loop held. It releases the loop after every
// tasksAtOnce tasks.
func (in *Inspector) eachTask(f func(*sched.TaskView)) {
	in.state.Lock()
	defer in.state.Unlock()
	seen := 0
	in.core.Tasks(func(v *sched.TaskView) bool {
		if !v.State.Done() { // it ended while others had the loop
			f(v)
		}
		seen++
		if seen%tasksAtOnce == 0 {
			in.yield()
		}
		return true
	})
}

// eachObject is eachTask for objects.
func (in *Inspector) eachObject(f func(*sched.ObjectView)) {
	in.state.Lock()
	defer in.state.Unlock()
	seen := 0
	in.core.Objects(func(v *sched.ObjectView) bool {
		f(v)
		seen++
		if seen%objectsAtOnce == 0 {
			in.yield()
		}
		return true
	})
}

// yield gives the loop away for a moment.
func (in *Inspector) yield() {
	in.state.Unlock()
	runtime.Gosched()
	in.state.Lock()
}

// linked returns the peers that report their own tasks.
func (in *Inspector) linked() map[string]bool {
	in.state.Lock()
	defer in.state.Unlock()
	return in.state.Linked()
}
