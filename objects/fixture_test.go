package objects

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// runStore opens a store and runs it until the test ends. It spills to a disk that is
// nearly full, too: that of this machine may be.
func runStore(t testing.TB, cfg Config) *Store {
	t.Helper()
	setDefault(&cfg.DiskHigh, 1)
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	return s
}

func jobID(n int) model.JobID {
	var j model.JobID
	binary.BigEndian.PutUint64(j[:], uint64(n))
	return j
}

func object(job int, n uint32) model.ObjectID {
	return model.NewTaskID(jobID(job), 1, n).Object(0)
}

func openJob(t testing.TB, s *Store, n int) (*os.File, uint64) {
	t.Helper()
	f, size, err := s.OpenJob(jobID(n))
	if err != nil {
		t.Fatal(err)
	}
	return f, size
}

// content is n bytes that depend on the seed.
func content(seed uint32, n int) []byte {
	var key [32]byte
	binary.BigEndian.PutUint32(key[:], seed)
	b := make([]byte, n)
	_, _ = rand.NewChaCha8(key).Read(b)
	return b
}

func put(t testing.TB, s *Store, id model.ObjectID, b []byte) {
	t.Helper()
	if err := s.putBytes(t.Context(), id, b); err != nil {
		t.Fatal(err)
	}
}

func pinOne(t testing.TB, s *Store, ids ...model.ObjectID) []Extent {
	t.Helper()
	if e, ok := s.TryPin(ids); ok {
		return e
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	e, err := s.Pin(ctx, ids)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// checkArena compares a pinned object with what it should be.
func checkArena(t testing.TB, s *Store, job int, e Extent, want []byte) {
	t.Helper()
	arena, _ := openJob(t, s, job)
	got := make([]byte, e.Size)
	if _, err := arena.ReadAt(got, int64(e.Offset)); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("arena at %d has other bytes than were put", e.Offset)
	}
}

func readAll(t testing.TB, s *Store, id model.ObjectID) []byte {
	t.Helper()
	info, ok := s.Info(id)
	if !ok {
		t.Fatalf("object %s is gone", id)
	}
	b := make([]byte, info.Size)
	if n, err := s.Read(t.Context(), id, 0, b); err != nil && !errors.Is(err, io.EOF) || n != len(b) {
		t.Fatalf("read %d of %d bytes: %v", n, len(b), err)
	}
	return b
}

// eventually waits for work that the store does behind a call.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); {
		if time.Now().After(end) {
			t.Fatalf("not within a minute: %s", what)
		}
		time.Sleep(time.Millisecond)
	}
}

func waitUsed(t testing.TB, s *Store, want int64) {
	t.Helper()
	eventually(t, "memory given back", func() bool { return s.Usage().Used == want })
}

// checkBooks compares the running sums with what the entries say.
func checkBooks(t testing.TB, s *Store) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	var used, retained, committed, pinned, writing, onDisk int64
	for _, j := range s.table.jobs {
		used += int64(j.ranges.used())
		retained += int64(j.ranges.warm.total)
		for _, e := range j.entries {
			if (e.mapped || e.state == Spilled) && !e.deleted {
				onDisk += int64(e.size)
			}
			if e.pins > 0 {
				pinned += e.pages()
			}
			if e.state == Writing {
				writing += e.pages()
			}
			if e.pins > 0 || e.state == Writing || s.disk == nil && !e.copied && !e.deleted {
				committed += e.pages()
			}
		}
	}
	for _, j := range s.mem.closing {
		used += int64(j.ranges.used())
	}
	for _, c := range s.allocator.claims {
		if c.alloc != nil {
			committed += c.pages()
		}
	}
	if used != s.mem.used || retained != s.mem.retained || committed != s.table.committed || pinned != s.table.pinned ||
		writing != s.table.writing {
		t.Errorf("books: used %d, retained %d, committed %d, pinned %d, writing %d; counted %d, %d, %d, %d, %d",
			s.mem.used, s.mem.retained, s.table.committed, s.table.pinned, s.table.writing, used, retained, committed,
			pinned, writing)
	}
	if booked := s.table.spilled + s.table.mapped; booked != onDisk {
		t.Errorf("books: %d bytes on disk; counted %d", booked, onDisk)
	}
	if s.mem.used > s.cfg.Limit || s.table.committed > s.cfg.Limit || s.allocator.promised < 0 ||
		s.mem.punching < 0 || s.spiller.spilling < 0 {
		t.Errorf("limit %d: used %d, committed %d, promised %d, punching %d, spilling %d",
			s.cfg.Limit, s.mem.used, s.table.committed, s.allocator.promised, s.mem.punching, s.spiller.spilling)
	}
}

// markCopy makes a sealed object a copy, as if SealCopy had sealed it.
func markCopy(s *Store, id model.ObjectID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.table.find(id); e != nil && e.state != Writing {
		e.copied = true
		s.table.recount(e)
		s.table.markUsed(e)
		s.allocator.advance()
	}
}

// putBytes stores a sealed object.
func (s *Store) putBytes(ctx context.Context, id model.ObjectID, b []byte) error {
	e, err := s.alloc(ctx, id, uint64(len(b)))
	if err != nil {
		return fmt.Errorf("put object %s of %d bytes: %w", id, len(b), err)
	}
	// If the job closes meanwhile, the write may fail but does no harm.
	if _, err := e.writeAt(b, 0); err != nil {
		s.Abort(id)
		return fmt.Errorf("put object %s: %w", id, err)
	}
	return s.Seal(id)
}
