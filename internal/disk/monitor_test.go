package disk

import (
	"context"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/model"
)

func TestAFailedWriteIsRepeatedAndToldUntilItWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var listeners, warnings atomic.Int64
		var hasRoom atomic.Bool
		job := model.JobID{1}
		m := NewMonitor(Config{
			Path: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
			Jobs: func() map[model.JobID]int { return map[model.JobID]int{job: int(listeners.Load()), {2}: 1} },
			Warn: func(model.JobID, string, bool) { warnings.Add(1) },
		})
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go m.Run(ctx)
		after := func(d time.Duration, told int64, failing int) {
			t.Helper()
			time.Sleep(d)
			if warnings.Load() != told || len(m.Warnings()) != failing {
				t.Fatalf("programs got %d warnings, and the status has %q", warnings.Load(), m.Warnings())
			}
		}
		write := func() error {
			if hasRoom.Load() {
				return nil
			}
			return syscall.ENOSPC
		}
		m.Retry(Subject{What: "a log", Job: job, Tell: TellRepeatedly}, write(), write)
		m.Note(Subject{What: "what nobody tries again", Tell: TellNever}, syscall.EIO)
		after(10*time.Second, 1, 2)
		listeners.Add(1)
		after(10*time.Second, 2, 2)
		after(2*remindEvery, 4, 1)
		hasRoom.Store(true)
		after(time.Hour, 4, 0)
	})
}

func TestAHungReadGivesTheLastValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		values := make(chan int, 1)
		r := NewReading(func() int { return <-values })
		values <- 1
		for range 3 {
			if got := r.Get(); got != 1 {
				t.Errorf("got %d, want 1", got)
			}
		}
		values <- 2 // ends the one read that hangs
		synctest.Wait()
		values <- 3
		if got := r.Get(); got != 3 {
			t.Errorf("got %d after the hang, want 3", got)
		}
	})
}
