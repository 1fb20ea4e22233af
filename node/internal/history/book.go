// Package history records what has finished at a peer: attempts, counts by function, spans, waits, transfers and
// jobs. The core forgets a task when it ends, so lists and charts read from this package. An attempt is one
// execution of a task, and a class is a remote function together with its options.
//
// A task has one final state, however many attempts it takes: that of the attempt which was neither retried nor a
// rerun for a lost result. The job's owner decides which attempt that is. So an executor's record names the owner as
// its keeper, and is reported only if the owner has died or restarted. For a private call, the two roles are
// reversed.
//
// The [Book] is in memory, and all its tables are bounded. The oldest records are evicted first, but a running job
// keeps a reserve that other jobs cannot evict. Counts ([Tally]) stay exact after their attempts are evicted. An
// [Archiver] copies the book to disk in the background (archive.go), so that it survives a restart.
//
// Besides attempts and dead actors, a book keeps 50,000 spans, 20,000 waits, 20,000 transfers, 10,000 placement groups
// of ended jobs and 256 dead workers. The reserve that running jobs share is about a tenth more.
package history

import (
	"fmt"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/accounting"
)

// Bounds of a book, beside its number of attempts.
const (
	maxSpans     = 50_000
	maxProgress  = 100_000
	maxEndedJobs = 1_000
	maxReplays   = 1_000
	// maxOlderAttempts is small because a reserve has no digests, and each list reads all of it.
	maxOlderAttempts = 10_000
	// maxWhose bounds the ended jobs whose users are remembered.
	maxWhose = 10_000
	// maxReplaySize bounds the bytes of arguments that are kept of one attempt, and maxReplayAll those of the ring.
	maxReplaySize = 64 << 10
	maxReplayAll  = 32 << 20
)

// Book is a peer's memory of what its tasks did: attempts that ended, spans,
// progress. All of it is bounded.
type Book struct {
	// Accounts has what jobs have used, and where their time went.
	Accounts    *accounting.Ledger
	jobsChanged chan struct{}

	mu        sync.Mutex // guards all below
	attempts  attempts
	tallies   tallies
	failedBy  [256]uint64 // attempts, by model.Code
	spans     records[Span]
	waits     records[Wait]
	transfers records[Transfer]
	// jobs has the last rows of the jobs that ended at this peer, or left it.
	jobs      ring[ipc.JobRow]
	elsewhere ring[ipc.JobRow] // jobs that this peer followed, as their owners said they ended
	// progress has the latest progress report of each unfinished task.
	progress map[model.TaskID]ipc.Note
	// awaits has, for each running task, the IDs of the tasks that it has said it waits for.
	awaits map[model.TaskID][]string
	peers  map[string]*string // interned peer names
	// runs has the latest known incarnation of each peer, by which a restart is noticed.
	runs map[string]uint64
	// replays has the latest attempts with their arguments.
	replays records[replay]
	// outlines caches the results of outlineOf.
	outlines map[outlineKey]*Class
	// kept is the size in bytes of the arguments in the ring of replays.
	kept  int
	whose map[model.JobID]*belonging // identities of running and recently ended jobs
	over  ring[model.JobID]          // the recently ended jobs

	// workers has the last rows of dead workers.
	workers records[ipc.WorkerRow]
	// actors has the last rows of dead actors.
	actors records[ipc.ActorRow]
	// recalled has those of actors that had died before their job came back to this peer.
	recalled records[ipc.ActorRow]
	// groups has the last rows of the placement groups of ended jobs.
	groups records[ipc.GroupRow]
	// ended counts all rows that were ever added to actors and groups.
	ended         endedRows
	actorRestarts int // of all actors that have died

	// olderAttempts is the reserve of attempts.
	olderAttempts reserve[Attempt]

	wake   chan struct{} // wakes the archiver before attempts are dropped; nil without one
	wakeAt int           // the value of attempts.ever at which to wake it
	// jobNews has the starts and ends of jobs that the archiver has not taken yet.
	jobNews []jobNews
	// missing counts the attempts that the archive lacked, in a book that was loaded from one.
	missing int
}

// Span is a stretch of time that a task named.
type Span struct {
	Note ipc.Note
	PID  int
}

// NewBook returns an empty book that keeps the given number of ended attempts.
func NewBook(attempts int) *Book {
	b := &Book{
		Accounts: accounting.NewLedger(), jobsChanged: make(chan struct{}, 1),
		awaits:   map[model.TaskID][]string{},
		progress: map[model.TaskID]ipc.Note{}, peers: map[string]*string{}, runs: map[string]uint64{},
		jobs: ring[ipc.JobRow]{limit: maxEndedJobs}, elsewhere: ring[ipc.JobRow]{limit: maxEndedJobs},
		whose: map[model.JobID]*belonging{}, over: ring[model.JobID]{limit: maxWhose},
		attempts:      newAttempts(attempts),
		olderAttempts: reserve[Attempt]{kind: kindAttempts, limit: min(attempts/reserveShare, maxOlderAttempts)},
	}
	ofActor := func(r *ipc.ActorRow) model.JobID { return jobNamed(r.JobID) }
	ofWorker := func(r *ipc.WorkerRow) model.JobID { return jobNamed(r.JobID) }
	ofGroup := func(r *ipc.GroupRow) model.JobID { return jobNamed(r.JobID) }
	b.spans = newRecords(b, kindSpans, maxSpans, func(s *Span) model.JobID { return s.Note.Task.Job() })
	b.waits = newRecords(b, kindWaits, maxWaits, func(w *Wait) model.JobID { return w.Task.Job() })
	b.transfers = newRecords(b, kindTransfers, maxTransfers, func(t *Transfer) model.JobID { return t.Object.Job() })
	b.replays = newRecords(b, kindReplays, maxReplays, func(r *replay) model.JobID { return r.ended.Task.Job() })
	b.workers = newRecords(b, kindWorkers, MaxDeadWorkers, ofWorker)
	b.actors = newRecords(b, kindActors, maxDeadActors, ofActor)
	b.recalled = newRecords(b, kindRecalled, maxDeadActors, ofActor)
	b.groups = newRecords(b, kindGroups, maxEndedGroups, ofGroup)
	return b
}

// Ended notes an attempt that is over. It is on the path of every task.
func (b *Book) Ended(e *msg.Ended, cl *Class) {
	if cl == nil || cl.Def.Options.NoEvents {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.awaits) > 0 {
		delete(b.awaits, e.Task)
	}
	if len(b.progress) > 0 && e.Final {
		delete(b.progress, e.Task)
	}
	b.enter(e, cl)
	if b.attempts.ever >= b.wakeAt {
		b.wakeAt = b.attempts.ever + max(b.attempts.limit/4, 1)
		b.wakeArchiver()
	}
	b.keepForReplay(e, cl)
}

func (b *Book) wakeArchiver() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// enter lists and counts an attempt.
func (b *Book) enter(e *msg.Ended, cl *Class) {
	r := b.attempts.slot()
	if b.attempts.dropped() > 0 {
		b.olderAttempts.offer(r, b.whose[r.Task.Job()])
	}
	b.olderAttempts.entered(b.whose[e.Task.Job()])
	r.Fill(e, b.outlineOf(cl))
	if e.Peer != "" {
		r.Peer = b.peerName(e.Peer)
	}
	if e.Keeper != "" {
		r.Keeper = b.peerName(e.Keeper)
	}
	b.tallyOf(e, cl).ended(e)
	if e.State == model.Failed && (e.Peer == "" || e.Failure.Code == model.CodePeerDied) {
		b.failedBy[e.Failure.Code]++
	}
}

// tallyOf returns the tally that counts an attempt, and makes it if necessary. The book is locked.
func (b *Book) tallyOf(e *msg.Ended, cl *Class) *Tally {
	if e.Peer == "" && cl.here != nil && !cl.here.isGone && cl.here.Keeper == e.Keeper {
		return cl.here
	}
	t := b.tallies.of(tallyKey{Job: cl.Job, Function: e.Function, Peer: e.Peer, Keeper: e.Keeper}, b.whose)
	t.Type = cl.Type()
	if !e.Actor.IsZero() { // an archived class has no options
		t.Type = TypeOf(e.Task, e.Actor)
	}
	if e.Peer == "" {
		cl.here = t
	}
	return t
}

// maxPeerNames bounds the interned peer names. Beyond it each attempt has its own copy.
const maxPeerNames = 16_384

func (b *Book) peerName(peer string) *string {
	name := b.peers[peer]
	if name == nil {
		name = &peer
		if len(b.peers) < maxPeerNames {
			b.peers[peer] = name
		}
	}
	return name
}

// replay is an attempt with its arguments.
type replay struct {
	ended *msg.Ended
	class *Class
	size  int // of the arguments, in bytes
}

// keepForReplay keeps the arguments of the last attempts.
func (b *Book) keepForReplay(e *msg.Ended, cl *Class) {
	size := replaySize(e)
	if size > maxReplaySize || e.Started.IsZero() || e.Needs != nil { // A sample has no arguments.
		return
	}
	b.kept += size
	for b.replays.latest.isFull() || b.kept > maxReplayAll {
		b.kept -= b.replays.latest.at(0).size
		b.replays.retire()
	}
	b.replays.add(replay{e, cl, size})
}

// Replay returns a task's last attempt with its arguments, or an error if they are no longer kept.
func (b *Book) Replay(id model.TaskID) (e *msg.Ended, cl *Class, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.replays.each(func(r *replay) {
		if r.ended.Task == id {
			e, cl = r.ended, r.class
		}
	})
	if e != nil {
		return e, cl, nil
	}
	why := fmt.Sprintf("it never ran, or had more than %d KiB of them", maxReplaySize>>10)
	isKnown := false
	b.eachAttempt(id.Job(), id, func(*Attempt) { isKnown = true })
	switch dropped := b.replays.older.droppedOf(b, id.Job()); {
	case dropped > 0:
		why = fmt.Sprintf("it may be among the %d attempts of its job whose arguments were dropped", dropped)
	case !isKnown:
		why = "this peer remembers no ended attempt of it; once it has ended, ask its owner or the peer that ran it"
	}
	return nil, nil, model.Fail(model.CodeRefused, "the arguments of task %s are not kept here: %s", id, why)
}

func replaySize(e *msg.Ended) int {
	n := len(e.Args)
	for i := range e.Values {
		n += len(e.Values[i].Value.Bytes)
	}
	return n
}

// Note takes a span, a wait or the progress of a running task.
func (b *Book) Note(pid int, n *ipc.Note) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n.Span != "" {
		b.spans.add(Span{Note: *n, PID: pid})
		return
	}
	if n.Awaits != nil {
		b.noteAwaits(n.Task, *n.Awaits)
		return
	}
	if _, known := b.progress[n.Task]; known || len(b.progress) < maxProgress {
		b.progress[n.Task] = *n
	}
}

// Class is a function with its options, as a job's processes defined it.
type Class struct {
	ID  msg.ClassID
	Job model.JobID
	Def ipc.Class
	// Demand is the amount of each resource that one task asks for.
	Demand  map[string]float64
	Command []string // the driver's command line, with which a replay starts the program
	// Python describes the job's Python code for a replay, or is nil.
	Python *ipc.Python
	// WorkingDir is the CID of a Go program's working directory, or empty.
	WorkingDir string

	// original is what Original returns for an outline or an archived class, which have no options.
	original string
	// here caches the tally of the class's attempts at this peer. The book's mutex guards it.
	here *Tally
	// outline caches the result of Book.outlineOf. The book's mutex guards it.
	outline *Class
}
