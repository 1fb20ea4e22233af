package fetch

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// prefetchShare is the part of the store, as a divisor, that may be on its way for tasks which still wait.
const prefetchShare = 8

// Prefetch brings the arguments of a task that waits for a slot, as copies that the store may drop. It does
// nothing if room is short. The loop is held.
func (f *Fetcher) Prefetch(e *msg.Prefetch) {
	var awaited []model.ObjectID
	sources := map[model.ObjectID]*msg.Source{}
	for i := range e.Sources {
		if _, here := f.Store.Info(e.Sources[i].Object); !here {
			sources[e.Sources[i].Object] = &e.Sources[i]
		}
		if e.Awaited {
			awaited = append(awaited, e.Sources[i].Object)
		}
	}
	size := f.sizeOf(sources)
	if size == 0 || f.Store.Waits(e.Task.Job()) || !f.prefetching.TryAcquire(size) {
		if e.Awaited {
			f.Loop.Go(func() { f.reportPresence(awaited...) })
		}
		return
	}
	f.Loop.Go(func() {
		got, _, _ := f.bringAbsent(forTask(f.ctx, e.Task), sources) // The task's own fetch reports what is missing.
		f.prefetching.Release(size)
		if e.Awaited {
			f.reportPresence(awaited...)
		} else {
			f.reportPresence(got...)
		}
		f.Store.Unpin(got...)
	})
}
