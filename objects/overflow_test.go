package objects

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/model"
)

func overflowing(t *testing.T) *Store {
	t.Helper()
	s := runStore(t, Config{Limit: mib, SpillDir: t.TempDir(), Overflow: true, Logger: slog.New(slog.DiscardHandler)})
	openJob(t, s, 1)
	return s
}

// checkPinned reads an extent as a process would.
func checkPinned(t *testing.T, s *Store, x Extent, want []byte) {
	t.Helper()
	file, size := openJob(t, s, 1)
	if x.Offset >= size {
		file = s.Overflow(jobID(1))
		x.Offset -= size
	}
	got := make([]byte, x.Size)
	if _, err := file.ReadAt(got, int64(x.Offset)); err != nil || !bytes.Equal(got, want) {
		t.Errorf("other bytes at %d of %s: %v", x.Offset, file.Name(), err)
	}
}

func TestAnObjectLargerThanTheStoreIsMappedFromDisk(t *testing.T) {
	s := overflowing(t)
	data := content(1, 3*mib+5)
	put(t, s, object(1, 1), data)
	checkPinned(t, s, pinOne(t, s, object(1, 1))[0], data)
	if c, err := s.CID(t.Context(), object(1, 1)); err != nil || c != SumBytes(data) {
		t.Errorf("it is named %s: %v", c, err)
	}
	if u := s.Usage(); u.Used != 0 || u.Mapped != int64(len(data)) {
		t.Errorf("%+v", u)
	}
	s.Unpin(object(1, 1))
	s.Delete(object(1, 1))
	eventually(t, "the disk space is free", func() bool {
		info, err := s.Overflow(jobID(1)).Stat()
		return err == nil && info.Sys().(*syscall.Stat_t).Blocks*512 < mib
	})
	s.StopOverflow(jobID(1))
	if err := s.putBytes(t.Context(), object(1, 2), data); !errors.Is(err, ErrTooLarge) {
		t.Errorf("for a program that cannot map it: %v", err)
	}
}

func TestOnlyTheFirstCallWaitsForAStoreThatIsAllInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := overflowing(t)
		began := time.Now()
		for n := range uint32(20) {
			put(t, s, object(1, n), content(n, mib/4))
			checkPinned(t, s, pinOne(t, s, object(1, n))[0], content(n, mib/4))
		}
		if took := time.Since(began); took != overflowAfter {
			t.Errorf("it took %v", took)
		}
		checkBooks(t, s)
	})
}

func TestAnySetsOfObjectsCanBeInUseAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := overflowing(t)
		value := func(n uint32) []byte { return content(n, 1+int(n*7919)%(mib/2)) }
		var users sync.WaitGroup
		for user := range uint32(4) {
			users.Go(func() {
				for round := range uint32(10) {
					var ids []model.ObjectID
					first := 1000*user + 10*round
					for n := range 1 + rand.Uint32N(9) {
						ids = append(ids, object(1, first+n))
						put(t, s, ids[n], value(first+n))
					}
					twice := append(ids[:len(ids):len(ids)], ids[0])
					for n, x := range pinOne(t, s, twice...)[:len(ids)] {
						time.Sleep(rand.N(time.Second))
						checkPinned(t, s, x, value(first+uint32(n)))
					}
					checkBooks(t, s)
					s.Unpin(twice...)
					for _, id := range ids {
						s.Delete(id)
					}
				}
			})
		}
		users.Wait()
		synctest.Wait()
		if u := s.Usage(); u.Objects != 0 || u.SpillFiles != 0 || u.Used != u.Retained {
			t.Errorf("%+v", u)
		}
	})
}

func TestWithAFullDiskCallsWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := overflowing(t)
		a, b := object(1, 1), object(1, 2)
		put(t, s, a, content(1, mib))
		put(t, s, b, content(2, mib))
		pinOne(t, s, a)
		synctest.Wait()
		s.cfg.DiskHigh = 1e-12
		for _, size := range []uint64{mib, 2 * mib} {
			if _, err := s.Alloc(t.Context(), object(1, 3), size); !errors.Is(err, ErrOutOfDisk) {
				t.Errorf("%d bytes: %v", size, err)
			}
		}
		if _, err := s.Pin(t.Context(), []model.ObjectID{a, b}); !errors.Is(err, ErrOutOfDisk) {
			t.Errorf("twice the store: %v", err)
		}
		time.AfterFunc(10*time.Second, func() { s.Unpin(a) })
		checkPinned(t, s, pinOne(t, s, b)[0], content(2, mib))
		checkBooks(t, s)
	})
}
