package memoizer

import (
	"errors"
	"sync/atomic"
	"time"
)

// patience is how long a use of the cache's disk may make no progress. The disk then counts as hung, and is left
// alone until that use returns.
const patience = 5 * time.Second

var errHangs = errors.New("the disk of the cache does not answer")

// unlessHung runs a use of the disk, and stops waiting for it if it hangs. A long one must call progress now and then.
// Nobody waits for the goroutine of a hung use, because a system call cannot be interrupted.
func unlessHung[T any](c *Cache, use func(progress func()) (T, error)) (none T, _ error) {
	if c.hung.Load() > 0 {
		return none, errHangs
	}
	var (
		value T
		err   error
		steps atomic.Int64
	)
	done := make(chan struct{})
	before := c.Disk.Swept.Load()
	go func() {
		defer close(done)
		value, err = use(func() { steps.Add(1) })
	}()
	// Checks are counted instead of time, so that a process that was frozen does not blame its disk.
	const checks = 5
	for idle := 0; idle < checks; {
		select {
		case <-done:
			return value, err
		case <-time.After(patience / checks):
		}
		idle++
		if now := steps.Load() + c.Disk.Swept.Load(); now != before {
			idle, before = 0, now
		}
	}
	c.hung.Add(1)
	go func() {
		<-done
		c.hung.Add(-1)
	}()
	return none, errHangs
}

// Yield gives up disk space for another write: see memo.Disk.Yield. Call it without the loop.
func (c *Cache) Yield(dir string, size uint64, failed error) {
	_, err := unlessHung(c, func(func()) (struct{}, error) {
		return struct{}{}, c.Disk.Yield(dir, int64(size), failed)
	})
	if err != nil {
		c.Logger.Debug("remove cached results to free the disk", "err", err)
	}
}
