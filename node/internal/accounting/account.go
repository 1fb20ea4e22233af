// Package accounting computes where a job's time goes, which resources it has used, and why it waits.
//
// Every peer samples each job's local activity, and adds the samples to the job's [Account], so tasks pay no
// overhead. The job's owner collects the other peers' accounts in its [Ledger]. An account is cumulative, so a lost
// answer or a change of owner loses nothing. breakdown.go merges the accounts, advice.go identifies the bottleneck,
// and waits.go explains a stalled job. This package does no I/O: package inspect takes the samples and queries the
// peers.
package accounting

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

// The measures of a sample. Peers exchange them by position, so only append.
const (
	// Numbers of CPUs or GPUs at one peer. A task or call that reserves no CPU counts as one while it works.
	HeldCPUs = iota
	HeldGPUs
	OthersCPUs // held by other jobs
	ScriptCPUs
	StartingCPUs
	FetchingCPUs
	SpillingCPUs
	RunningCPUs
	RunningGPUs

	// These are 1 while anything of the job at that peer waits for the cause.
	AnyStarting
	AnyFetching
	AnySpilling

	// BlockedTasks counts the tasks at that peer that wait for other tasks.
	BlockedTasks

	// Only the job's owner has the rest. Owned is always 1 there. The next three are 1 while the job has tasks that
	// lack a place, exactly one unfinished task, and none.
	Owned
	AnyQueued
	OneTask
	NoTask
	UnfinishedTasks
	ClusterCPUs
	ClusterGPUs

	measures
)

// Bounds of an account. At maxBuckets neighbours are merged. Functions and senders beyond maxNames are in the sums, but
// are not named.
const (
	maxBuckets = 128
	maxNames   = 64
	maxName    = 200
	firstWidth = 50 * time.Millisecond
)

// Sample is what a job does at one peer at one moment.
type Sample struct {
	Values [measures]float64
	// Oldest is the task that has run here for longest.
	Oldest Task
	// Functions has, for each cause, how many CPUs or tasks of each function it affects.
	Functions map[Blame]float64
	// StrandedAt is the peer of the job's submitted program, if that is unreachable. Restarts is how often the program
	// has been started again. Only the job's owner sets them.
	StrandedAt string
	Restarts   int
}

// Blame is a cause, such as ipc.CauseQueue, with a function that it affects.
type Blame struct{ Cause, Function string }

// Task is a task that was seen running.
type Task struct {
	ID       string  `cbor:"1,keyasint,omitempty"`
	Function string  `cbor:"2,keyasint,omitempty"`
	Seconds  float64 `cbor:"3,keyasint,omitempty"`
}

// Account is the sum of one job's samples at one peer.
type Account struct {
	// Opened tells the accounts of one peer apart, since it may restart or get the job again.
	Opened int64  `cbor:"1,keyasint"`
	Host   string `cbor:"2,keyasint,omitempty"`

	// The buckets cover the time from Start to End, in Unix nanoseconds. Each but the last is Width long.
	Start   int64    `cbor:"3,keyasint"`
	End     int64    `cbor:"4,keyasint"`
	Width   int64    `cbor:"5,keyasint"`
	Buckets []bucket `cbor:"6,keyasint,omitempty"`

	// Longest has the longest task that was seen of each function.
	Longest []Task `cbor:"7,keyasint,omitempty"`
	// Functions has Sample.Functions times seconds, by cause and function.
	Functions map[string]weights `cbor:"8,keyasint,omitempty"`
	// Senders has the seconds that transfers from each peer took, and Bytes the size of them all.
	Senders weights `cbor:"9,keyasint,omitempty"`
	Bytes   int64   `cbor:"10,keyasint,omitempty"`

	// Now is the peer's clock when it made this copy.
	Now int64 `cbor:"11,keyasint,omitempty"`

	// Stranded has the seconds for which each peer was Sample.StrandedAt. Restarts is the most of any sample.
	Stranded weights `cbor:"12,keyasint,omitempty"`
	Restarts int     `cbor:"13,keyasint,omitempty"`

	// Runs has the tasks that have ended at the peer. Only a copy for the owner has it: see SetRuns.
	Runs []Runs `cbor:"14,keyasint,omitempty"`

	peer string
}

// SetRuns gives the account the runs of the functions that took the most time.
func (a *Account) SetRuns(runs []Runs) {
	slices.SortStableFunc(runs, func(x, y Runs) int { return cmp.Compare(y.Times.Sum, x.Times.Sum) })
	a.Runs = runs[:min(len(runs), maxNames)]
	for i := range a.Runs {
		a.Runs[i].Function = shortName(a.Runs[i].Function)
	}
}

// bucket is a stretch of an account's time.
type bucket struct {
	// Sums has each measure times seconds.
	Sums []float32 `cbor:"1,keyasint"`
	// Function is the position in Longest, from 1, of the function that ran here last. It is 0 if none did.
	Function int `cbor:"2,keyasint,omitempty"`
}

// weights sums amounts by name.
type weights map[string]float64

// addBounded adds an amount, unless that needs more than maxNames names.
func (w weights) addBounded(name string, amount float64) {
	if _, known := w[name]; known || len(w) < maxNames {
		w[name] += amount
	}
}

// top returns the name with the largest amount above zero, or "".
func (w weights) top() (name string) {
	most := 0.0
	for _, other := range slices.Sorted(maps.Keys(w)) {
		if w[other] > most {
			name, most = other, w[other]
		}
	}
	return name
}

func newAccount(peer, host string, now time.Time) *Account {
	at := now.UnixNano()
	return &Account{
		peer: peer, Host: host, Opened: at, Start: at, End: at, Width: int64(firstWidth),
		Functions: map[string]weights{}, Senders: weights{}, Stranded: weights{},
	}
}

// add takes a sample to stand for the time that has passed since the last one.
func (a *Account) add(s *Sample, passed time.Duration) {
	for blame, amount := range s.Functions {
		if a.Functions[blame.Cause] == nil {
			a.Functions[blame.Cause] = weights{}
		}
		a.Functions[blame.Cause].addBounded(shortName(blame.Function), amount*passed.Seconds())
	}
	if s.StrandedAt != "" {
		a.Stranded.addBounded(s.StrandedAt, passed.Seconds())
	}
	a.Restarts = max(a.Restarts, s.Restarts)
	function, end := a.noteLongest(s.Oldest), a.End+int64(passed)
	for end-a.Start > maxBuckets*a.Width {
		a.widen()
	}
	for a.End < end {
		i := (a.End - a.Start) / a.Width
		if int(i) == len(a.Buckets) {
			a.Buckets = append(a.Buckets, bucket{Sums: make([]float32, measures)})
		}
		b, until := &a.Buckets[i], min(end, a.Start+(i+1)*a.Width)
		for m, value := range s.Values {
			b.Sums[m] += float32(value * time.Duration(until-a.End).Seconds())
		}
		if function != 0 {
			b.Function = function
		}
		a.End = until
	}
}

// noteLongest keeps a task if it is its function's longest, and returns the value for bucket.Function.
func (a *Account) noteLongest(t Task) int {
	t.Function = shortName(t.Function)
	i := slices.IndexFunc(a.Longest, func(have Task) bool { return have.Function == t.Function })
	switch {
	case i >= 0 && t.Seconds > a.Longest[i].Seconds:
		a.Longest[i] = t
	case i < 0 && t.Function != "" && len(a.Longest) < maxNames:
		a.Longest = append(a.Longest, t)
		return len(a.Longest)
	}
	return i + 1
}

// widen merges neighbouring buckets.
func (a *Account) widen() {
	var merged []bucket
	for pair := range slices.Chunk(a.Buckets, 2) {
		b := pair[0]
		for _, next := range pair[1:] {
			if next.Sums[RunningCPUs] > b.Sums[RunningCPUs] {
				b.Function = next.Function
			}
			for m := range b.Sums {
				b.Sums[m] += next.Sums[m]
			}
		}
		merged = append(merged, b)
	}
	a.Buckets, a.Width = merged, 2*a.Width
}

// isFull reports whether one of the account's tables takes no more names.
func (a *Account) isFull() bool {
	most := max(len(a.Longest), len(a.Senders))
	for _, functions := range a.Functions {
		most = max(most, len(functions))
	}
	return most == maxNames
}

func (a *Account) total(measure int) (sum float64) {
	for i := range a.Buckets {
		sum += float64(a.Buckets[i].Sums[measure])
	}
	return sum
}

// between returns the sums of a stretch of time, and the function that ran last in it.
func (a *Account) between(from, to int64) (sums [measures]float64, function string) {
	for i := max(0, (from-a.Start)/a.Width); i < int64(len(a.Buckets)) && a.Start+i*a.Width < to; i++ {
		b, start := &a.Buckets[i], a.Start+i*a.Width
		end := min(start+a.Width, a.End)
		overlap := min(end, to) - max(start, from)
		if overlap <= 0 {
			continue
		}
		for m := range sums {
			sums[m] += float64(b.Sums[m]) * float64(overlap) / float64(end-start)
		}
		if b.Function != 0 {
			function = a.Longest[b.Function-1].Function
		}
	}
	return sums, function
}

func (a *Account) clone() *Account {
	c := *a
	c.Buckets, c.Longest = slices.Clone(a.Buckets), slices.Clone(a.Longest)
	c.Functions, c.Senders, c.Stranded = map[string]weights{}, maps.Clone(a.Senders), maps.Clone(a.Stranded)
	for i := range c.Buckets {
		c.Buckets[i].Sums = slices.Clone(c.Buckets[i].Sums)
	}
	for cause, functions := range a.Functions {
		c.Functions[cause] = maps.Clone(functions)
	}
	return &c
}

// isValid reports whether another peer's account is within the bounds, and safe to compute with.
func (a *Account) isValid() bool {
	const maxWidth = int64(365 * 24 * time.Hour)
	isBad := func(sum float32) bool { return !(sum >= 0 && sum <= math.MaxFloat32) } // also NaN
	for _, b := range a.Buckets {
		if len(b.Sums) < measures || len(b.Sums) > maxNames || slices.ContainsFunc(b.Sums, isBad) ||
			b.Function < 0 || b.Function > len(a.Longest) {
			return false
		}
	}
	for _, functions := range a.Functions {
		if len(functions) > maxNames {
			return false
		}
	}
	return a.Width > 0 && a.Width <= maxWidth && a.Start > 0 && a.End >= a.Start &&
		a.End-a.Start <= maxBuckets*a.Width && len(a.Buckets) <= maxBuckets &&
		max(len(a.Longest), len(a.Functions), len(a.Senders), len(a.Stranded), len(a.Runs)) <= maxNames
}

func shortName(name string) string {
	if len(name) <= maxName {
		return name
	}
	return string([]rune(name[:maxName])) // The conversion replaces a character that was cut in two.
}
