package inspect

import (
	"iter"
	"sync"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sdk/ipc"
)

// Bounds of a peer's memory of what happened, beside Config.MaxEvents.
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
	attempts  history
	tallies   tallies
	failedBy  [256]uint64 // attempts, by raygo.Code
	spans     ring[span]
	waits     ring[waited]
	transfers ring[transfer]
	jobs      ring[ipc.JobRow]
	progress  map[raygo.TaskID]ipc.Note
	peers     map[string]*string // names in records, kept once
	runs      map[string]uint64  // incarnations of peers
	replays   ring[*sched.Ended]
	kept      int                        // bytes of replays
	whose     map[raygo.JobID]*belonging // the identities that jobs belong to, of those that ended lately too
	over      ring[raygo.JobID]          // the latter

	wake    chan struct{} // has the archive written before the book forgets; nil without one
	wakeAt  int           // when so many attempts have ended
	jobNews []jobNews     // that the archive was not told of
	missing int           // attempts that the archive did not have
}

// belonging is whose a job is.
type belonging struct {
	identity string
	live     bool
}

// span is a stretch of time that a task named.
type span struct {
	note ipc.Note
	pid  int
}

// ring keeps the last so many values.
type ring[T any] struct {
	limit int
	all   []T
	next  int
}

// add returns the value that went, if one did.
func (r *ring[T]) add(v T) (old T, gone bool) {
	if len(r.all) < r.limit {
		r.all = append(r.all, v)
		return old, false
	}
	old, r.all[r.next] = r.all[r.next], v
	r.next = (r.next + 1) % r.limit
	return old, true
}

// each calls f from the oldest to the newest.
func (r *ring[T]) each(f func(*T)) {
	for i := range r.all {
		f(&r.all[(r.next+i)%len(r.all)])
	}
}

// backward has the values from the newest to the oldest.
func (r *ring[T]) backward() iter.Seq2[int, *T] {
	return func(yield func(int, *T) bool) {
		for i := range r.all {
			if !yield(i, &r.all[(r.next+len(r.all)-1-i)%len(r.all)]) {
				return
			}
		}
	}
}

// newest copies values from the newest on, as long as they are recent.
func (r *ring[T]) newest(recent func(*T) bool) (all []T) {
	for _, v := range r.backward() {
		if !recent(v) {
			break
		}
		all = append(all, *v)
	}
	return all
}

// NewBook returns an empty book that keeps so many ended attempts.
func NewBook(attempts int) *Book {
	return &Book{
		progress: map[raygo.TaskID]ipc.Note{}, peers: map[string]*string{}, runs: map[string]uint64{},
		attempts: newHistory(attempts), spans: ring[span]{limit: maxSpans},
		waits: ring[waited]{limit: maxWaits}, transfers: ring[transfer]{limit: maxTransfers},
		jobs: ring[ipc.JobRow]{limit: maxEndedJobs}, replays: ring[*sched.Ended]{limit: maxReplays},
		whose: map[raygo.JobID]*belonging{}, over: ring[raygo.JobID]{limit: maxWhose},
	}
}

// Ended notes an attempt that is over. It is on the path of every task.
func (b *Book) Ended(e *sched.Ended, cl *Class) {
	if cl == nil || cl.Def.Options.NoEvents {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.progress) > 0 && e.Final {
		delete(b.progress, e.Task)
	}
	b.enter(e, cl)
	if b.attempts.ever >= b.wakeAt {
		b.wakeAt = b.attempts.ever + max(b.attempts.limit/4, 1)
		select {
		case b.wake <- struct{}{}:
		default:
		}
	}
	b.keepForReplay(e)
}

// enter lists and counts an attempt.
func (b *Book) enter(e *sched.Ended, cl *Class) {
	r := b.attempts.slot()
	r.fill(e, cl)
	if e.Peer != "" {
		r.peer = b.peerName(e.Peer)
	}
	b.tallyOf(e, cl).ended(e)
	if e.State == raygo.Failed && (e.Peer == "" || e.Failure.Code == raygo.CodePeerDied) {
		b.failedBy[e.Failure.Code]++
	}
}

// tallyOf is where an attempt is counted.
func (b *Book) tallyOf(e *sched.Ended, cl *Class) *tally {
	if e.Peer == "" && cl.here != nil {
		return cl.here
	}
	t := b.tallies.of(tallyKey{job: cl.Job, function: e.Function, peer: e.Peer}, func(id raygo.JobID) bool {
		w := b.whose[id]
		return w == nil || !w.live
	})
	if e.Peer == "" {
		cl.here = t
	}
	return t
}

// maxPeerNames bounds the names that are kept once; with more they are kept with
// each record.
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

// ranElsewhere adds the other peers that ran attempts of a task, or of a job if
// that is zero.
func (b *Book) ranElsewhere(job raygo.JobID, task raygo.TaskID, peers map[string]bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.attempts.peersOf(job, task, peers)
}

// keepForReplay keeps the arguments of the last attempts.
func (b *Book) keepForReplay(e *sched.Ended) {
	size := replaySize(e)
	if size > maxReplaySize || e.Started.IsZero() {
		return
	}
	b.kept += size
	if old, gone := b.replays.add(e); gone {
		b.kept -= replaySize(old)
	}
	for i := 0; b.kept > maxReplayAll && i < len(b.replays.all); i++ {
		old := &b.replays.all[(b.replays.next+i)%len(b.replays.all)]
		b.kept -= replaySize(*old)
		*old = &sched.Ended{}
	}
}

// Replay is the last attempt of a task, with its arguments, and its class.
func (b *Book) Replay(id raygo.TaskID) (e *sched.Ended, cl *Class, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.replays.each(func(r **sched.Ended) {
		if (*r).Task == id {
			e = *r
		}
	})
	if all := b.attempts.of(id); e != nil && len(all) > 0 {
		return e, all[0].class, nil
	}
	return e, nil, raygo.Fail(raygo.CodeRefused,
		"the arguments of task %s are not kept: it has not ended, had more than %d KiB of them, or %d tasks ended since",
		id, maxReplaySize>>10, maxReplays)
}

func replaySize(e *sched.Ended) int {
	n := len(e.Args)
	for i := range e.Values {
		n += len(e.Values[i].Value.Bytes)
	}
	return n
}

// Note takes a span or the progress of a running task.
func (b *Book) Note(pid int, n *ipc.Note) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n.Span != "" {
		b.spans.add(span{note: *n, pid: pid})
		return
	}
	if _, known := b.progress[n.Task]; known || len(b.progress) < maxProgress {
		b.progress[n.Task] = *n
	}
}

// everEnded is how many attempts the book was told of.
func (b *Book) everEnded() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.attempts.ever
}

// endedSince lists the attempts, oldest first, and says how many of them are
// newer than the first before that there ever were.
func (b *Book) endedSince(before int) (all []attempt, fresh int) {
	b.mu.Lock()
	records := b.attempts.copy()
	fresh = min(b.attempts.ever-before, len(records))
	b.mu.Unlock()
	all = make([]attempt, len(records))
	for i := range records {
		all[i] = records[i].unpack()
	}
	return all, fresh
}

// Belongs notes whose a job is that has come here.
func (b *Book) Belongs(id raygo.JobID, identity string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.whose[id] = &belonging{identity: identity, live: true}
}

// Left notes that a job has ended here. What it did is asked for a while longer.
func (b *Book) Left(id raygo.JobID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if w := b.whose[id]; w != nil {
		w.live = false
	}
	old, gone := b.over.add(id)
	if w := b.whose[old]; gone && w != nil && !w.live { // it may have come here again
		delete(b.whose, old)
	}
}

// IdentityOf is whom a job belongs to; "" if that is not known.
func (b *Book) IdentityOf(id raygo.JobID) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if w := b.whose[id]; w != nil {
		return w.identity
	}
	return ""
}

// JobEnded keeps the last state of a job.
func (b *Book) JobEnded(row ipc.JobRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.jobs.add(row)
}

// Job is the last state of a job that has ended here, nil if there is none.
func (b *Book) Job(id raygo.JobID) (row *ipc.JobRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.jobs.each(func(r *ipc.JobRow) {
		if r.JobID == id.String() {
			own := *r
			row = &own
		}
	})
	return row
}

// Class is a function with its options, as a job's processes defined it.
type Class struct {
	ID      sched.ClassID
	Job     raygo.JobID
	Def     ipc.Class
	Demand  map[string]float64
	Command []string    // the driver's command line, with which a replay starts the program
	Python  *ipc.Python // likewise

	here *tally // of its attempts that ended here; the book guards it
}

// Jobs lists the jobs that ended here, oldest first.
func (b *Book) Jobs() (rows []ipc.JobRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.jobs.each(func(r *ipc.JobRow) { rows = append(rows, *r) })
	return rows
}
