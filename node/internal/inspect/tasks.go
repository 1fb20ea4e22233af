package inspect

import (
	"slices"
	"strconv"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/sched"
)

// taskRows returns one page of the tasks that this peer reports. The total counts every match, on
// any page.
func (in *Inspector) taskRows(a *Asker, q *ipc.Query) (*ipc.Rows[ipc.TaskRow], error) {
	f, err := newFilter[ipc.TaskRow](q)
	if err != nil {
		return nil, err
	}
	l := &taskList{in: in, filter: f, pick: pick{most: f.limit}}
	in.state.Lock()
	l.away = in.answering(q)
	in.state.Unlock()
	if l.order, err = orderOf(q); err != nil {
		return nil, err
	}
	if l.after, err = parsePage(q.Page); err != nil {
		return nil, err
	}
	f.redact, f.rows.Peers = in.redactTasks(a), in.alone()
	l.plan(in.id)
	before, counted := in.countEnded(l.job, l.away)
	l.unfinished()
	l.ended(in.book, before)
	f.rows.Forgotten = max(counted-l.listed, 0)
	l.cut()
	l.waiting()
	l.cut()
	for i := range l.kept {
		f.rows.Rows = append(f.rows.Rows, l.kept[i].record.Row(in.id))
	}
	in.addReasons(f.rows.Rows, l.kept)
	for i := range f.rows.Rows {
		f.redact(&f.rows.Rows[i])
	}
	f.rows.Truncated = f.rows.Total > len(f.rows.Rows)
	if l.more {
		f.rows.Next = l.kept[len(l.kept)-1].at.page()
	}
	return &f.rows, nil
}

// taskList is a page that is being put together.
type taskList struct {
	in *Inspector
	*filter[ipc.TaskRow]
	pick
	// tests are the conditions that can be checked on an attempt without building its row: see plan.
	tests []func(*history.Attempt) bool
	// byClass says that the conditions are met by all tasks of a class and state, or by none.
	byClass bool
	// byGroup says that they are met by all attempts of a history.Cohort, or by none.
	byGroup bool
	// byOwner says that neither the conditions nor the order depend on what only an executor knows. The owner then
	// lists the tasks that are at other peers too, so that none is missed on its way there or back.
	byOwner bool
	away    map[string]bool // the other peers that are asked

	task   model.TaskID // from a task_id filter, if any
	parent model.TaskID // from a parent_task_id filter
	job    model.JobID  // from a job_id filter
	listed int          // the job's ended attempts that the book still has

	waits bool // some unplaced tasks may match
	// class caches the class of the last task that record was given.
	class *history.Class
}

// admits reports whether an attempt meets all conditions.
func (l *taskList) admits(r *history.Attempt) bool {
	for _, test := range l.tests {
		if !test(r) {
			return false
		}
	}
	if len(l.conditions) == 0 {
		return true
	}
	row := r.Row(l.in.id)
	return l.meets(&row)
}

// take counts an attempt if it is wanted, and may put it on the page.
func (l *taskList) take(r *history.Attempt) (full bool) {
	if !l.admits(r) {
		return false
	}
	l.rows.Total++
	return l.pick.add(r)
}

// countEnded returns how many attempts the book ever got, and how many of them this peer reports
// for the job. A zero job means all.
func (in *Inspector) countEnded(job model.JobID, away map[string]bool) (ever, told int) {
	totals := in.book.Tallies(func(t *history.Tally) {
		if !away[t.Keeper] && t.IsOf(job) {
			told += t.Attempts()
		}
	})
	return totals.Ever, told
}

// forgotten counts the attempts that this peer would report, but has dropped.
func (in *Inspector) forgotten(job model.JobID, away map[string]bool) int {
	ever, told := in.countEnded(job, away)
	none := func(*history.Attempt) bool { return false }
	l := &taskList{filter: &filter[ipc.TaskRow]{}, job: job, away: away, byGroup: true}
	l.tests = append(l.tests, none)
	l.ended(in.book, ever)
	return max(told-l.listed, 0)
}

// unfinished takes the placed tasks. It counts the others by class if the filters allow that.
func (l *taskList) unfinished() {
	in := l.in
	in.state.Lock()
	defer in.state.Unlock()
	in.core.Placed(func(v *sched.TaskView) {
		if v.NoEvents || l.away[v.Peer] && (!l.byOwner || v.Keeper != "") {
			return
		}
		r := l.record(v)
		if !l.byOwner || !l.away[v.Keeper] {
			l.take(&r)
		} else if l.admits(&r) { // The owner counts it, but this row says more.
			l.pick.add(&r)
		}
	})
	l.waits = !l.byClass
	if !l.byClass {
		return
	}
	for _, k := range in.core.Census(time.Now()) {
		cl := in.state.Class(k.Class)
		if cl == nil || cl.Def.Options.NoEvents {
			continue
		}
		for s, tasks := range k.Waiting {
			r := history.Attempt{
				Task: model.NewTaskID(cl.Job, 0, 0), Class: cl, Function: k.Function, State: model.TaskState(s),
				Rerun: k.Rerun,
			}
			if tasks > 0 && l.admits(&r) {
				l.rows.Total += tasks
				l.waits = true
			}
		}
	}
}

// waiting takes the tasks that are not placed yet. If they are already counted, it stops when the
// page is full.
func (l *taskList) waiting() {
	if l.byClass && l.order.byDuration && l.last != nil && l.last.at > 0 { // the page is full of those that began
		l.more = l.more || l.waits
		return
	}
	if !l.waits {
		return
	}
	in := l.in
	in.state.Lock()
	defer in.state.Unlock()
	parts := in.core.Parts()
	slices.Reverse(parts)
	for i, full := 0, false; i < len(parts); i++ {
		if full && parts[i].Follows(parts[i-1]) {
			continue // they are older
		}
		full = false
		in.core.Unplaced(parts[i], func(v *sched.TaskView) {
			if !l.parent.IsZero() && v.Parent.IsZero() { // a driver's tasks never have a parent
				full = true
				return
			}
			if v.NoEvents {
				return
			}
			r := l.record(v)
			if !l.byClass {
				l.take(&r)
			} else if l.admits(&r) && l.pick.add(&r) {
				full = true
			}
		})
		if (i+1)%(tasksAtOnce/64) == 0 {
			in.yield()
		}
	}
}

// ended takes the attempts before number end. Later ones have just been taken as unfinished.
func (l *taskList) ended(b *history.Book, end int) {
	b.Blocks(end, func(d *history.Digest, read func() []history.Attempt) bool {
		if d != nil && l.countBlock(d) {
			return true
		}
		records := read()
		for i := range records {
			if r := &records[i]; l.lists(r) {
				l.listed++
				l.take(r)
			}
		}
		return true
	})
}

// lists reports whether an attempt is of the job asked for, and no other peer reports it.
func (l *taskList) lists(r *history.Attempt) bool {
	return !r.IsLeftTo(l.away) && (l.job.IsZero() || r.Task.Job() == l.job)
}

// countBlock counts a block by its digest. It reports false, and counts nothing, if the block
// must be read: it may have rows of the page, or the digest cannot tell what meets the conditions.
func (l *taskList) countBlock(d *history.Digest) bool {
	if d.Groups == nil {
		return false
	}
	none := !l.parent.IsZero() && !d.Parents.Covers(l.parent) || !l.task.IsZero() && !d.Tasks.Covers(l.task)
	listed, wanted := 0, 0
	for i := range d.Groups {
		g := &d.Groups[i]
		if !l.lists(&g.First) {
			continue
		}
		if !none && !l.byGroup {
			return false
		}
		listed += g.Count
		if !none && l.admits(&g.First) {
			wanted += g.Count
		}
	}
	switch span := l.order.span(d); {
	case wanted == 0:
	case l.after != nil && span.First > l.after.at: // on pages before this one
	case l.last != nil && span.Last < l.last.at:
		l.more = true
	default:
		return false
	}
	l.listed += listed
	l.rows.Total += wanted
	return true
}

// record is attemptOf with the task's class. The loop is held.
func (l *taskList) record(v *sched.TaskView) history.Attempt {
	if l.class == nil || l.class.ID != v.Class {
		l.class = l.in.state.Class(v.Class)
	}
	return attemptOf(v, l.class)
}

// attemptOf is an unfinished task in the form of an ended one.
func attemptOf(v *sched.TaskView, cl *history.Class) history.Attempt {
	r := history.Attempt{
		Task: v.ID, Parent: v.Parent, Class: cl, Function: v.Function, Created: history.Nanos(v.Created),
		Started: history.Nanos(v.Started), Number: v.Attempt, Depth: int32(v.Depth), PID: int32(v.PID), State: v.State,
		Actor: v.Actor, Rerun: v.Rerun,
	}
	if v.Peer != "" {
		peer := v.Peer
		r.Peer = &peer
	}
	return r
}

// addReasons adds to the rows of unfinished tasks their progress, or why they wait.
func (in *Inspector) addReasons(rows []ipc.TaskRow, kept []picked) {
	var wait []int
	for i := range kept {
		if !kept[i].record.State.Done() {
			rows[i].Progress = in.book.Progress(kept[i].record.Task)
			rows[i].Awaits = in.book.Awaits(kept[i].record.Task)
		}
		if kept[i].record.State < model.Running {
			wait = append(wait, i)
		}
	}
	for part := range slices.Chunk(wait, reasonsAtOnce) {
		in.state.Lock()
		for _, i := range part {
			if v, ok := in.core.Task(kept[i].record.Task); ok && v.Attempt == kept[i].record.Number {
				rows[i].Reason = v.Reason
			}
		}
		in.state.Unlock()
	}
}

// reasonsAtOnce is how many tasks addReasons handles in one hold of the loop.
const reasonsAtOnce = 100

// executorColumns are those in which an executor's row of an unfinished task may differ from its owner's.
var executorColumns = []string{"state", "worker_pid", "start_time", "progress", "reason", "awaits"}

// plan turns conditions into tests on attempts where it can, because building a row takes a hundred
// times as long. It also notes whether whole classes or groups can be counted at once.
func (l *taskList) plan(self string) {
	conditions := l.conditions
	l.conditions, l.byClass, l.byGroup, l.byOwner = nil, true, true, !l.order.byDuration
	for _, c := range conditions {
		switch c.column {
		case "func_name", "function", "state", "job_id", "error_type", "peer_id", "worker_pid", "retried", "rerun":
		case "attempt", "depth":
			l.byClass = false
		default:
			l.byClass, l.byGroup = false, false
		}
		l.byOwner = l.byOwner && !slices.Contains(executorColumns, c.column)
		switch { // a malformed ID is harmless: its test matches nothing
		case c.not:
		case c.column == "job_id":
			l.job, _ = model.ParseJobID(c.value)
		case c.column == "task_id":
			l.task, _ = model.ParseTaskID(c.value)
		case c.column == "parent_task_id":
			l.parent, _ = model.ParseTaskID(c.value)
		}
		switch is := testOf(c, self); {
		case is == nil:
			l.conditions = append(l.conditions, c)
		case c.not:
			l.tests = append(l.tests, func(r *history.Attempt) bool { return !is(r) })
		default:
			l.tests = append(l.tests, is)
		}
	}
}

func testOf(c condition, self string) func(*history.Attempt) bool {
	switch c.column {
	case "func_name":
		return func(r *history.Attempt) bool { return r.Function == c.value }
	case "function":
		return func(r *history.Attempt) bool { return r.Original() == c.value }
	case "retried":
		return func(r *history.Attempt) bool { return strconv.FormatBool(r.Retried) == c.value }
	case "rerun":
		return func(r *history.Attempt) bool { return strconv.FormatBool(r.Rerun) == c.value }
	case "state":
		return func(r *history.Attempt) bool { return r.State.String() == c.value }
	case "error_type":
		return func(r *history.Attempt) bool { return r.ErrorType() == c.value }
	case "peer_id":
		return func(r *history.Attempt) bool {
			return r.Peer == nil && self == c.value || r.Peer != nil && history.PeerID(*r.Peer) == c.value
		}
	case "job_id":
		job, err := model.ParseJobID(c.value)
		return func(r *history.Attempt) bool { return err == nil && r.Task.Job() == job }
	case "task_id":
		task, err := model.ParseTaskID(c.value)
		return func(r *history.Attempt) bool { return err == nil && r.Task == task }
	case "actor_id":
		actor, err := model.ParseTaskID(c.value)
		return func(r *history.Attempt) bool { return (err == nil || c.value == "") && r.Actor == actor }
	case "number":
		return isNumber(c.value, func(r *history.Attempt) int { return int(r.Task.Seq()) })
	case "parent_task_id":
		parent, err := model.ParseTaskID(c.value)
		return func(r *history.Attempt) bool { return (err == nil || c.value == "") && r.Parent == parent }
	case "worker_pid":
		return isNumber(c.value, func(r *history.Attempt) int { return int(r.PID) })
	case "attempt":
		return isNumber(c.value, func(r *history.Attempt) int { return int(r.Number) })
	case "depth":
		return isNumber(c.value, func(r *history.Attempt) int { return int(r.Depth) })
	}
	return nil
}

func isNumber(text string, of func(*history.Attempt) int) func(*history.Attempt) bool {
	k, err := strconv.Atoi(text)
	return func(r *history.Attempt) bool { return err == nil && of(r) == k }
}
