package drill

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// The invariants, as failures name them.
const (
	invariantSilence = "a short silence changes no result"
	invariantLoss    = "a job survives the loss of a peer"
	invariantLaptop  = "a laptop owns nothing"
	invariantScript  = "a script runs in the cluster, one copy at a time"
	invariantNames   = "a name has one actor"
	invariantKeys    = "the directory takes no answer back"
	invariantKept    = "a job with a log takes no value back"
	invariantDisk    = "a peer catches up when its disk has room"
	invariantIdle    = "what a program has held is free after its end"
)

func (r *run) invariant() string {
	if len(r.losses()) == 0 {
		return invariantSilence
	}
	return invariantLoss
}

// checkProgress waits for the program's end, and brings the victims back.
func (r *run) checkProgress() {
	if !r.noted(noteEnded) && r.excused(excuseJobEnds, r.stoppedDriver()) {
		r.wait(0.1, 2)
		r.restart()
		r.checkWithoutDriver()
		return
	}
	stillWaits := len(r.down) > 0 && !r.await(4, func() bool { return r.noted(noteEnded) })
	if stillWaits && r.excused(excuseNoQuorum, r.mayWait()) {
		r.restart()
	}
	if !r.awaitEnd() {
		row, err := r.jobRow()
		r.t.Errorf("%s: the program does not end; it waits for %s; its job is %s (%s, %v)",
			r.invariant(), r.unanswered(), row.State, row.Reason, err)
	}
	r.restart()
}

// checkWithoutDriver sees that the cluster goes on after the driver's machine has stopped. The calls of a detached job
// finish, any other job's calls end, and every peer runs a new program's task.
func (r *run) checkWithoutDriver() {
	r.Meet()
	var row ipc.JobRow
	var err error
	isSettled := r.await(8, func() bool {
		row, err = r.jobRow()
		if !r.start.detached {
			return row.State != ipc.JobRunning
		}
		return err == nil && row.State != ipc.JobUnknown && row.Finished+row.Failed >= row.Tasks
	})
	if !isSettled {
		r.t.Errorf("%s: without its driver, the job stays at %+v, %v", invariantLoss, row, err)
	}
	for _, at := range r.servers {
		there := square.Options(raygo.Strategy(raygo.NodeAffinity(r.ID(at), false)))
		r.must("run a new program's task at "+at, r.visit(r.Address(r.servers[0]), func(ctx context.Context) error {
			_, err := raygo.Get(ctx, there.Remote(ctx, Program{}, 0))
			return err
		}))
	}
}

// latest returns the notes of the program's last run, up to the end of its machine.
func (r *run) latest(about string) []note {
	alive := r.program.Journal.read(noteAlive)
	last := alive[len(alive)-1].Copy
	return slices.DeleteFunc(r.program.Journal.read(about), func(n note) bool {
		return n.Copy != last || (!r.driverEnded.IsZero() && !n.Time.Before(r.driverEnded))
	})
}

func (r *run) unanswered() (waits []string) {
	for _, name := range r.drill.Uses {
		if n := len(r.latest(name)); n < rounds {
			waits = append(waits, fmt.Sprintf("%s#%d", name, n))
		}
	}
	return waits
}

// copies returns the first note of each turn in which one copy of the program ran.
func (r *run) copies() []note {
	return slices.CompactFunc(r.program.Journal.read(noteAlive), func(a, b note) bool { return a.Copy == b.Copy })
}

// checkScript looks at where and when a submitted program ran, and at how its job has ended.
func (r *run) checkScript() {
	if !r.start.submitted {
		return
	}
	seen := map[uint64]bool{}
	for i, n := range r.copies() {
		at := r.nameOf(n.Peer)
		switch {
		case seen[n.Copy]:
			r.t.Errorf("%s: at %s the copy at %s still runs, after another has begun",
				invariantScript, r.clock(n.Time), at)
			return
		case r.kinds[at] != Server && !r.excused(excuseScriptOnLaptop, r.lostAll()):
			r.t.Errorf("%s: it runs on the laptop", invariantScript)
		case i == 0 || r.excused(excuseScriptRestarts, r.lost(r.programAt)):
		case !r.excused(excuseScriptLosesQuorum, r.lostQuorumOfScript()):
			r.t.Errorf("%s: at %s the script starts again, though its machine was not lost",
				r.invariant(), r.clock(n.Time))
		}
		seen[n.Copy] = true
	}
	if ended := r.latest(noteEnded); len(ended) == 0 || ended[0].Err != "" {
		return
	}
	var row ipc.JobRow
	var err error
	finished := r.await(4, func() bool {
		row, err = r.jobRow()
		return row.State == ipc.JobFinished || row.ProgramState == ipc.JobFinished
	})
	// A simulated peer keeps no history on disk. So the job is in no list, or only in that of a laptop that was off.
	stopped := r.struck(stops)
	isOnlyAtLaptop := err == nil && row.State == ipc.JobUnknown && r.kinds[r.nameOf(row.PeerID)] != Server &&
		slices.Contains(stopped, r.nameOf(row.PeerID))
	isForgotten := err != nil && len(stopped) > 0 || isOnlyAtLaptop && slices.Contains(stopped, r.programAt)
	if !finished && !isForgotten {
		r.t.Errorf("%s: the script has ended well, but its job is %s (%s, %v)",
			r.invariant(), row.State, row.Reason, err)
	}
}

// named returns the actors that programs have got for each name.
func (r *run) named() map[string][]string {
	actors := map[string][]string{}
	for _, n := range r.program.Journal.read(noteNamed) {
		name, id, _ := strings.Cut(n.Value, " ")
		if !slices.Contains(actors[name], id) {
			actors[name] = append(actors[name], id)
		}
	}
	return actors
}

// A lookup is another program's request for a name during a fault.
type lookup struct {
	at, name string
	err      error
}

// race has programs on both sides of a fault ask for the names that are taken, and for a new one.
func (r *run) race() {
	taken := keys(r.named())
	if len(taken) == 0 {
		return
	}
	others := without(r.servers, r.victims)
	for _, at := range append(others[:min(1, len(others))], r.victims[0]) {
		if slices.Contains(r.down, at) {
			continue
		}
		for _, name := range append(without(taken, []string{contestedName}), contestedName) {
			address := r.Address(at)
			l := &lookup{at: at, name: name}
			r.lookups = append(r.lookups, l)
			r.rivals.Go(func() {
				l.err = r.visit(address, func(ctx context.Context) error {
					return r.program.detachedCounter(ctx, name).Err()
				})
			})
		}
	}
}

// checkNames sees that all programs got one actor for a name, and that every peer can still call it.
func (r *run) checkNames() {
	r.rivals.Wait()
	for _, l := range r.lookups {
		if l.err != nil && !r.excused(excuseRegistryUndecided, l.at == newcomer) && !r.mayFailToAsk(l.at) {
			r.t.Errorf("%s: another program, at %s, asks for the name %q: %v", r.invariant(), l.at, l.name, l.err)
		}
	}
	for name, ids := range r.named() {
		if len(ids) > 1 {
			r.t.Errorf("%s: programs got the actors %v for %q", invariantNames, ids, name)
			continue
		}
		r.Meet()
		for _, at := range r.servers {
			err := r.visit(r.Address(at), func(ctx context.Context) error { return r.callByName(ctx, name, ids[0]) })
			if err != nil {
				r.t.Errorf("%s: after the fault, %q at %s: %v", invariantNames, name, at, err)
				break
			}
		}
	}
}

func (r *run) callByName(ctx context.Context, name, id string) error {
	a, err := raygo.GetActor[*counter](ctx, name)
	if err != nil {
		return err
	}
	if a.ID() != id {
		return fmt.Errorf("it is actor %s, and was %s", a.ID(), id)
	}
	answer, err := raygo.Get(ctx, countUp.Options(raygo.MaxRetries(r.program.Retries)).Remote(ctx, a, Program{}))
	most := r.mostRestarts(use{otherJob: name == foreignName})
	restarts := countIn(answer).restarts
	if restarts > 0 && name != contestedName && !r.excused(excuseActorRestarts, restarts <= most) {
		return fmt.Errorf("it counts %s, though it has lost at most %d machines", answer, most)
	}
	return err
}

// checkIdle sees that no task or bundle is left, unless the job is meant to outlive its program.
func (r *run) checkIdle() {
	if r.start.detached || r.t.Failed() {
		return
	}
	var busy []ipc.NodeRow
	idle := r.await(4, func() bool {
		var nodes ipc.Rows[ipc.NodeRow]
		r.must("list the peers", r.Ask(r.servers[0], ipc.Query{Op: ipc.QueryNodes, Detail: true}, &nodes))
		busy = slices.DeleteFunc(nodes.Rows, func(n ipc.NodeRow) bool {
			return !n.Alive || n.Free["CPU"] == n.Total["CPU"]
		})
		return len(busy) == 0
	})
	if !idle {
		row, _ := r.jobRow()
		r.t.Errorf("%s: a peer has %v free, and the job is %s", invariantIdle, busy[0].Free, row.State)
	}
}

// checkDisks sees that no peer is left with a write that fails.
func (r *run) checkDisks() {
	var status ipc.ClusterStatus
	caughtUp := r.await(3, func() bool {
		status = ipc.ClusterStatus{}
		r.must("ask for the status", r.Ask(r.servers[0], ipc.Query{Op: ipc.QueryStatus}, &status))
		return !slices.ContainsFunc(status.Warnings, func(w ipc.Warning) bool {
			return strings.HasPrefix(w.Text, "cannot write")
		})
	})
	if !caughtUp {
		r.t.Errorf("%s: %v", invariantDisk, status.Warnings)
	}
}
