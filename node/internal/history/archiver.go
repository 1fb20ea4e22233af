package history

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// The archive keeps the attempts of this peer's jobs, wherever they ran. The book is its queue: one
// goroutine copies what is new, and no task waits for it. If attempts end faster than they can be
// written, the book drops the oldest and the archive records how many it missed.

const (
	// ArchiveEvery is how often the archive is written.
	ArchiveEvery = time.Second
	pastPart     = blockSize // attempts that are copied at once: few enough to stay in the processor's cache
)

// jobSize is how many bytes of a task's ID are its job's.
const jobSize = len(model.JobID{})

// Archiver copies a book to disk. The goroutine of Run owns its fields; Load may be called at any
// time.
type Archiver struct {
	book    *Book
	self    string
	disk    *disk.Monitor
	log     *slog.Logger
	running func() *Running
	changed func() Rows

	archive *Files
	missed  prometheus.Counter
	// written is the number of the book's next attempt to copy. All earlier ones are written, or were dropped.
	written int
	// rows counts the book's dead actors and ended groups that have been copied.
	rows endedRows
	// living has the rows of living actors and groups that have changed, and are not written yet.
	living Rows
	// jobs has the jobs whose start is in the archive, and whose end is not.
	jobs    map[model.JobID]*openJob
	records []Attempt         // scratch space for attempts copied from the book
	ended   []ArchivedAttempt // and for their archived form
	// ran is the snapshot of unfinished tasks that was written last.
	ran Running
}

// openJob is the archiver's state for a running job.
type openJob struct {
	// told counts the job's attempts that were given to the archive.
	told int
	// classes caches the archive's form of each class.
	classes map[classKey]*ArchivedClass
}

// classKey is a class of the archive, which tells the calls of one actor from those of another.
type classKey struct {
	class    *Class
	function string
	actor    model.TaskID
}

// maxClasses bounds openJob.classes. It is a cache, and starts again when it is full.
const maxClasses = 4096

// ArchiveConfig says what an Archiver writes, and where.
type ArchiveConfig struct {
	Self string // this peer's ID
	Dir  string
	Size int64 // bytes in Dir, at most
	Book *Book
	// Running describes the unfinished tasks of this peer's jobs, in case the peer is killed.
	Running func() *Running
	// Changed describes the living actors and the placement groups that have changed since its last call.
	Changed    func() Rows
	Registerer prometheus.Registerer
	Logger     *slog.Logger
	// Disk is told of writes that fail.
	Disk *disk.Monitor
}

// OpenArchiver opens the archive and enters its jobs into the book.
func OpenArchiver(cfg ArchiveConfig) (*Archiver, error) {
	files, err := OpenFiles(cfg.Dir, cfg.Size)
	if err != nil {
		return nil, err
	}
	p := &Archiver{
		book: cfg.Book, log: cfg.Logger, running: cfg.Running, changed: cfg.Changed, self: cfg.Self, archive: files,
		disk: cfg.Disk, jobs: map[model.JobID]*openJob{}, missed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "raygo_history_missed_total", Help: "Finished task attempts missing from the on-disk history " +
				"because writing fell behind.",
		}),
	}
	p.catchUpAfter(files.Mark())
	if err := p.mend(files); err != nil {
		return nil, err
	}
	for _, row := range files.Jobs() {
		id, err := model.ParseJobID(row.JobID)
		if err != nil {
			continue
		}
		row.Past = true
		p.book.Belongs(id, row.BelongsTo)
		p.book.Left(id)
		p.book.jobs.add(row)
		counts, err := p.counts(id)
		if err != nil {
			return nil, err
		}
		p.book.recall(id, cfg.Self, counts)
	}
	p.book.wake = make(chan struct{}, 1)
	cfg.Registerer.MustRegister(p.missed, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "raygo_history_bytes", Help: "Bytes of the history on disk.",
	}, func() float64 { return float64(files.Size()) }))
	return p, nil
}

// Load reads an archived job, which belongs to identity, into a new book.
func (p *Archiver) Load(id model.JobID, identity string) (b *Book, err error) {
	b = NewBook(p.book.attempts.limit)
	b.Belongs(id, identity) // first, so that what does not fit is counted for the job
	b.Left(id)
	counts, err := p.archive.Counts(id)
	if err != nil {
		return nil, err
	}
	if b.missing, err = p.fill(b, id, areOfTasks(counts), func(*ArchivedAttempt) {}); err != nil {
		return nil, err
	}
	if err := p.fillRows(b, id); err != nil {
		return nil, err
	}
	counts = countTasks(counts, b, id)
	if len(counts) > 0 { // they are complete, even if some attempts are missing
		b.tallies = tallies{}
		b.recall(id, p.self, counts)
	}
	return b, nil
}

// fill reads a job's archived attempts into a book, and calls f with each. It returns how many the archive lacks.
// isMarked says that the attempts are known to have Retried and Rerun.
func (p *Archiver) fill(b *Book, id model.JobID, isMarked bool, f func(*ArchivedAttempt)) (missing int, err error) {
	var repeats repeatedTasks
	if !isMarked {
		if repeats, err = p.repeatedTasks(id); err != nil {
			return 0, err
		}
	}
	classes := map[*ArchivedClass]*Class{}
	return p.archive.Read(id, func(a *ArchivedAttempt) {
		repeats.mark(a)
		cl := classes[a.Class]
		if cl == nil {
			cl = &Class{Job: id, Def: ipc.Class{Function: a.Class.Function}, Demand: a.Class.Resources}
			cl.original = a.Class.Original
			if !a.Class.Group.IsZero() {
				cl.Def.Options.Group = &model.Membership{ID: a.Class.Group}
			}
			classes[a.Class] = cl
		}
		b.enter(endedOf(a, id), cl)
		f(a)
	})
}

// Run writes what is new to the archive until ctx ends, and then once more.
func (p *Archiver) Run(ctx context.Context) error {
	tick := beat.New(ArchiveEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			p.write()
			return nil
		case <-p.book.wake:
		case <-tick.C:
			tick.Next()
			p.writeRunning()
			continue
		}
		p.write()
	}
}

// writeRunning also writes the unfinished tasks. It reads them first, so that a task which ends
// meanwhile is not lost.
func (p *Archiver) writeRunning() {
	if len(p.jobs) == 0 {
		p.write()
		return
	}
	ran := p.running()
	p.living = p.changed()
	p.book.mu.Lock()
	ran.Peers = maps.Clone(p.book.runs)
	p.book.mu.Unlock()
	p.write()
	p.ran = *ran
	p.writeOpen()
}

// writeOpen writes the last snapshot of unfinished tasks, with the jobs that are open now.
func (p *Archiver) writeOpen() {
	p.ran.Open = make([]string, 0, len(p.jobs))
	for id := range p.jobs {
		p.ran.Open = append(p.ran.Open, id.String())
	}
	p.catchUpAfter(p.archive.Runs(&p.ran))
}

// write writes what is new in the book.
func (p *Archiver) write() {
	jobs, ever, rows := p.book.news(&p.rows)
	begun := slices.DeleteFunc(slices.Clone(jobs), func(j jobNews) bool { return !j.row.Ended.IsZero() })
	for i := range begun {
		p.jobs[begun[i].id] = &openJob{classes: map[classKey]*ArchivedClass{}}
	}
	if len(begun) > 0 {
		p.writeOpen()
	}
	for i := range begun {
		p.recallActors(begun[i].id)
		p.catchUpAfter(p.archive.Job(&begun[i].row))
	}
	for p.written < ever {
		p.records, p.written = p.book.since(p.written, min(ever-p.written, pastPart), p.records[:0])
		p.writeEnded()
	}
	p.writeRows(&p.living) // first, since they may have ended since
	p.writeRows(&rows)
	p.living = Rows{}
	for i := range jobs {
		k := p.jobs[jobs[i].id]
		if jobs[i].settles {
			p.catchUpAfter(p.archive.Job(&jobs[i].row, jobs[i].counts...))
			continue
		}
		if jobs[i].row.Ended.IsZero() || k == nil {
			continue
		}
		if missed := jobs[i].attempts - k.told; missed > 0 {
			p.missed.Add(float64(missed))
			p.catchUpAfter(p.archive.Add(jobs[i].id, nil, missed))
		}
		p.catchUpAfter(p.archive.Job(&jobs[i].row, jobs[i].counts...))
		delete(p.jobs, jobs[i].id)
	}
	if len(begun) < len(jobs) {
		p.writeOpen()
	}
}

// writeEnded writes the attempts that were copied, those of each job together.
func (p *Archiver) writeEnded() {
	p.ended = p.ended[:0]
	var last model.JobID
	var k *openJob
	mixed := false
	for i := range p.records {
		if id := p.records[i].Task.Job(); k == nil || id != last {
			k = p.jobs[id]
			if k == nil {
				continue
			}
			mixed, last = mixed || len(p.ended) > 0, id
		}
		p.ended = append(p.ended, k.attempt(&p.records[i]))
	}
	clear(p.records)
	if mixed {
		slices.SortStableFunc(p.ended, func(a, b ArchivedAttempt) int {
			return bytes.Compare(a.Task[:jobSize], b.Task[:jobSize])
		})
	}
	for from, to := 0, 0; from < len(p.ended); from = to {
		id := p.ended[from].Task.Job()
		for to = from; to < len(p.ended) && (!mixed || p.ended[to].Task.Job() == id); to++ {
		}
		p.catchUpAfter(p.archive.Add(id, p.ended[from:to], 0))
		p.jobs[id].told += to - from
	}
	clear(p.ended)
}

var subject = disk.Subject{What: "the history of tasks", Effect: "its latest part is in memory", Tell: disk.TellNever}

// catchUpAfter takes the outcome of a write, and has the archive catch up if it has failed.
func (p *Archiver) catchUpAfter(err error) {
	if err != nil {
		p.disk.Retry(subject, err, p.archive.CatchUp)
	}
}

// attempt converts an attempt to the archive's form.
func (k *openJob) attempt(r *Attempt) ArchivedAttempt {
	key := classKey{r.Class, r.Function, r.Actor}
	cl := k.classes[key]
	if cl == nil {
		if len(k.classes) == maxClasses {
			clear(k.classes)
		}
		cl = &ArchivedClass{
			Function: r.Function, Original: r.Class.Original(), Resources: r.Class.Demand, Actor: r.Actor,
			Group: r.Class.Group(),
		}
		k.classes[key] = cl
	}
	a := ArchivedAttempt{
		Task: r.Task, Parent: r.Parent, Class: cl, PID: int(r.PID), Number: r.Number,
		Depth: int(r.Depth), State: r.State, Created: r.Created, Started: r.Started, Ended: r.Ended,
		Retried: r.Retried, Rerun: r.Rerun,
	}
	if r.Peer != nil {
		a.Peer = PeerID(*r.Peer)
	}
	if r.Failure != nil {
		a.Failure = &Failure{Code: r.Failure.Code}
		if f := FailureOf(r.Failure); f != nil {
			a.Failure.Message, a.Failure.Stack = f.Message, f.Stack
			a.Failure.Cause, a.Failure.CauseFunction = causeOf(f, r.Task.String())
		}
	}
	return a
}

// endedOf converts an archived attempt back to the core's report.
func endedOf(a *ArchivedAttempt, job model.JobID) *msg.Ended {
	e := &msg.Ended{
		Task: a.Task, Parent: a.Parent, Job: job, Function: a.Class.Function, Attempt: a.Number, Depth: a.Depth,
		PID: a.PID, Peer: a.Peer, State: a.State, Created: FromNanos(a.Created), Started: FromNanos(a.Started),
		Ended: FromNanos(a.Ended), Actor: a.Class.Actor, Retried: a.Retried, Rerun: a.Rerun,
	}
	if f := a.Failure; f != nil {
		e.Failure = msg.Value{Kind: msg.Failed, Code: f.Code, Failure: &model.Failure{
			Code: f.Code, Message: f.Message, Stack: f.Stack, TaskID: f.Cause, Function: f.CauseFunction,
		}}
	}
	return e
}

// jobNews is the start or end of a job of this peer.
type jobNews struct {
	id       model.JobID
	row      ipc.JobRow
	attempts int // the job's ended attempts, once it is over
	counts   []Count
	settles  bool // the row replaces the last one of a job that had left
}

// JobChanged notes for the archive that a job of this peer began, or has ended.
func (b *Book) JobChanged(id model.JobID, row ipc.JobRow) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.wake == nil {
		return
	}
	news := jobNews{id: id, row: row}
	if !row.Ended.IsZero() {
		for _, t := range b.tallies.all {
			if t.Job == id {
				news.attempts += t.Attempts()
			}
		}
		news.counts = b.countsOf(id)
		b.wakeArchiver() // if the peer is killed before the end is on disk, the job counts as failed
	}
	b.jobNews = append(b.jobNews, news)
}

// news returns the starts and ends of jobs since the last call, the number of attempts so far, and the rows of actors
// and groups that ended after those counted in seen, which it updates.
func (b *Book) news(seen *endedRows) (jobs []jobNews, ever int, rows Rows) {
	b.mu.Lock()
	defer b.mu.Unlock()
	jobs, b.jobNews = b.jobNews, nil
	rows.Actors = b.actors.latest.last(b.ended.actors - seen.actors)
	rows.Groups = b.groups.latest.last(b.ended.groups - seen.groups)
	*seen = b.ended
	return jobs, b.attempts.ever, rows
}

// since appends up to most attempts, starting at number n. It returns the number to continue at.
func (b *Book) since(n, most int, part []Attempt) (_ []Attempt, upTo int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	h := &b.attempts
	n = max(n, h.dropped())
	upTo = min(n+most, h.ever)
	for ; n < upTo; n++ {
		part = append(part, *h.at(n))
	}
	return part, upTo
}
