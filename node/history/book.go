// Package history owns a peer's memory of what has ended: attempts, counts by function, spans, waits,
// transfers and jobs. The core forgets a task when it ends; lists and charts read it here.
//
// The [Book] is in memory, and everything in it is bounded: the oldest goes first. Counts ([Tally])
// stay exact when the attempts behind them are gone. An [Archiver] copies the book to disk in the
// background (package archive), so that it outlives a restart.
//
// This package is a part of the peer, and not for programs to import.
package history

import (
	"sync"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// Bounds of a book, beside its number of attempts.
const (
	maxSpans      = 50_000
	maxProgress   = 100_000
	maxEndedJobs  = 1_000
	maxReplays    = 1_000
	maxWhose      = 10_000
	maxReplaySize = 64 << 10
	maxReplayAll  = 32 << 20
)

// Book is a peer's memory of what its tasks did: attempts that ended, spans,
// progress. All of it is bounded: the oldest goes first.
type Book struct {
	mu        sync.Mutex // guards all below
	attempts  attempts
	tallies   tallies
	failedBy  [256]uint64 // attempts, by raygo.Code
	spans     ring[Span]
	waits     ring[Wait]
	transfers ring[Transfer]
	jobs      ring[ipc.JobRow]
	elsewhere ring[ipc.JobRow] // jobs that this peer followed, as their owners said they ended
	progress  map[raygo.TaskID]ipc.Note
	awaits    map[raygo.TaskID][]string
	peers     map[string]*string // interned peer names
	runs      map[string]uint64  // incarnations of peers
	replays   ring[*msg.Ended]
	replayed  ring[*Class] // the class of each of them
	outlines  map[outlineKey]*Class
	kept      int                        // bytes of replays
	whose     map[raygo.JobID]*belonging // identities of running and recently ended jobs
	over      ring[raygo.JobID]          // the recently ended jobs

	actors        ring[ipc.ActorRow] // dead ones
	recalled      ring[ipc.ActorRow] // those that had died before their job came back to this peer
	groups        ring[ipc.GroupRow] // of jobs that have ended
	ended         endedRows          // all that these two were ever given
	actorRestarts int                // of all actors that have died

	wake    chan struct{} // wakes the archiver before attempts are dropped; nil without one
	wakeAt  int           // the value of attempts.ever at which to wake it
	jobNews []jobNews     // that the archive was not told of
	missing int           // attempts that the archive did not have
}

// Span is a stretch of time that a task named.
type Span struct {
	Note ipc.Note
	PID  int
}

// NewBook returns an empty book that keeps the given number of ended attempts.
func NewBook(attempts int) *Book {
	return &Book{
		awaits:   map[raygo.TaskID][]string{},
		progress: map[raygo.TaskID]ipc.Note{}, peers: map[string]*string{}, runs: map[string]uint64{},
		attempts: newAttempts(attempts), spans: ring[Span]{limit: maxSpans},
		waits: ring[Wait]{limit: maxWaits}, transfers: ring[Transfer]{limit: maxTransfers},
		elsewhere: ring[ipc.JobRow]{limit: maxEndedJobs},
		jobs:      ring[ipc.JobRow]{limit: maxEndedJobs}, replays: ring[*msg.Ended]{limit: maxReplays},
		whose: map[raygo.JobID]*belonging{}, over: ring[raygo.JobID]{limit: maxWhose},
		actors: ring[ipc.ActorRow]{limit: maxDeadActors}, groups: ring[ipc.GroupRow]{limit: maxEndedGroups},
		recalled: ring[ipc.ActorRow]{limit: maxDeadActors}, replayed: ring[*Class]{limit: maxReplays},
	}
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
	r.Fill(e, b.outlineOf(cl))
	if e.Peer != "" {
		r.Peer = b.peerName(e.Peer)
	}
	b.tallyOf(e, cl).ended(e)
	if e.State == raygo.Failed && (e.Peer == "" || e.Failure.Code == raygo.CodePeerDied) {
		b.failedBy[e.Failure.Code]++
	}
}

// tallyOf is where an attempt is counted.
func (b *Book) tallyOf(e *msg.Ended, cl *Class) *Tally {
	if e.Peer == "" && cl.here != nil {
		return cl.here
	}
	t := b.tallies.of(tallyKey{Job: cl.Job, Function: e.Function, Peer: e.Peer}, func(id raygo.JobID) bool {
		w := b.whose[id]
		return w == nil || !w.live
	})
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

// keepForReplay keeps the arguments of the last attempts.
func (b *Book) keepForReplay(e *msg.Ended, cl *Class) {
	size := replaySize(e)
	if size > maxReplaySize || e.Started.IsZero() {
		return
	}
	b.kept += size
	b.replayed.add(cl)
	if old, gone := b.replays.add(e); gone {
		b.kept -= replaySize(old)
	}
	for i := 0; b.kept > maxReplayAll && i < len(b.replays.all); i++ {
		old := &b.replays.all[(b.replays.next+i)%len(b.replays.all)]
		b.kept -= replaySize(*old)
		*old = &msg.Ended{}
	}
}

// Replay returns a task's last attempt with its arguments, or an error if they are no longer kept.
func (b *Book) Replay(id raygo.TaskID) (e *msg.Ended, cl *Class, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for age, r := range b.replays.backward() {
		if (*r).Task == id {
			return *r, b.replayed.last(age + 1)[0], nil
		}
	}
	return nil, nil, raygo.Fail(raygo.CodeRefused,
		"the arguments of task %s are not kept: it has not ended, had more than %d KiB of them, "+
			"or %d tasks ended since",
		id, maxReplaySize>>10, maxReplays)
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
	ID      msg.ClassID
	Job     raygo.JobID
	Def     ipc.Class
	Demand  map[string]float64
	Command []string    // the driver's command line, with which a replay starts the program
	Python  *ipc.Python // likewise

	here    *Tally // of its attempts that ended here; the book guards it
	outline *Class // likewise
}
