package drill

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// Kind is what a machine is to its cluster.
type Kind int

// The kinds of machine.
const (
	Server    Kind = iota // It offers four CPUs.
	Client                // It is a laptop's bridge.
	Transient             // It is a peer without CPUs, as on the machine of raygo up.
)

// A Cluster is a set of machines, real or simulated, which a drill addresses by names of its
// choice. Only the test's own goroutine calls it.
type Cluster interface {
	// Grace returns how long the cluster waits for a silent peer. A drill measures its times in it.
	Grace() time.Duration
	// Start starts a machine's peer, with what its disk has of earlier runs.
	Start(name string, kind Kind)
	// StartCutOff starts a new server that knows only the others' addresses, and cannot reach them until Heal.
	StartCutOff(name string)
	// SyncLogs gives the peers that start from now on --job-log sync.
	SyncLogs()
	// Meet waits until the running peers are linked.
	Meet()
	// ID returns the ID of a machine's peer.
	ID(name string) string
	// Address makes a program connect to a machine's peer.
	Address(name string) raygo.InitOption
	// Dialer is Address for programs without the SDK. Any goroutine may call the result.
	Dialer(name string) Dial
	// Ask sends a query to a machine's peer, and decodes the answer into into.
	Ask(name string, q ipc.Query, into any) error
	// Submit does at a machine what raygo submit does.
	Submit(name string, p Program) error

	// Silence cuts groups of machines off, or freezes them, until Heal.
	Silence(groups ...[]string)
	// Reject cuts them off by a firewall that refuses connections.
	Reject(groups ...[]string)
	Heal()
	// FillDisk makes a machine's writes fail, until the result is called.
	FillDisk(name string) (makeRoom func())
	// CutPower is Crash with the loss of unsynced writes.
	CutPower(name string)
	// BreakLink lets nothing pass between two machines, until the result is called.
	BreakLink(a, b string) (mend func())
	// Kill ends a peer's process, Crash its machine, and Drain has it leave in order.
	Kill(name string)
	Crash(name string)
	Drain(name string) error
}

// Dial opens a connection to a peer.
type Dial = func(context.Context) (*ipc.Conn, error)

// A Rig calls f with a new cluster that has no machines yet, and ends that afterwards.
type Rig func(t *testing.T, f func(t *testing.T, c Cluster))

// run is one run of a drill's program. Its machines go by their names.
type run struct {
	Cluster
	t       *testing.T
	drill   Drill
	start   start
	program Program
	rand    *rand.Rand
	// began is the time from which the log's timestamps count.
	began time.Time

	// kinds has the kind of every machine, running or not.
	kinds map[string]Kind
	// servers are the machines that run tasks.
	servers []string
	// home is the machine on which the program was started or submitted.
	home string
	// host is the server that the program prefers for its actors.
	host string
	// maker is the server at which earlier programs have left their actors, and so the owner of their jobs.
	maker string
	// job is the ID of the program's job.
	job string
	// programAt is the machine that ran the program before the fault, and owner the one that owned
	// its job. With an early fault, owner and followers stay empty.
	programAt, owner string
	// followers are the machines that had a copy of the job's log before the fault.
	followers []string
	// victims are the machines that suffer the present fault, and down are those whose peers are stopped
	// now.
	victims, down []string
	// worst is the worst harm of the drill's faults, past or still to come.
	worst harm
	// blows are the faults that are over.
	blows []blow
	// excusesUsed has the excuses without which this run would have failed.
	excusesUsed map[*excuse]bool

	// endDriver cancels the driver, as the loss of its machine would. It does nothing for a
	// submitted program.
	endDriver context.CancelFunc
	// driverEnded is when the driver's machine stopped, or zero. A simulated driver outlives it by a moment.
	driverEnded time.Time
	// rivals counts the other programs that ask for actors' names during a fault, and the scribes.
	rivals sync.WaitGroup
	// lookups are the rivals' requests for names.
	lookups []*lookup
	// scribes use keys until scribing is closed. That is nil in a run without keys.
	scribes  []*scribe
	scribing chan struct{}
}

// Run runs the drill without its fault and with it, and fails the test if an invariant is broken.
func (d Drill) Run(t *testing.T, rig Rig) {
	want := map[string][]note{}
	rig(t, func(t *testing.T, c Cluster) {
		r := d.begin(t, c, 100*time.Millisecond) // there is no fault to outlast
		defer r.endDriver()
		r.awaitEnd()
		for _, name := range d.Uses {
			want[name] = r.program.Journal.read(name)
			if len(want[name]) != rounds || slices.ContainsFunc(want[name], func(n note) bool { return n.Err != "" }) {
				t.Fatalf("without a fault, %s gives %+v", name, want[name])
			}
		}
	})
	if t.Failed() {
		return
	}
	rig(t, func(t *testing.T, c Cluster) {
		pace := c.Grace() / 12
		if d.Then != "" {
			pace = c.Grace() / 6
		}
		r := d.begin(t, c, pace)
		defer r.endDriver()
		defer r.countExcuses()
		if d.Keys {
			r.scribing = make(chan struct{})
			for _, name := range r.servers {
				r.startScribe(name)
			}
		}
		r.awaitMoment()
		r.strike(faults[d.Fault], d.Role)
		if d.Then != "" {
			r.awaitSecondMoment()
			r.strike(faults[d.Then], d.ThenRole)
		}
		r.checkProgress()
		r.checkResults(want)
		r.checkScript()
		r.checkKeys()
		r.checkKept()
		r.checkNames()
		r.checkFiles()
		r.checkDisks()
		r.checkIdle()
	})
}

// begin starts the cluster and the program, and returns once the program runs. pace is the time
// between its rounds.
func (d Drill) begin(t *testing.T, c Cluster, pace time.Duration) *run {
	r := &run{
		Cluster: c, t: t, drill: d, start: starts[d.Start], worst: d.worstHarm(), began: time.Now(),
		rand: rand.New(rand.NewPCG(d.Seed, 1)), kinds: map[string]Kind{}, endDriver: func() {},
		excusesUsed: map[*excuse]bool{},
	}
	if d.mayCutAllCopies() {
		c.SyncLogs()
	}
	r.startMachines()
	journal := filepath.Join(t.TempDir(), "journal")
	r.must("make the journal", os.WriteFile(journal, nil, 0o600))
	r.program = Program{Journal: Journal(journal), Uses: d.Uses, Pace: pace, Host: c.ID(r.host)}
	if d.Peers > 1 {
		r.program.Sick = r.program.Host
	}
	if r.worst >= cuts {
		r.program.Retries = 5
	}
	r.shareDialers()
	r.uploadArchive()
	for _, name := range d.Uses {
		if uses[name].otherJob {
			r.leaveActor(uses[name])
		}
	}
	if r.start.submitted {
		r.submit()
	} else {
		r.startDriver()
	}
	alive := r.awaitNote(noteAlive)
	r.job, r.programAt = alive.Value, r.nameOf(alive.Peer)
	return r
}

// leaveActor has another program make the actor of a use, and end.
func (r *run) leaveActor(u use) {
	if r.maker == "" {
		r.maker = r.anyServer()
	}
	r.logf("a program at %s leaves an actor", r.maker)
	r.must("leave an actor", r.visit(r.Address(r.maker), func(ctx context.Context) error {
		_, err := u.begin(ctx, r.program)
		return err
	}))
}

// awaitNote waits for the first note about something. It fails the test if the program ends first,
// or three grace periods pass.
func (r *run) awaitNote(about string) note {
	r.await(3, func() bool { return r.noted(about) || r.noted(noteEnded) })
	if !r.noted(about) {
		r.t.Fatalf("the program does not begin: %+v", r.program.Journal.read(noteEnded))
	}
	return r.program.Journal.read(about)[0]
}

// startMachines chooses home and host, starts all peers, and waits until they are linked.
func (r *run) startMachines() {
	r.servers = []string{"a", "b", "c", "d", "e"}[:r.drill.Peers]
	for _, name := range r.servers {
		r.kinds[name] = Server
	}
	r.home, r.host = r.anyServer(), r.anyServer()
	order := r.servers
	switch r.start.from {
	case Client:
		r.home, order = "laptop", slices.Concat(order, []string{"laptop"})
	case Transient: // it founds its cluster
		r.home, order = "laptop", slices.Concat([]string{"laptop"}, order)
	}
	r.kinds[r.home] = r.start.from
	for _, name := range order {
		r.Start(name, r.kinds[name])
	}
	r.Meet()
}

func (r *run) anyServer() string { return r.servers[r.rand.IntN(len(r.servers))] }

// submit submits the program at home. A client then leaves, as the command raygo submit does.
func (r *run) submit() {
	others := without(r.servers, []string{r.home})
	if len(others) > 0 { // The race of bids would otherwise choose among them, and so choose the job's owner.
		r.program.Runner = r.ID(others[r.drill.Seed%uint64(len(others))])
	}
	r.must("submit", r.Submit(r.home, r.program))
	if r.start.from == Client {
		r.must("leave", r.Drain(r.home))
		r.down = append(r.down, r.home)
	}
}

// startDriver runs the program in a goroutine, as a driver that is connected to home.
func (r *run) startDriver() {
	opts := []raygo.InitOption{r.Address(r.home), Namespace, raygo.LogToDriver(false)}
	if r.start.detached {
		opts = append(opts, raygo.Detached())
	}
	_, session, err := raygo.Init(context.Background(), opts...)
	r.must("start the program", err)
	ctx, cancel := context.WithCancel(r.t.Context())
	r.endDriver = cancel
	r.t.Cleanup(func() { _ = session.Close() })
	go func() {
		// The journal has the errors. A program whose machine fails says no goodbye.
		if r.program.Run(raygo.WithSession(ctx, session)) == nil {
			_ = session.Close()
		}
	}()
}

// visit runs f as another, short program, at the peer that address names. By default it has a job of its own.
func (r *run) visit(address raygo.InitOption, f func(ctx context.Context) error, opts ...raygo.InitOption) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), 3*r.Grace())
	defer cancel()
	_, session, err := raygo.Init(ctx, append(opts, address, Namespace, raygo.LogToDriver(false))...)
	if err != nil {
		return err
	}
	defer session.Close()
	return f(raygo.WithSession(ctx, session))
}

// awaitMoment waits for the time of the fault. That is in an early round or in the last one, and mostly
// so soon after its calls that they are still under way.
func (r *run) awaitMoment() {
	if faults[r.drill.Fault].early {
		time.Sleep(time.Duration(r.rand.Int64N(int64(time.Second) >> r.rand.IntN(9))))
		return
	}
	round := []int64{1, 2, 3, 4, 5, rounds}[r.rand.IntN(6)]
	pace := int64(r.program.Pace)
	after := time.Duration(round*pace + r.rand.Int64N(pace>>r.rand.IntN(14)))
	moment := r.awaitNote(noteReady).Time.Add(after)
	time.Sleep(time.Until(moment) - r.program.Pace/4)
	r.findRoles() // it takes time
	time.Sleep(time.Until(moment))
}

// awaitSecondMoment waits for the time of the second fault, which mostly finds the cluster still recovering. Peers
// that are down stay so. The roles are those from before the first fault.
func (r *run) awaitSecondMoment() {
	wasAlone := r.drill.Fault == "restart-alone"
	if faults[r.drill.Fault].harm != stops || (wasAlone && faults[r.drill.Then].harm == delays) {
		r.wait(0.2, 0.3) // Without a pause, a link might be down through both faults.
	}
	time.Sleep(time.Duration(r.rand.Int64N(int64(r.Grace()) >> r.rand.IntN(12))))
}

// findRoles sets owner and followers from the job's row. It fails the test if the owner is not a
// server.
func (r *run) findRoles() {
	row, err := r.jobRow()
	r.must("list the job", err)
	r.owner = r.nameOf(row.PeerID)
	for _, id := range row.Followers {
		r.followers = append(r.followers, r.nameOf(id))
	}
	slices.Sort(r.followers)
	r.logf("job %s: program at %s, owner %s, followers %v, host %s", r.job, r.programAt, r.owner, r.followers, r.host)
	if r.kinds[r.owner] != Server {
		r.t.Errorf("%s: the laptop owns the job", invariantLaptop)
	}
}

func (r *run) jobRow() (ipc.JobRow, error) {
	var jobs ipc.Rows[ipc.JobRow]
	err := r.Ask(r.running()[0], ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + r.job}}, &jobs)
	if err != nil {
		return ipc.JobRow{}, err
	}
	if len(jobs.Rows) != 1 {
		return ipc.JobRow{}, fmt.Errorf("it has the rows %+v", jobs.Rows)
	}
	return jobs.Rows[0], nil
}

func (r *run) nameOf(id string) string {
	for name := range r.kinds {
		if r.ID(name) == id {
			return name
		}
	}
	r.t.Fatalf("no machine has the ID %q", id)
	return ""
}

// await reports whether a condition comes true within some grace periods.
func (r *run) await(periods int, ok func() bool) bool {
	deadline := time.Now().Add(time.Duration(periods) * r.Grace())
	for pause := time.Millisecond; !ok(); pause = backoff.Next(pause, time.Millisecond, r.Grace()/30) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(pause)
	}
	return true
}

// awaitEnd reports whether the program ends within eight grace periods. That is enough time to give
// up a peer, and to run again from the start.
func (r *run) awaitEnd() bool { return r.await(8, func() bool { return r.noted(noteEnded) }) }

func (r *run) noted(about string) bool { return len(r.program.Journal.read(about)) > 0 }

func (r *run) must(what string, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%s: %v", what, err)
	}
}

func (r *run) logf(format string, args ...any) {
	r.t.Helper()
	r.t.Logf("%s: %s", r.clock(time.Now()), fmt.Sprintf(format, args...))
}

func (r *run) clock(t time.Time) time.Duration { return t.Sub(r.began).Round(time.Millisecond) }
