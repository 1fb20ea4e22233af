package objects

import (
	"bytes"
	"math/rand/v2"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/shmem"
	"github.com/raygo/raygo/internal/testmode"
)

// allocated returns the bytes that the kernel has given to a file.
func allocated(t *testing.T, f *os.File) int64 {
	t.Helper()
	var st syscall.Stat_t
	if err := syscall.Fstat(int(f.Fd()), &st); err != nil {
		t.Fatal(err)
	}
	return st.Blocks * 512
}

func TestObjectsShareHugePagesWithoutGaps(t *testing.T) {
	s := runStore(t, Config{Limit: 64 * mib, HashWorkers: -1})
	openJob(t, s, 1)
	for n := range uint32(10) {
		put(t, s, object(1, n), content(n, 2*mib+1))
	}
	if u := s.Usage(); u.Used != 22*mib {
		t.Errorf("ten objects of just over 2 MiB take %d bytes", u.Used)
	}
	checkBooks(t, s)
}

func TestPrepareFillsNoHoleThatWasPunchedMeanwhile(t *testing.T) {
	testmode.OnlyLinux(t, "huge pages")
	s := runStore(t, Config{Limit: 16 * mib, Idle: time.Millisecond})
	arena, _ := openJob(t, s, 1)
	if _, err := s.Alloc(t.Context(), object(1, 0), 3*mib); err != nil {
		t.Fatal(err)
	}
	waitUsed(t, s, 3*mib)
	if err := s.Prepare(object(1, 0), true); err != nil {
		t.Fatal(err)
	}
	if got := allocated(t, arena); got != 3*mib {
		t.Errorf("the store counts %d bytes, and has %d", 3*mib, got)
	}
}

// Writers, readers and punches meet in the same huge pages.
func TestHugePagesAreCountedAndGivenBack(t *testing.T) {
	testmode.OnlyLinux(t, "huge pages")
	s := runStore(t, Config{Limit: 31 * mib, Idle: 5 * time.Millisecond, HashWorkers: -1})
	arena, _ := openJob(t, s, 1)
	data := content(1, 6*mib)
	write := func(id model.ObjectID, b []byte) error {
		x, err := s.Alloc(t.Context(), id, uint64(len(b)))
		if err != nil {
			return err
		}
		if err := s.Prepare(id, false); err != nil {
			return err
		}
		if err := shmem.Write(arena, x.Offset, b); err != nil {
			return err
		}
		return s.Seal(id)
	}
	var wg sync.WaitGroup
	for writer := range uint32(4) {
		wg.Go(func() {
			rng, got := rand.New(rand.NewPCG(1, uint64(writer))), make([]byte, len(data))
			for n := range uint32(30) {
				id, want := object(1, writer*100+n), data[rng.IntN(mib):][:1+rng.IntN(5*mib)]
				if err := write(id, want); err != nil {
					t.Error(err)
					return
				}
				if _, err := s.Read(t.Context(), id, 0, got); err != nil || !bytes.Equal(got[:len(want)], want) {
					t.Errorf("object %s has other bytes: %v", id, err)
				}
				s.Delete(id)
			}
		})
	}
	wg.Wait()
	waitUsed(t, s, 0)
	if got := allocated(t, arena); got != 0 {
		t.Errorf("an empty store has %d bytes", got)
	}
}
