package accounting

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/scrape"
)

const (
	// maxClosed bounds the jobs that have ended here and whose accounts are kept for their owners to collect.
	maxClosed = 128
	// maxAccounts bounds the accounts of other peers for one job. Further peers are listed as missing.
	maxAccounts = 4096
	// maxSkew is the difference between two clocks that is taken for the delay of an answer.
	maxSkew = 2 * time.Second
)

// Ledger has the accounts of the jobs at one peer. It is safe for concurrent use.
type Ledger struct {
	mu   sync.Mutex // guards all below
	jobs map[model.JobID]*entry
	// closed lists the jobs that have ended here, oldest first.
	closed []model.JobID
	// transfers counts the transfers that each job waits for now.
	transfers map[model.JobID]int
	// forgotten counts the jobs that were dropped at maxClosed, and uncollected the accounts that went missing.
	forgotten, uncollected int
}

// entry is what a ledger has of one job.
type entry struct {
	own     *Account
	sampled time.Time
	closed  bool
	// others has the latest accounts of other peers. They are replaced, but never changed.
	others map[accountKey]*Account
	// missing has the peers that did not give their account when they were last asked.
	missing map[string]bool
}

type accountKey struct {
	peer   string
	opened int64
}

// NewLedger returns an empty ledger.
func NewLedger() *Ledger {
	return &Ledger{jobs: map[model.JobID]*entry{}, transfers: map[model.JobID]int{}}
}

// Record takes a sample of every job that is at this peer, and closes the accounts of all others.
func (l *Ledger) Record(peer, host string, now time.Time, samples map[model.JobID]*Sample) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, s := range samples {
		e := l.jobs[id]
		if e == nil {
			e = &entry{
				own: newAccount(peer, host, now), sampled: now,
				others: map[accountKey]*Account{}, missing: map[string]bool{},
			}
			l.jobs[id] = e
		}
		if l.transfers[id] > 0 {
			s.Values[AnyFetching] = 1
		}
		if e.closed { // It has come back, and did nothing here in between.
			s, e.closed = &Sample{}, false
			l.closed = slices.DeleteFunc(l.closed, func(other model.JobID) bool { return other == id })
		}
		e.own.add(s, now.Sub(e.sampled))
		e.sampled = now
	}
	for id, e := range l.jobs {
		if samples[id] == nil && !e.closed {
			e.closed = true
			l.closed = append(l.closed, id)
		}
	}
	for len(l.closed) > maxClosed {
		delete(l.jobs, l.closed[0])
		l.closed = l.closed[1:]
		l.forgotten++
	}
}

// Transfer notes that a job waits for an object from another peer. Call end with the bytes that have come.
func (l *Ledger) Transfer(id model.JobID, from string) (end func(bytes int64)) {
	began := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.transfers[id]++
	return func(bytes int64) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.transfers[id]--
		if l.transfers[id] == 0 {
			delete(l.transfers, id)
		}
		if e := l.jobs[id]; e != nil {
			e.own.Bytes += bytes
			e.own.Senders.addBounded(from, time.Since(began).Seconds())
		}
	}
}

// IsFetching reports whether a job waits for a transfer to this peer.
func (l *Ledger) IsFetching(id model.JobID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.transfers[id] > 0
}

// Own returns a copy of this peer's account of a job, which is empty if there is none.
func (l *Ledger) Own(id model.JobID, now time.Time) *Account {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := newAccount("", "", now)
	if e := l.jobs[id]; e != nil {
		a = e.own.clone()
	}
	a.Now = now.UnixNano()
	return a
}

// Collected keeps another peer's account of a job. a is nil if that peer did not give it.
func (l *Ledger) Collected(id model.JobID, peer string, a *Account, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.jobs[id]
	if e == nil {
		return
	}
	if e.keep(peer, a, now) {
		delete(e.missing, peer)
		return
	}
	l.uncollected++
	if len(e.missing) < ipc.MaxMissing {
		e.missing[peer] = true
	}
}

// keep reports whether the account was usable.
func (e *entry) keep(peer string, a *Account, now time.Time) bool {
	if a == nil {
		return false
	}
	if skew := now.UnixNano() - a.Now; time.Duration(skew).Abs() > maxSkew {
		a.Start, a.End = a.Start+skew, a.End+skew
	}
	key := accountKey{peer, a.Opened}
	old := e.others[key]
	if !a.isValid() || old == nil && len(e.others) == maxAccounts {
		return false
	}
	if len(a.Buckets) > 0 && (old == nil || a.End-a.Start >= old.End-old.Start) { // answers may overtake each other
		a.peer, e.others[key] = peer, a
	}
	return true
}

// DropOthers frees the other peers' accounts of a job that has its final row.
func (l *Ledger) DropOthers(id model.JobID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.jobs[id]; e != nil && e.closed {
		clear(e.others)
	}
}

// Used returns the CPU and GPU seconds that a job has reserved, at all peers.
func (l *Ledger) Used(id model.JobID) (cpu, gpu float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.jobs[id]
	if e == nil {
		return 0, 0
	}
	cpu, gpu = e.own.total(HeldCPUs), e.own.total(HeldGPUs)
	for _, a := range e.others {
		cpu += a.total(HeldCPUs)
		gpu += a.total(HeldGPUs)
	}
	return rounded(cpu), rounded(gpu)
}

// Breakdown says where a job's time went, or returns nil if nothing was measured.
func (l *Ledger) Breakdown(id model.JobID, runs []Runs) *ipc.Breakdown {
	l.mu.Lock()
	e := l.jobs[id]
	if e == nil {
		l.mu.Unlock()
		return nil
	}
	accounts := append(slices.Collect(maps.Values(e.others)), e.own.clone())
	missing := slices.Sorted(maps.Keys(e.missing))
	l.mu.Unlock()
	slices.SortFunc(accounts, func(a, b *Account) int { return cmp.Compare(a.peer, b.peer) })
	b := analyse(accounts, runs).breakdown()
	if b != nil {
		b.Missing = missing
	}
	return b
}

// Scrape gives the Ledger's metrics.
func (l *Ledger) Scrape(s scrape.Sink) {
	l.mu.Lock()
	defer l.mu.Unlock()
	accounts, full := 0, 0
	for _, e := range l.jobs {
		accounts += 1 + len(e.others)
		if e.own.isFull() {
			full++
		}
	}
	s.Gauge("job_accounts", "Records of where a job's time went at one peer, for raygo explain.", float64(accounts))
	s.Gauge("job_accounts_full", "Accounts that name 64 functions or senders, and count further ones without a name.",
		float64(full))
	s.Counter("job_accounts_dropped_total", "Accounts of ended jobs that were dropped to keep the last 128.",
		float64(l.forgotten))
	s.Counter("job_accounts_missed_total", "Times that another peer's account did not arrive, or exceeded a limit.",
		float64(l.uncollected))
}

func rounded(seconds float64) float64 { return math.Round(seconds*100) / 100 }
