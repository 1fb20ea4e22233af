//go:build slow

package objects

import (
	"sync"
	"testing"
	"time"
)

// behaviour 157: one I/O worker, spills and restores at once, writers and
// readers, deletions and jobs that end: nothing waits for ever.
func TestOneWorkerDoesNotDeadlock(t *testing.T) {
	for _, workers := range []int{1, 3} {
		s := runStore(t, Config{
			Limit: 3 * mib, SpillDir: t.TempDir(), IOWorkers: workers, FuseBytes: mib, Idle: 5 * time.Millisecond,
			PutWait: 20 * time.Second,
		})
		var wg sync.WaitGroup
		for job := 1; job <= 6; job++ {
			wg.Go(func() { churn(t, s, job) })
		}
		wg.Wait()
		waitUsed(t, s, 0)
		eventually(t, "all spill files removed", func() bool { return s.Usage().SpillFiles == 0 })
		if u := s.Usage(); u.Objects != 0 || u.Pinned != 0 || u.Writing != 0 || u.Waiting != 0 || u.Spilled != 0 {
			t.Errorf("after all jobs have ended: %+v", u)
		}
		checkBooks(t, s)
	}
}
