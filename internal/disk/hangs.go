package disk

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/beat"
)

// On a hung disk, such as a mount whose server is gone, calls neither return nor fail.
const (
	// A call counts as hung once it has outlasted hungChecks checks. Checks are counted instead of
	// time, so that a process that was frozen does not blame its disk.
	checkEvery = 5 * time.Second
	hungChecks = 5
	// readWait is how long after the start of a read a Reading falls back on its last value.
	readWait = 500 * time.Millisecond
)

var (
	errHangs  = errors.New("the disk hangs")
	wholeDisk = Subject{What: "to its data directory", Effect: "work that needs it waits or moves to other peers"}
)

// call is a use of the disk that has not returned yet.
type call struct{ checks int }

// Watch notes the start of a use of the disk. The Monitor reports a hung disk if done is not called in time.
func (m *Monitor) Watch() (done func()) {
	if m == nil {
		return func() {}
	}
	c := &call{}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls[c] = struct{}{}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.calls, c)
	}
}

// watchForHangs checks the calls under way until ctx ends. It makes a call of its own each time, so
// that it also notices a hung disk while nothing is written.
func (m *Monitor) watchForHangs(ctx context.Context) {
	probe := NewReading(func() error {
		defer m.Watch()()
		return unix.Statfs(m.cfg.Path, new(unix.Statfs_t))
	})
	tick := beat.New(checkEvery)
	defer tick.Stop()
	for tick.Wait(ctx) {
		m.checkCalls()
		_ = probe.Get() // An error is an answer too. Writers report those that matter.
		m.makeRoom()
	}
}

func (m *Monitor) checkCalls() {
	m.mu.Lock()
	defer m.mu.Unlock()
	var err error
	for c := range m.calls {
		c.checks++
		if c.checks >= hungChecks {
			err = errHangs
		}
	}
	m.note(wholeDisk, err, nil)
}

// Reading is a value that is read from a disk which may hang. It is safe for concurrent use.
type Reading[T any] struct {
	read func() T

	mu   sync.Mutex // guards all below
	last T
	// settled is closed when the current read has returned or is late. It is nil between reads.
	settled <-chan struct{}
}

// NewReading makes a Reading. Calls of read never overlap.
func NewReading[T any](read func() T) *Reading[T] { return &Reading[T]{read: read} }

// Get reads the value anew. If that takes too long, it returns the last value, or else the zero value.
func (r *Reading[T]) Get() T {
	<-r.begin()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// begin starts a read unless one is under way. Nobody waits for its goroutine, because a hung system
// call cannot be interrupted.
func (r *Reading[T]) begin() (settled <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.settled != nil {
		return r.settled
	}
	ctx, settle := context.WithTimeout(context.Background(), readWait)
	r.settled = ctx.Done()
	go func() {
		defer settle()
		value := r.read()
		r.mu.Lock()
		defer r.mu.Unlock()
		r.last, r.settled = value, nil
	}()
	return r.settled
}
