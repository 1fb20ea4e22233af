package objects

import (
	"bytes"
	"errors"
	"log/slog"
	"testing"

	"github.com/raygo/raygo/internal/model"
)

// draft writes bytes that are no object yet.
func draft(t *testing.T, s *Store, b []byte) model.ObjectID {
	t.Helper()
	d := s.Draft(jobID(1))
	if _, err := s.Alloc(t.Context(), d, uint64(len(b))); err != nil {
		t.Fatal(err)
	}
	if _, err := s.WriteUnsealed(d, b, 0); err != nil {
		t.Fatal(err)
	}
	return d
}

func sealAs(t *testing.T, s *Store, d, id model.ObjectID, want int) {
	t.Helper()
	if size, err := s.SealAs(d, id); err != nil || size != uint64(want) {
		t.Fatalf("sealed with %d bytes, want %d: %v", size, want, err)
	}
	checkBooks(t, s)
}

// An object may be written several times at once, by a task, by one that was tried again,
// and by a fetch. The first that is whole is the object, and stays it.
func TestTheFirstWholeDraftIsTheObject(t *testing.T) {
	s := runStore(t, Config{Limit: 1 << 20, HashWorkers: -1})
	openJob(t, s, 1)
	id := object(1, 1)
	first, second := content(1, 100_000), content(2, 90_000)
	m, err := ManifestOf(bytes.NewReader(second), int64(len(second)))
	if err != nil {
		t.Fatal(err)
	}
	a, b, c := draft(t, s, first), draft(t, s, second), draft(t, s, second)
	if _, ok := s.Info(id); ok {
		t.Error("it is there before it is whole")
	}
	sealAs(t, s, a, id, len(first))
	sealAs(t, s, b, id, len(first))
	if err := s.SealCopy(c, id, m, 1); !errors.Is(err, ErrExists) {
		t.Errorf("a copy of what was made here meanwhile: %v", err)
	}
	s.Abort(c)
	if got := readAll(t, s, id); !bytes.Equal(got, first) {
		t.Error("the object has changed")
	}
	if u := s.Usage(); u.Objects != 1 || u.Writing != 0 || u.Pinned != 0 {
		t.Errorf("drafts are left: %+v", u)
	}
	checkBooks(t, s)
}

// A delete says that nobody needed an object, not that nobody will. What its readers
// still have is the object when it is made or asked for again.
func TestADeletedObjectWithReadersComesBack(t *testing.T) {
	s := runStore(t, Config{Limit: 1 << 20, HashWorkers: -1})
	openJob(t, s, 1)
	id, data := object(1, 1), content(1, 100_000)
	sealAs(t, s, draft(t, s, data), id, len(data))
	pinOne(t, s, id)
	for _, again := range []func(){
		func() { sealAs(t, s, draft(t, s, data), id, len(data)) },
		func() {
			if size, ok := s.Has(id); !ok || size != uint64(len(data)) {
				t.Errorf("asked for: %d bytes, %v", size, ok)
			}
		},
	} {
		s.Delete(id)
		if _, ok := s.Info(id); ok {
			t.Error("it is there after it was deleted")
		}
		again()
		if got := readAll(t, s, id); !bytes.Equal(got, data) {
			t.Error("other bytes")
		}
	}
	s.Unpin(id)
	if _, ok := s.Info(id); !ok {
		t.Error("it went with its reader, though it was made again")
	}
	s.Delete(id)
	if u := s.Usage(); u.Objects != 0 {
		t.Errorf("%d objects are left", u.Objects)
	}
	checkBooks(t, s)
}

// What a task makes is kept where there was only a copy that might go: the others may be
// lost, which is why the task ran. So is a copy that is to be kept.
func TestCopiesThatAreKept(t *testing.T) {
	s := runStore(t, Config{Limit: 1 << 20, SpillDir: t.TempDir(), HashWorkers: -1})
	openJob(t, s, 1)
	data := content(1, 300_000)
	for i := range uint32(3) {
		put(t, s, object(1, i), data)
		markCopy(s, object(1, i))
	}
	sealAs(t, s, draft(t, s, data), object(1, 0), len(data))
	if !s.Keep(object(1, 1)) || s.Keep(object(1, 9)) {
		t.Error("kept what is not here, or not what is")
	}
	for i := range uint32(4) {
		put(t, s, object(1, 10+i), data)
	}
	for i, want := range []State{Spilled, Spilled, 0} {
		if info, _ := s.Info(object(1, uint32(i))); info.State != want {
			t.Errorf("object %d is %v, want %v", i, info.State, want)
		}
	}
}

// A task with more results than the store holds has room for one at a time: what it has
// written goes to disk, before it says what becomes of it.
func TestWrittenDraftsGoToDisk(t *testing.T) {
	s := runStore(t, Config{Limit: 1 << 20, SpillDir: t.TempDir()})
	openJob(t, s, 1)
	var drafts []model.ObjectID
	for i := range uint32(10) { // 4 MB
		drafts = append(drafts, draft(t, s, content(i, 400_000)))
		s.Written(drafts[i])
		checkBooks(t, s)
	}
	for i, d := range drafts {
		if i == 9 {
			s.Abort(d)
			continue
		}
		id := object(1, uint32(i))
		sealAs(t, s, d, id, 400_000)
		if got := readAll(t, s, id); !bytes.Equal(got, content(uint32(i), 400_000)) {
			t.Errorf("object %d has other bytes", i)
		}
	}
	if u := s.Usage(); u.Objects != 9 || u.SpilledEver == 0 {
		t.Errorf("got %+v", u)
	}
}

// What is damaged on disk makes way for the same object made again, while somebody still
// reads it, too.
func TestDamagedObjectsAreReplaced(t *testing.T) {
	disk := newFaulty(t)
	disk.onRead = func(b []byte) error { b[0] ^= 1; return nil }
	s := runStore(t, Config{Limit: 2 * mib, HashWorkers: -1, storage: disk, Logger: slog.New(slog.DiscardHandler)})
	openJob(t, s, 1)
	id, data := object(1, 1), content(1, mib)
	put(t, s, id, data)
	put(t, s, object(1, 2), content(2, 2*mib))
	if _, err := s.Pin(t.Context(), []model.ObjectID{id}); !errors.Is(err, ErrCorrupt) {
		t.Fatalf("pin of a damaged object: %v", err)
	}
	s.Delete(object(1, 2))
	sealAs(t, s, draft(t, s, data), id, len(data))
	if got := readAll(t, s, id); !bytes.Equal(got, data) {
		t.Error("other bytes")
	}
	s.Delete(id)
	if u := s.Usage(); u.Objects != 0 {
		t.Errorf("%d objects are left", u.Objects)
	}
}
