package fetch

import (
	"context"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/swarm"
)

// A queue lets through 256 small objects at a time, or 32 large ones, which is enough to fill a
// distant link. All queues together let through maxTransfers.
const (
	queueWeight  = 32 << 20
	leastWeight  = queueWeight / 256
	mostWeight   = queueWeight / 32
	maxTransfers = 2048
)

// queues makes transfers wait their turn, so that any number of objects may be asked for at once.
// A transfer that waits takes no room in the store, and no holder has to refuse it.
type queues struct {
	all *semaphore.Weighted
	// waiting counts the transfers that wait.
	waiting atomic.Int64

	mu sync.Mutex
	// open has the queues that are in use.
	open map[queueKey]*queue
}

// queueKey keeps apart what must not wait for each other.
type queueKey struct {
	holder   string
	job      model.JobID
	priority swarm.Priority
	small    bool
}

type queue struct {
	turns *semaphore.Weighted
	users int // guarded by queues.mu
}

func newQueues() *queues {
	return &queues{all: semaphore.NewWeighted(maxTransfers), open: map[queueKey]*queue{}}
}

// enter waits until a transfer may begin. Call leave when it has ended.
func (qs *queues) enter(ctx context.Context, w *swarm.Want) (leave func(), err error) {
	qs.waiting.Add(1)
	defer qs.waiting.Add(-1)
	key := queueKey{w.Maker, w.Object.Job(), w.Priority, w.Size <= smallObject}
	weight := int64(min(max(w.Size, leastWeight), mostWeight))
	q := qs.use(key, 1)
	if err := q.turns.Acquire(ctx, weight); err != nil {
		qs.use(key, -1)
		return nil, err
	}
	leaveQueue := func() {
		q.turns.Release(weight)
		qs.use(key, -1)
	}
	if err := qs.all.Acquire(ctx, 1); err != nil {
		leaveQueue()
		return nil, err
	}
	return func() {
		qs.all.Release(1)
		leaveQueue()
	}, nil
}

// use adds n to the users of a queue, which exists while it has any.
func (qs *queues) use(key queueKey, n int) *queue {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q := qs.open[key]
	if q == nil {
		q = &queue{turns: semaphore.NewWeighted(queueWeight)}
		qs.open[key] = q
	}
	q.users += n
	if q.users == 0 {
		delete(qs.open, key)
	}
	return q
}

// Waiting counts the objects that wait for their turn to be fetched.
func (f *Fetcher) Waiting() int64 { return f.queues.waiting.Load() }
