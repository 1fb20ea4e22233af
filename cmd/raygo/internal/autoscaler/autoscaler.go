// Package autoscaler decides which machines to add to a cluster, and which to remove. It does no I/O and has no
// clock.
//
// It never removes a machine whose peer is in the cluster. Peers leave by themselves when they are idle, so the
// cluster shrinks even if the autoscaler is dead. The minimum number of machines, Min, stay for as long as the peer
// on the autoscaler's own machine runs.
//
// The autoscaler cannot distinguish unreachable machines from a failure of its own network. So while most machines
// are unreachable, it removes only those whose peers have announced that they leave, or whose state the provider
// knows.
//
// Machines come from pools. The resources and labels of a pool's machines are learnt when one of them joins. Until
// then the pool gets a single machine for the tasks that wait.
//
// # Timeouts
//
//   - A queued machine above --min is cancelled when no task has waited for --idle-timeout.
//   - A machine that ends before it joins, or has not joined after 5 minutes outside a queue, is a failure. The
//     autoscaler then pauses for 10 seconds, doubles that up to 10 minutes, and tries one machine at a time until
//     one joins. Each SSH host has one minute to join, and a pause of its own.
//   - An unreachable machine is replaced at once if its provider reports that it has ended. It is never replaced if
//     the provider reports that it is running, or if ssh cannot reach it. If the provider does not know, the machine
//     is replaced after the grace period if its peer has crashed, and otherwise after 5 minutes at least.
package autoscaler

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// ScaleUpDelay is how long tasks must have waited before they get machines.
	ScaleUpDelay = 2 * time.Second
	// JoinTimeout is how long a machine that is not queued may stay outside the cluster.
	JoinTimeout = 5 * time.Minute
	// hostTimeout replaces JoinTimeout for an SSH host, which does not have to boot.
	hostTimeout = time.Minute
	// After a failure a pool pauses for firstPause. Each further failure doubles the pause, up to
	// longestPause.
	firstPause, longestPause = 10 * time.Second, 10 * time.Minute
)

// Resources are amounts of resources by their names, such as "CPU".
type Resources = map[string]float64

// Labels are the keys and values by which tasks select peers.
type Labels = map[string]string

// Pool is a source of machines that are alike: one SSH host, or all the jobs of Slurm.
type Pool struct {
	// Host is the SSH host. It is empty for other providers.
	Host string `json:"host,omitempty"`
	// Size is the most machines that the pool can have at once.
	Size int `json:"size"`
	// Offer is the total resources of one machine. It is nil until a machine has joined.
	Offer Resources `json:"offer,omitempty"`
	// Labels are those that its next machine will have, as learnt from the last one that joined.
	Labels Labels `json:"labels,omitempty"`
	// Drained says that an operator has taken its host out of service, so it gives no machine.
	Drained bool `json:"-"`
	// Dropped says that the user no longer lists its host. It gives no machine, and the one that it has must leave.
	Dropped bool `json:"dropped,omitempty"`

	// Failures counts the failures since a machine last joined, and Failure describes the latest.
	Failures int    `json:"failures,omitempty"`
	Failure  string `json:"failure,omitempty"`
	// Retry is the time before which the pool gives no machine, after a failure.
	Retry time.Time `json:"retry,omitzero"`
}

// Failed notes that a machine did not start. Machines that fail in one pause count once.
func (p *Pool) Failed(now time.Time, why string) {
	p.Failure = why
	if now.Before(p.Retry) {
		return
	}
	p.Retry = now.Add(backoff.After(p.Failures, firstPause, longestPause))
	p.Failures++
}

// Joined records the resources and labels of a machine that has joined, and forgets the pool's
// failures.
func (p *Pool) Joined(offer Resources, labels Labels) {
	p.Offer, p.Labels, p.Failures, p.Failure, p.Retry = offer, labels, 0, "", time.Time{}
}

// Machine is a machine that was asked for and is not removed yet.
type Machine struct {
	provider.Machine
	Pool int `json:"pool"` // an index of Cluster.Pools
	// Kept says that it is one of the Min machines, which do not leave when they are idle.
	Kept bool `json:"kept"`
	// State is what its provider last said. It is reset to Unknown while the peer is present.
	State provider.State `json:"state,omitempty"`

	// Dialling says that this machine is dialling its peer, and DialError why that has last failed.
	Dialling  bool   `json:"-"`
	DialError string `json:"-"`
	// Peer is the ID of its peer. It is empty until that has joined.
	Peer string `json:"peer_id,omitempty"`
	// Present says that its peer is alive in the cluster now.
	Present bool `json:"present"`
	// Left says that its peer has left the cluster in an orderly way.
	Left bool `json:"left,omitempty"`
	// Awaited says that its peer is silent, and that the cluster's grace period for it still runs.
	Awaited bool `json:"-"`
	// Crashed says that its peer's port began to refuse connections right after the peer's last answer.
	Crashed  bool      `json:"-"`
	Answered time.Time `json:"-"` // when its peer last answered a question
	// Free are its unused resources. It is nil while the machine takes no tasks.
	Free Resources `json:"-"`
	// Labels are its peer's. They are current only while Free is set.
	Labels Labels `json:"-"`
	// Seen is when it was last added, queued or present. Timeouts count from then.
	Seen time.Time `json:"-"`

	// Retry says that it was added after a failure of its pool.
	Retry bool `json:"retry,omitempty"`
	// Adding and Removing say that the provider has been asked to add or to remove the machine, and
	// has not finished.
	Adding   bool `json:"adding,omitempty"`
	Removing bool `json:"removing,omitempty"`
	// Unstarted says that the provider could not add it. Then it is no failure if it cannot remove it either.
	Unstarted bool `json:"unstarted,omitempty"`
}

// Demand is a number of waiting tasks, or of bundles of a placement group, that have the same
// needs.
type Demand struct {
	// Shape is the resources that each of them needs.
	Shape Resources
	// Selector is what a machine's labels must match. Fallbacks may follow after semicolons.
	Selector string
	Count    int
	// Refused says that no peer can run them, whether for their size or for another reason.
	Refused bool
	// Apart says that they are bundles which each need a new machine of their own.
	Apart bool
	// Beyond says that the demand comes from Shortfall, which has counted the present machines
	// already. Only new machines can meet it.
	Beyond bool
}

// Cluster is the state from which Decide makes a plan. The caller keeps it up to date.
type Cluster struct {
	// Min and Max bound the number of machines.
	Min int `json:"min"`
	Max int `json:"max"`
	// Idle is how long there must be no demand before a machine that is still queued is given up.
	Idle     time.Duration `json:"idle_timeout_ns"`
	Pools    []Pool        `json:"pools"`
	Machines []*Machine    `json:"machines"`

	// Grace is the cluster's grace period for silent peers. 0 means the default.
	Grace time.Duration `json:"grace_period_ns,omitempty"`

	// Demands are the tasks that wait now.
	Demands []Demand `json:"-"`
	// Since is when Demands last changed between empty and not empty.
	Since time.Time `json:"-"`
}

// CutOff reports whether more machines are silent than present, which suggests that the autoscaler
// itself has lost the network. One machine that has crashed does not count as silent. Further ones
// do, because a firewall can look like a crash of all at once.
func (c *Cluster) CutOff() bool {
	present, silent, crashed := 0, 0, 0
	for _, m := range c.Machines {
		switch {
		case m.Present:
			present++
		case m.Peer == "" || m.Left || m.Removing || m.State == provider.Ended:
		case m.Crashed:
			crashed++
		default:
			silent++
		}
	}
	return silent+max(crashed-1, 0) > present
}

// Plan is what Decide asks the caller to do.
type Plan struct {
	Add    []Addition
	Remove []Removal
	// Unfit are the demands that no peer can run, and that the machines of no pool would fit
	// either.
	Unfit []Demand
}

// Addition asks for one more machine from the pool with that index. Kept is for Machine.Kept.
type Addition struct {
	Pool int
	Kept bool
}

// Removal asks to remove a machine.
type Removal struct {
	Machine *Machine
	// Why is the reason, as a phrase that follows the machine's name in a message.
	Why string
	// Failure says that the machine did not start, which counts against its pool.
	Failure bool
}

// Decide returns the machines to add and to remove at the time now. It does not change c.
func Decide(now time.Time, c *Cluster) Plan {
	d := decision{Cluster: c, now: now, used: make([]int, len(c.Pools)), starting: make([]int, len(c.Pools))}
	d.cutOff = c.CutOff()
	kept := 0
	for _, m := range c.Machines {
		r, goes := d.removal(m)
		if goes {
			d.Remove = append(d.Remove, r)
		}
		if c.Pools[m.Pool].Dropped { // other hosts do not wait for it to leave
			continue
		}
		d.count++
		d.used[m.Pool]++
		if m.Kept {
			kept++
		}
		switch {
		case m.Peer == "" && (goes || m.Removing):
			d.starting[m.Pool]++ // whether it has failed is not known yet
		case m.Peer == "":
			d.expect(m.Pool)
		case m.Present && m.Free != nil:
			d.capacities = append(d.capacities, capacity{maps.Clone(m.Free), msg.LabelsOf(m.Peer, m.Labels), true})
		}
	}
	for pool := range c.Pools {
		for ; kept < c.Min && d.mayAdd(pool); kept++ {
			d.add(pool, true)
		}
	}
	if now.Sub(c.Since) >= ScaleUpDelay {
		for _, demand := range c.Demands {
			d.serve(demand)
		}
	}
	return d.Plan
}

// decision is the working state of one call of Decide.
type decision struct {
	*Cluster
	Plan
	now time.Time
	// count is the number of machines, with those that the plan adds and those that are being removed.
	count int
	// used counts those machines by pool, and starting counts those of them that have not joined.
	used, starting []int
	// capacities has what is still free on each machine that takes tasks, or that is expected and of known size.
	capacities []capacity
	// cutOff is what Cluster.CutOff reports.
	cutOff bool
	// probing says that a machine of unknown size is on its way. No other of unknown size is added for demand
	// meanwhile.
	probing bool
}

// capacity is the resources that are still free on one machine, with the labels that decide which tasks
// may use them.
type capacity struct {
	free   Resources
	labels Labels
	// present says that the machine has joined, and is not merely expected.
	present bool
}

// nextLabels returns the labels that the pool's next machine will have. A placeholder stands for
// its peer's ID, which no selector can name yet.
func (p *Pool) nextLabels() Labels { return msg.LabelsOf("(new)", p.Labels) }

// removal reports whether a machine is to be removed now, and why.
func (d *decision) removal(m *Machine) (r Removal, goes bool) {
	r = Removal{Machine: m, Failure: m.Peer == ""}
	timeout := JoinTimeout
	if m.Host != "" {
		timeout = hostTimeout
	}
	if m.Crashed {
		timeout = 0
	}
	if m.Peer != "" {
		timeout = max(timeout, msg.DeadAfter(d.Grace))
	}
	overdue := d.now.Sub(m.Seen) >= timeout
	switch {
	case m.Adding || m.Removing || m.Present:
	case m.Left && m.State != provider.Running:
		r.Why = "has left"
	case m.State == provider.Ended && m.Peer == "":
		r.Why = "ended before it joined"
	case m.State == provider.Ended:
		r.Why = "has ended"
	case m.State == provider.Queued:
		if !m.Kept && len(d.Demands) == 0 && !d.cutOff && d.now.Sub(d.Since) >= d.Idle {
			r.Why, r.Failure = "is not needed any more", false
		}
	case m.Peer == "" && d.Pools[m.Pool].Dropped:
		r.Why, r.Failure = "is no longer listed", false
	case m.Awaited, d.cutOff && m.State == provider.Unknown:
	case overdue && m.Peer == "":
		r.Why = fmt.Sprintf("did not join within %s; it must be able to connect to this machine", timeout)
		if m.DialError != "" {
			r.Why += ", or this machine to it (" + m.DialError + ")"
		}
	case overdue && m.State == provider.Unknown && m.Host == "":
		// One that is known to run may be at work behind a partition. So may a host, which costs nothing.
		r.Why = fmt.Sprintf("has been unreachable for %s", timeout.Round(time.Second))
	}
	return r, r.Why != ""
}

// mayAdd reports whether a pool may give another machine. After a failure it gives one at a time.
func (d *decision) mayAdd(pool int) bool {
	p := &d.Pools[pool]
	return d.count < d.Max && d.used[pool] < p.Size && !p.Drained && !p.Dropped &&
		!d.now.Before(p.Retry) && (p.Failures == 0 || d.starting[pool] == 0)
}

// add plans one more machine from a pool.
func (d *decision) add(pool int, kept bool) {
	d.Add = append(d.Add, Addition{Pool: pool, Kept: kept})
	d.count++
	d.used[pool]++
	d.expect(pool)
}

// expect counts a machine that has not joined yet, and adds its room if the size of its pool is known.
func (d *decision) expect(pool int) {
	d.starting[pool]++
	if offer := d.Pools[pool].Offer; offer != nil {
		d.capacities = append(d.capacities, capacity{maps.Clone(offer), d.Pools[pool].nextLabels(), false})
	} else if d.Pools[pool].Failures == 0 { // others do not wait for one that will probably fail again
		d.probing = true
	}
}

// serve packs the tasks of a demand into the free room of present and expected machines, and adds
// machines for the rest. Pools of known size come first.
func (d *decision) serve(demand Demand) {
	left, selector := demand.Count, d.selector(demand)
	perMachine := demand.Count
	if demand.Apart {
		perMachine = 1
	}
	for _, spare := range d.capacities {
		if matches(selector, spare.labels) && (!demand.Apart && !demand.Beyond || !spare.present) {
			left -= take(spare.free, demand.Shape, min(left, perMachine))
		}
	}
	possible := false
	for pool := range d.Pools {
		if !d.Pools[pool].suits(demand.Shape, selector) {
			continue
		}
		possible = true
		if demand.Refused && d.present(pool) {
			continue // it is refused for another reason, such as its Python, and more of the same would not help
		}
		for left > 0 && d.mayAdd(pool) {
			d.add(pool, false)
			left -= take(d.capacities[len(d.capacities)-1].free, demand.Shape, min(left, perMachine))
		}
	}
	for pool := range d.Pools {
		if d.Pools[pool].Offer != nil || d.Pools[pool].Dropped || namesPeers(demand.Selector) {
			continue
		}
		possible = true
		if left > 0 && !d.probing && d.mayAdd(pool) {
			d.add(pool, false)
		}
	}
	if !possible && demand.Refused {
		d.Unfit = append(d.Unfit, demand)
	}
}

// selector chooses among a demand's selectors as the tasks' owner does: the first that a present machine of sufficient
// size meets. Failing that it is the first that a new machine would meet, or else the very first.
func (d *decision) selector(demand Demand) string {
	all := strings.Split(demand.Selector, ";")
	for _, s := range all {
		meets := func(m *Machine) bool {
			return m.Free != nil && fits(d.Pools[m.Pool].Offer, demand.Shape) &&
				matches(s, msg.LabelsOf(m.Peer, m.Labels))
		}
		if slices.ContainsFunc(d.Machines, meets) {
			return s
		}
	}
	for _, s := range all {
		if slices.ContainsFunc(d.Pools, func(p Pool) bool { return p.suits(demand.Shape, s) }) {
			return s
		}
	}
	return all[0]
}

// suits reports whether the pool's next machine is known to fit a task.
func (p *Pool) suits(shape Resources, selector string) bool {
	return !p.Dropped && p.Offer != nil && fits(p.Offer, shape) && matches(selector, p.nextLabels())
}

func matches(selector string, labels Labels) bool {
	if selector == "" {
		return true
	}
	ok, _ := msg.Match(selector, labels) // a malformed one matches nothing
	return ok
}

// namesPeers reports whether all of the selectors name peers by their IDs, so that no new machine
// can match.
func namesPeers(selectors string) bool {
	for s := range strings.SplitSeq(selectors, ";") {
		byID := strings.HasPrefix(s, msg.PeerLabel+" in ") || strings.HasPrefix(s, msg.PeerLabel+"=")
		if !byID || strings.HasPrefix(s, msg.PeerLabel+"=*") {
			return false
		}
	}
	return true
}

// present reports whether a machine of the pool takes tasks now.
func (d *decision) present(pool int) bool {
	return slices.ContainsFunc(d.Machines, func(m *Machine) bool { return m.Pool == pool && m.Free != nil })
}

// rounding absorbs floating-point errors when amounts are compared. It is less than the smallest
// amount that a task can ask for.
const rounding = 1e-6

func fits(room, shape Resources) bool { return take(maps.Clone(room), shape, 1) == 1 }

// take subtracts from room the resources of up to n tasks that each need shape, and returns how
// many fit.
func take(room, shape Resources, n int) int {
	for name, need := range shape {
		if need > 0 {
			n = int(min(float64(n), max(0, room[name]+rounding)/need))
		}
	}
	for name, need := range shape {
		if n > 0 {
			room[name] -= float64(n) * need
		}
	}
	return n
}
