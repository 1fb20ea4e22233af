package drill

import (
	"context"
	"fmt"
	"slices"
	"strings"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/ipc"
)

// The laws, as failures name them.
const (
	lawSilence = "a short silence changes no result"
	lawLoss    = "a job survives the loss of a peer"
	lawLaptop  = "a laptop owns nothing"
	lawScript  = "a script runs in the cluster, one copy at a time"
	lawNames   = "a name has one actor"
	lawIdle    = "what a program has held is free after its end"
)

func (r *run) law() string {
	if r.fault.brief {
		return lawSilence
	}
	return lawLoss
}

// lost reports whether the cluster may have given a machine up.
func (r *run) lost(name string) bool { return !r.fault.brief && slices.Contains(r.victims, name) }

// lostMajority reports whether no more than half of the peers were left.
func (r *run) lostMajority() bool {
	return !r.fault.brief && 2*len(without(r.servers, r.victims)) <= len(r.servers)
}

// lostAll reports whether no peer was left to run tasks.
func (r *run) lostAll() bool { return !r.fault.brief && len(without(r.servers, r.victims)) == 0 }

// lostDriver reports whether the program itself was lost, and nobody starts it again.
func (r *run) lostDriver() bool { return !r.start.submitted && r.lost(r.home) }

// lostProxy reports whether the program may have lost its way to another job. Its proxies run at its own
// peer. Those of a laptop's program run at its job's owner.
func (r *run) lostProxy() bool {
	return r.lost(r.programAt) || r.lostMajority() || r.kinds[r.programAt] != Server && r.lost(r.owner)
}

// mayWait reports whether the program may wait until the victims are back. A driver's own work never waits
// for one other peer, since that of a plain job does not.
func (r *run) mayWait() bool {
	asksOthers := slices.ContainsFunc(r.drill.Uses, func(name string) bool {
		return uses[name].majority || uses[name].otherJob
	})
	return r.lostAll() || r.lostMajority() && (asksOthers || r.start.submitted && r.lost(r.owner))
}

// checkProgress waits for the program's end, and brings the victims back.
func (r *run) checkProgress() {
	if r.lostDriver() && r.fault.stops {
		r.wait(0.1, 2)
		r.restart()
		return
	}
	if r.mayWait() {
		r.await(2, func() bool { return r.noted(noteEnded) })
		r.restart()
	}
	if !r.awaitEnd() {
		row, err := r.jobRow()
		r.t.Errorf("%s: the program does not end; it waits for %s; its job is %s (%s, %v)",
			r.law(), r.unanswered(), row.State, row.Reason, err)
	}
	r.restart()
}

// latest returns the notes of the program's last run.
func (r *run) latest(about string) []note {
	alive := r.program.Journal.read(noteAlive)
	last := alive[len(alive)-1].Copy
	return slices.DeleteFunc(r.program.Journal.read(about), func(n note) bool { return n.Copy != last })
}

func (r *run) unanswered() (waits []string) {
	for _, name := range r.drill.Uses {
		if n := len(r.latest(name)); n < rounds {
			waits = append(waits, fmt.Sprintf("%s#%d", name, n))
		}
	}
	return waits
}

// checkResults compares each answer with that of the run without a fault.
func (r *run) checkResults(want map[string][]note) {
	for _, n := range r.latest(noteEnded) {
		if n.Err != "" && (!n.Undecided || !r.lostMajority()) {
			r.t.Errorf("%s: the program fails at %s: %s", r.law(), r.clock(n.Time), n.Err)
		}
	}
	for _, name := range r.drill.Uses {
		wrong := slices.DeleteFunc(r.latest(name), func(n note) bool {
			return n.Value == want[name][n.Round].Value || r.mayDiffer(uses[name], n)
		})
		if len(wrong) > 0 {
			n := wrong[0]
			r.t.Errorf("%s: %d answers of %s differ; at %s round %d gives %q, not %q",
				r.law(), len(wrong), name, r.clock(n.Time), n.Round, n.Value+n.Err, want[name][n.Round].Value)
		}
	}
	if ran := len(r.program.Journal.read(noteRan)); ran > rounds && r.fault.brief {
		r.t.Errorf("%s: %d tasks without retries ran %d times", lawSilence, rounds, ran)
	}
}

// mayDiffer has all that a fault may do to an answer.
func (r *run) mayDiffer(u use, n note) bool {
	switch {
	case r.fault.brief:
		return false
	case u.otherJob && u.stateful && r.lostProxy():
		return true
	case n.Err == "":
		wasClosed := r.lostMajority() && r.lost(r.owner) // Peers close a job that has long had no owner.
		return u.stateful && (r.lost(r.host) || r.lost(r.programAt) || u.inFlight || wasClosed)
	case r.lostDriver(), r.lostAll() && !r.start.submitted:
		return true
	}
	return u.inFlight || u.noRetries && r.lost(r.host) || u.majority && n.Undecided && r.lostMajority()
}

// checkScript looks at where and when a submitted program ran, and at how its job has ended.
func (r *run) checkScript() {
	if !r.start.submitted {
		return
	}
	turns := slices.CompactFunc(r.program.Journal.read(noteAlive), func(a, b note) bool { return a.Copy == b.Copy })
	seen := map[uint64]bool{}
	for i, n := range turns {
		at := r.nameOf(n.Peer)
		switch {
		case seen[n.Copy]:
			r.t.Errorf("%s: at %s the copy at %s still runs, after another has begun", lawScript, r.clock(n.Time), at)
			return
		case r.kinds[at] != Server && !r.lostAll():
			r.t.Errorf("%s: it runs on the laptop", lawScript)
		case i > 0 && !r.lost(r.programAt) && !r.mayWait():
			r.t.Errorf("%s: at %s the script starts again, though its machine was not lost", r.law(), r.clock(n.Time))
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
	if !finished && !r.fault.stops { // a simulated peer keeps no history on disk
		r.t.Errorf("%s: the script has ended well, but its job is %s (%s, %v)", r.law(), row.State, row.Reason, err)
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
			r.rivals.Go(func() {
				err := r.visit(address, func(ctx context.Context) error {
					return r.program.detachedCounter(ctx, name).Err()
				})
				if err != nil && r.fault.brief {
					r.t.Errorf("%s: another program, at %s, asks for the name %q: %v", lawSilence, at, name, err)
				}
			})
		}
	}
}

// checkNames sees that all programs got one actor for a name, and that every peer can still call it.
func (r *run) checkNames() {
	r.rivals.Wait()
	for name, ids := range r.named() {
		if len(ids) > 1 {
			r.t.Errorf("%s: programs got the actors %v for %q", lawNames, ids, name)
			continue
		}
		r.Meet()
		for _, at := range r.servers {
			err := r.visit(r.Address(at), func(ctx context.Context) error { return r.callByName(ctx, name, ids[0]) })
			if err != nil {
				r.t.Errorf("%s: after the fault, %q at %s: %v", lawNames, name, at, err)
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
	count, err := raygo.Get(ctx, countUp.Options(raygo.MaxRetries(r.program.Retries)).Remote(ctx, a, Program{}))
	keepsState := name != contestedName && !r.lost(r.host) && !r.lostMajority()
	if err == nil && keepsState && !strings.HasSuffix(count, " 0 restarts") {
		return fmt.Errorf("it counts %s, though its machine was not lost", count)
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
		r.t.Errorf("%s: a peer has %v free, and the job is %s", lawIdle, busy[0].Free, row.State)
	}
}
