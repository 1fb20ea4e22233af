package inspect

import (
	"maps"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/sched"
)

// The peers answer at different moments, while tasks move between them. So that the total is exact all the same, a
// job's owner counts every task, and those at other peers as SUBMITTED_TO_WORKER. An executor only moves the tasks that
// it has from that state to their true one, and so its own count of that state is negative.

var submitted = model.SubmittedToWorker.String()

// eachCount calls live for the unfinished tasks of each class and done for each tally. A class is a function
// with its options, and a tally counts ended attempts. It leaves out what a linked peer reports instead. It holds the
// peer's lock throughout, so the counts agree.
func (in *Inspector) eachCount(
	q *ipc.Query, job model.JobID, live func(*history.Class, *ipc.FunctionRow), done func(*history.Tally),
) {
	in.state.Lock()
	defer in.state.Unlock()
	linked := in.answering(q)
	for _, k := range in.core.Census(time.Now()) {
		cl := in.state.Class(k.Class)
		if cl == nil || cl.Def.Options.NoEvents || !job.IsZero() && cl.Job != job {
			continue
		}
		if row := liveRow(&k, linked[k.Keeper]); len(row.States) > 0 || row.Rerunning > 0 {
			row.JobID = cl.Job.String()
			live(cl, &row)
		}
	}
	in.book.Tallies(func(t *history.Tally) {
		if !linked[t.Keeper] && t.IsOf(job) {
			done(t)
		}
	})
}

// answering returns the linked peers that are asked the same question. The loop is held.
func (in *Inspector) answering(q *ipc.Query) map[string]bool {
	if q.Client == "" {
		return in.state.Linked()
	}
	peers := map[string]bool{q.Client: true}
	for _, p := range in.state.Offers() {
		peers[p.Peer] = true
	}
	return peers
}

// liveRow counts unfinished tasks. isCounted says that another peer counts them too.
func liveRow(k *sched.ClassCount, isCounted bool) ipc.FunctionRow {
	states, all := map[string]int{}, 0
	for s, tasks := range k.States {
		states[model.TaskState(s).String()] = tasks
		all += tasks
	}
	for _, tasks := range k.Away {
		states[submitted] += tasks
		all += tasks
	}
	if isCounted {
		states[submitted] -= all
		all = 0
	}
	if k.Rerun {
		return ipc.FunctionRow{FuncName: k.Function, Rerunning: all}
	}
	maps.DeleteFunc(states, isNone)
	return ipc.FunctionRow{FuncName: k.Function, States: states, Ran: k.Ran}
}

func isNone(_ string, tasks int) bool { return tasks == 0 }

// settleStates mends the sum of all peers' counts if executors have moved more tasks than the owner had given out.
// Those tasks were still queued when the owner answered, or else had ended or were not submitted yet.
func settleStates(states map[string]int) {
	take := func(s model.TaskState) {
		if taken := min(-states[submitted], states[s.String()]); taken > 0 {
			states[s.String()] -= taken
			states[submitted] += taken
		}
	}
	take(model.PendingNodeAssignment)
	for s := model.Finished; s > model.PendingArgsAvail; s-- {
		take(s - 1)
	}
	maps.DeleteFunc(states, isNone)
}
