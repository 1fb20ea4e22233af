package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Trait is one way in which real jobs and clusters differ. A set of them is their sum.
type Trait uint

// The traits of workloads.
const (
	HeavyTails     Trait = 1 << iota // a few calls of a function run many times as long as most
	Data                             // results are stored, and have to move to their readers
	Nesting                          // tasks call others, and wait for them
	Scarcity                         // some functions need what only some peers have
	Tenants                          // another job fills peers, for a while or for good
	Wrapper                          // unlike work runs under one function
	Gangs                            // tasks of a placement group keep their CPUs until all have started
	Rendezvous                       // more tasks than CPUs block until all of them have started
	RareErrors                       // a few attempts fail
	FrequentErrors                   // up to half of all attempts fail, wherever they run
	SickPeer                         // every attempt fails at one peer
	MemoryOutliers                   // a few attempts use all memory, and are killed
	Turnover                         // a peer joins late, and another crashes
	DefaultRetries                   // functions have three retries in place of 100
	BadInputs                        // likewise, and some or all calls of a function fail at every attempt
	FullPeer                         // another job fills a whole machine for good

	AllTraits Trait = 1<<iota - 1
)

// traitNames has the traits' names in the order of their bits.
var traitNames = strings.Fields(
	"tails data nesting scarcity tenants wrapper gangs rendezvous rare-errors frequent-errors sick memory turnover " +
		"default-retries bad-inputs full-peer")

// String lists the names of the traits in a set.
func (set Trait) String() string {
	var names []string
	for i, name := range traitNames {
		if set&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// Set undoes String, which makes a *Trait a flag.Value.
func (set *Trait) Set(names string) error {
	*set = 0
	for name := range strings.FieldsFuncSeq(names, func(r rune) bool { return r == ',' }) {
		i := slices.Index(traitNames, name)
		if i < 0 {
			return fmt.Errorf("unknown trait %q: choose from %s", name, AllTraits)
		}
		*set |= 1 << i
	}
	return nil
}

// Workload is an ordinary job with the cluster that it runs on. [DrawWorkload] makes one. All luck, such as
// which attempts fail, is drawn beforehand, so that two schedulers can be compared on it.
type Workload struct {
	Seed   uint64
	Traits Trait

	// Peers are the machines. The driver is at the first, which never crashes.
	Peers []Machine

	// Bandwidth is what each peer can send, and receive, in bytes a second.
	Bandwidth float64

	// Program begins at the moment WorkloadBegins.
	Program *Program

	Tenants []Tenant

	// Victim is the index of the peer that crashes at the moment CrashAt, or 0 if none does.
	Victim  int
	CrashAt time.Duration
}

// Tenant is a task of another job, or an actor. It holds CPUs of a peer from before the program begins.
type Tenant struct {
	Peer, CPUs int
	Until      time.Duration
}

const (
	// WorkloadBegins is the moment at which a workload's driver starts.
	WorkloadBegins = warmUp + time.Second
	// forever is a moment that no workload reaches.
	forever = 10_000 * time.Hour
)

// Outcome is the result of a Workload.
type Outcome struct {
	// Makespan is the time from the driver's start until it has all results.
	Makespan time.Duration

	// Withheld is the part of it in which the rules for retries kept a task from an idle peer.
	Withheld time.Duration

	// Runs has the executions that began, in order.
	Runs []Began

	// OwnerSteps counts the events that the core at the driver's peer handled, and FullSurveys how often
	// it looked at as much of the task graph as it may at once.
	OwnerSteps, FullSurveys int

	// Transcript has the steps that mention one of the words that Run was given.
	Transcript string
}

// Began is the start of one execution of a program's task.
type Began struct {
	Task int
	Place
}

// Config is that of the workload's world.
func (wl *Workload) Config() Config {
	return Config{
		Seed: wl.Seed, Peers: slices.Clone(wl.Peers), CheckEvery: 500, Share: true, TellStoreUse: true,
		Publishing: msg.PublishOnNeed,
		Net: Net{
			Latency: 300 * time.Microsecond, Jitter: 400 * time.Microsecond, Bandwidth: wl.Bandwidth, Switched: true,
		},
	}
}

// Run runs the workload in a world with cfg, which is wl.Config() or a variant of it. It fails if the program
// takes longer than limit and Outcome.Withheld, gets a wrong value, or leaves a CPU idle against invariant 4.
func (wl *Workload) Run(cfg Config, limit time.Duration, words ...string) (*Outcome, error) {
	w := New(cfg)
	w.invariants.off = true
	wl.startTenants(w)
	j := w.Start(0, WorkloadBegins, wl.Program)
	if wl.Victim > 0 {
		w.At(wl.CrashAt, func() { w.Crash(w.peers[wl.Victim], false) })
	}
	out := &Outcome{}
	w.invariants.waits = func(r *run) {
		if r.k.job == j {
			out.Runs = append(out.Runs, Began{r.i, Place{r.k.p.index, w.now}})
		}
	}
	w.invariants.watchIdleCPUs()
	var err error
	for err == nil && !j.sent && w.now < WorkloadBegins+limit+w.invariants.withheld {
		err = w.Run(WorkloadBegins+limit+w.invariants.withheld, func() bool { return j.sent })
	}
	if err == nil && !j.sent {
		err = fmt.Errorf("seed %d: after %s there is work left: %s", wl.Seed, limit, j.left())
	}
	out.Makespan, out.OwnerSteps = w.now-WorkloadBegins, j.owner.steps
	out.Withheld = w.invariants.withheld
	out.FullSurveys = j.owner.core.Counts().Reached[msg.BoundGraphSurvey]
	if len(words) > 0 {
		out.Transcript = w.Transcript(words...)
	}
	return out, err
}

// startTenants gives each tenant a job at its own peer.
func (wl *Workload) startTenants(w *World) {
	for _, t := range wl.Tenants {
		class := Ordinary(func(o *model.Options) {
			o.CPU = model.Unit * model.Quantity(t.CPUs)
			o.Strategy = model.Strategy{Kind: model.StrategyAffinity, Peer: w.peers[t.Peer].Name}
		})
		w.Start(t.Peer, warmUp, &Program{Classes: []Class{class}, Tasks: []Task{{Run: t.Until - warmUp}}})
	}
}
