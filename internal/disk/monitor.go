// Package disk handles write failures and damaged files for all writers of a peer's data directory.
//
// A failed write is never acknowledged, and removes nothing. The writer reports it to the [Monitor], and it is
// retried until it succeeds. Meanwhile raygo status and the programs report what is not yet stored. A damaged file
// is set aside, and only an operator removes it.
package disk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/scrape"
)

const (
	// RetryEvery is the first pause before a failed write is repeated. Those of Retry double up to longestPause.
	RetryEvery   = time.Second
	longestPause = 4 * time.Second
	// Patience is how long the write of a log fails before the core hears of that, and may have this peer replaced.
	Patience = 30 * time.Second
	// lapseAfter is how long a failure counts if nobody tries that write again.
	lapseAfter = 2 * time.Minute
	// remindEvery is the time between two warnings of TellRepeatedly.
	remindEvery = time.Minute
	// maxFailures bounds the subjects of single jobs that fail at once. Further ones are only logged.
	maxFailures = 1 << 14
)

// Telling says how often a job's programs are warned of a failure.
type Telling uint8

// The ways of telling.
const (
	TellOnce       Telling = iota
	TellRepeatedly         // programs may wait for the write, and so may those who call their actors
	TellNever              // it matters only to who runs the peer
)

// Subject is something that a peer writes.
type Subject struct {
	// What follows "cannot write". Effect is a clause that says what happens meanwhile.
	What, Effect string
	// Job is the job whose programs are warned. Zero stands for every job that is open at this peer.
	Job  model.JobID
	Tell Telling
}

// Config is what a Monitor works with.
type Config struct {
	Path string // the data directory
	// Jobs counts the listeners of each open job, and Warn shows a text to those of one. Only Run calls them.
	Jobs func() map[model.JobID]int
	Warn func(job model.JobID, text string, callersToo bool)
	// MakeRoom, if set, may free space. Run calls it with the error of a write that has lacked room, and every few
	// seconds with nil, for the sake of what tasks write.
	MakeRoom func(failed error)
	Logger   *slog.Logger
}

// Monitor knows which writes of a peer fail or hang. It is safe for concurrent use. Note and Retry do not block,
// and do nothing for a nil Monitor.
type Monitor struct {
	cfg Config
	// wake tells Run that a failure has begun.
	wake chan struct{}
	// aside lists the damaged files that were set aside.
	aside *Reading[[]string]

	mu      sync.Mutex // guards all below
	failing map[Subject]*failure
	total   int // failed writes so far
	// noRoom is the error of a write that has lacked room since the last makeRoom, or nil.
	noRoom error
	// calls has at most one entry for each goroutine that uses Watch.
	calls map[*call]struct{}
}

// failure is a series of failed writes of one subject.
type failure struct {
	// writes counts them. The last one failed at last, with err.
	writes int
	last   time.Time
	err    error

	// again repeats the write, or is nil if its writer does. It is due at retryAt, after pause.
	again   func() error
	retryAt time.Time
	pause   time.Duration

	// told says when each open job was last warned.
	told map[model.JobID]time.Time
	// listeners is the last answer of Config.Jobs. A new listener should not wait for a reminder.
	listeners map[model.JobID]int
}

// NewMonitor makes the Monitor of a peer whose writes all work.
func NewMonitor(cfg Config) *Monitor {
	return &Monitor{
		cfg: cfg, wake: make(chan struct{}, 1), failing: map[Subject]*failure{}, calls: map[*call]struct{}{},
		aside: NewReading(func() []string { return findAside(cfg.Path) }),
	}
}

// Note takes the outcome of a write that its writer repeats by itself. A nil error ends the subject's failure.
func (m *Monitor) Note(s Subject, err error) { m.Retry(s, err, nil) }

// Retry is Note for a write that the Monitor repeats. again must write all that the subject lacks by
// then, because only the latest is kept. It is called by another goroutine, without the peer's loop.
func (m *Monitor) Retry(s Subject, err error, again func() error) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.note(s, err, again)
}

// note is Retry with mu held.
func (m *Monitor) note(s Subject, err error, again func() error) {
	f := m.failing[s]
	if err == nil {
		if f != nil {
			m.cfg.Logger.Info("writing works again", "what", s.What)
			delete(m.failing, s)
		}
		return
	}
	m.total++
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		m.noRoom = err
	}
	if f == nil {
		m.cfg.Logger.Error("cannot write", "what", s.What, "effect", s.Effect, "err", err)
		if len(m.failing) >= maxFailures && s.Job != (model.JobID{}) {
			return
		}
		f = &failure{}
		m.failing[s] = f
		select {
		case m.wake <- struct{}{}:
		default:
		}
	}
	f.writes++
	f.last = time.Now()
	f.err = err
	f.again = again
}

// Run repeats writes and warns programs until ctx ends. Then each write gets a last try.
func (m *Monitor) Run(ctx context.Context) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { m.watchForHangs(ctx) })
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-m.wake:
		}
		for len(m.subjects()) > 0 && beat.Sleep(ctx, RetryEvery) {
			m.makeRoom()
			jobs := m.cfg.Jobs()
			for _, s := range m.subjects() {
				m.repeat(s, time.Now())
				text, untold := m.dueWarning(s, jobs)
				for _, job := range untold {
					m.cfg.Warn(job, text, s.Tell == TellRepeatedly)
				}
			}
		}
	}
	for _, s := range m.subjects() {
		m.repeat(s, time.Now().Add(longestPause))
	}
	return nil
}

func (m *Monitor) makeRoom() {
	m.mu.Lock()
	failed := m.noRoom
	m.noRoom = nil
	m.mu.Unlock()
	if m.cfg.MakeRoom != nil {
		m.cfg.MakeRoom(failed)
	}
}

// subjects lists those that fail, and forgets those that have lapsed.
func (m *Monitor) subjects() []Subject {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.failing, func(_ Subject, f *failure) bool {
		return f.again == nil && time.Since(f.last) > lapseAfter
	})
	return slices.Collect(maps.Keys(m.failing))
}

// repeat tries a subject's write again, if that is due by a time.
func (m *Monitor) repeat(s Subject, by time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.failing[s]
	if f == nil || f.again == nil || f.retryAt.After(by) {
		return
	}
	before := *f
	m.mu.Unlock()
	err := before.again()
	m.mu.Lock()
	f.pause = backoff.Next(f.pause, RetryEvery, longestPause)
	f.retryAt = time.Now().Add(f.pause)
	if m.failing[s] == f && f.writes == before.writes { // else its writer has noted a later outcome
		m.note(s, err, f.again)
	}
}

// dueWarning returns a subject's warning, and those of the open jobs that are to get it now.
func (m *Monitor) dueWarning(s Subject, open map[model.JobID]int) (text string, untold []model.JobID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.failing[s]
	if f == nil || s.Tell == TellNever {
		return "", nil
	}
	told := map[model.JobID]time.Time{}
	for job, listeners := range open {
		if s.Job != (model.JobID{}) && s.Job != job {
			continue
		}
		at := f.told[job]
		needsReminder := listeners > f.listeners[job] || time.Since(at) >= remindEvery
		if at.IsZero() || (s.Tell == TellRepeatedly && needsReminder) {
			at = time.Now()
			untold = append(untold, job)
		}
		told[job] = at
	}
	f.told = told
	f.listeners = open
	return m.describe(s, f.err), untold
}

// describe words a failure, without naming the peer.
func (m *Monitor) describe(s Subject, err error) string {
	remedy := "check"
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno // Without the file's name, the failures of many jobs are one warning.
		if errno == syscall.ENOSPC || errno == syscall.EDQUOT {
			remedy = "free some space on"
		}
	}
	return fmt.Sprintf("cannot write %s (%v), so %s: %s the disk of %s", s.What, err, s.Effect, remedy, m.cfg.Path)
}

// Warnings says which writes fail, and which files were set aside.
func (m *Monitor) Warnings() (all []string) {
	if aside := m.aside.Get(); len(aside) > 0 {
		all = append(all, fmt.Sprintf("has set damaged files aside, such as %s (%d in all): check the disk, and "+
			"delete the files once you are sure that no data is missing", aside[0], len(aside)))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for s, f := range m.failing {
		all = append(all, m.describe(s, f.err))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Scrape gives the Monitor's metrics.
func (m *Monitor) Scrape(s scrape.Sink) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s.Gauge("disk_writes_failing", "Kinds of data that this peer currently cannot write; raygo status lists them.",
		float64(len(m.failing)))
	s.Counter("disk_writes_failed_total", "Writes to the data directory that have failed.", float64(m.total))
}
