package history

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

var (
	square = &ArchivedClass{Function: "square", Resources: map[string]float64{"CPU": 1, "licence": 0.5}}
	cube   = &ArchivedClass{Function: "cube"}
)

// someAttempts are some of a job, of all kinds.
func someAttempts(job model.JobID, from, n int) []ArchivedAttempt {
	all := make([]ArchivedAttempt, n)
	for i := range all {
		k := from + i
		a := &all[i]
		*a = ArchivedAttempt{
			Task: model.NewTaskID(job, model.ProcID(1+k/100), uint32(k)), Class: square, State: model.Finished,
			PID: 100 + k%3, Number: uint32(k % 2), Depth: k % 4, Created: int64(1e18) + int64(k),
			Started: int64(1e18) + int64(2*k), Ended: int64(1e18) + int64(3*k),
		}
		if k%5 == 0 {
			a.Parent, a.Peer, a.Class = model.NewTaskID(job, 9, uint32(k/10)), "12D3"+fmt.Sprint(k%2), cube
		}
		if k%7 == 0 {
			a.State, a.Failure = model.Failed, &Failure{
				model.CodeApp, "no " + fmt.Sprint(k%3), "at line 3", strings.Repeat("c", k%3), strings.Repeat("f", k%3),
			}
		}
		if k%11 == 0 {
			a.Started, a.PID = 0, 0
		}
	}
	return all
}

func begun(id model.JobID) *ipc.JobRow {
	return &ipc.JobRow{JobID: id.String(), Name: "n", State: ipc.JobRunning, BelongsTo: "me"}
}

func open(t testing.TB, dir string, limit int64) *Files {
	t.Helper()
	a, err := OpenFiles(dir, limit)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// read is what an archive has of a job.
func read(t testing.TB, a Archive, id model.JobID) (all []ArchivedAttempt, missing int) {
	t.Helper()
	missing, err := a.Read(id, func(x *ArchivedAttempt) { all = append(all, *x) })
	must(t, err)
	return all, missing
}

func TestWhatRanIsThereAgain(t *testing.T) {
	dir := t.TempDir()
	a := open(t, dir, 1<<20)
	one, two := model.NewJobID(), model.NewJobID()
	for _, id := range []model.JobID{one, two} {
		must(t, a.Job(begun(id)))
	}
	must(t, a.Add(one, someAttempts(one, 0, 300), 0))
	must(t, a.Add(two, someAttempts(two, 0, 10), 0))
	must(t, a.Add(one, someAttempts(one, 300, 200), 7))
	over := *begun(one)
	over.State = ipc.JobFinished
	must(t, a.Job(&over))
	for range 2 {
		want := someAttempts(one, 0, 500)
		if got, missing := read(t, a, one); missing != 7 || !cmp.Equal(got, want) {
			t.Fatalf("%d missing, %s", missing, cmp.Diff(want, got))
		}
		rows := a.Jobs()
		if len(rows) != 2 || !cmp.Equal(rows[0], over) || !cmp.Equal(rows[1], *begun(two)) {
			t.Fatalf("jobs %+v", rows)
		}
		a = open(t, dir, 1<<20)
	}
	if _, err := a.Read(model.NewJobID(), nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the history of a job that is not there: %v", err)
	}
	files, err := os.ReadDir(dir)
	must(t, err)
	for _, f := range files {
		if info, err := f.Info(); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s can be read by others: %v, %v", f.Name(), info.Mode(), err)
		}
	}
}

// However it ends, a file is cut where it is whole, and goes on from there.
func TestHalfAnEndIsCutOff(t *testing.T) {
	from := t.TempDir()
	a, id := open(t, from, 1<<20), model.NewJobID()
	must(t, a.Job(begun(id)))
	sizes := []int64{a.order[0].size}
	for i := range 4 {
		must(t, a.Add(id, someAttempts(id, 10*i, 10), 0))
		sizes = append(sizes, a.order[0].size)
	}
	b, err := os.ReadFile(a.path(a.order[0]))
	must(t, err)
	for n := 0; n < len(b); n += 5 {
		whole := -1
		for _, size := range sizes {
			if int64(n) >= size {
				whole++
			}
		}
		damaged := []byte(strings.Repeat("x", len(b)-n))
		for _, file := range [][]byte{b[:n], append(b[:n:n], damaged...)} {
			dir := t.TempDir()
			must(t, os.WriteFile(filepath.Join(dir, filepath.Base(a.path(a.order[0]))), file, 0o600))
			c := open(t, dir, 1<<20)
			if whole < 0 {
				aside, _ := filepath.Glob(dir + "/*.damaged")
				if len(c.Jobs()) != 0 || len(aside) != min(1, len(file)) {
					t.Fatalf("of %d bytes, less than the first record, %v is set aside", n, aside)
				}
				continue
			}
			must(t, c.Add(id, someAttempts(id, 10*whole, 1), 0))
			if got, missing := read(t, open(t, dir, 1<<20), id); missing != 0 ||
				!cmp.Equal(got, someAttempts(id, 0, 10*whole+1)) {
				t.Fatalf("after %d of %d bytes there are %d attempts, want %d; %d are missing",
					n, len(b), len(got), 10*whole+1, missing)
			}
		}
	}
}

func TestTheOldestGoes(t *testing.T) {
	const limit = 256 << 10
	dir := t.TempDir()
	a := open(t, dir, limit)
	var ids []model.JobID
	for i := range 20 {
		id := model.NewJobID()
		ids = append(ids, id)
		must(t, a.Job(begun(id)))
		must(t, a.Add(id, someAttempts(id, 0, 2000), 0))
		if a.Size() > limit {
			t.Fatalf("after %d jobs it has %d bytes, more than %d", i+1, a.Size(), limit)
		}
	}
	last := ids[len(ids)-1]
	rows := a.Jobs()
	if len(rows) < 2 || len(rows) >= len(ids) || rows[len(rows)-1].JobID != last.String() {
		t.Errorf("%d jobs are left of %d", len(rows), len(ids))
	}
	// A job that is larger than all that there may be loses its own beginning.
	for i := range 50 {
		must(t, a.Add(last, someAttempts(last, 2000*(i+1), 2000), 0))
	}
	for range 2 {
		got, missing := read(t, a, last)
		if missing == 0 || len(got)+missing != 51*2000 || got[len(got)-1].Task.Seq() != 51*2000-1 ||
			got[0].Task.Seq() != uint32(missing) {
			t.Errorf("%d attempts and %d that are missing, want %d in all", len(got), missing, 51*2000)
		}
		must(t, a.Job(begun(last)))
		a = open(t, dir, limit)
	}
}

func TestABusyJobDoesNotPushAQuietOneOut(t *testing.T) {
	a, quiet, busy := open(t, t.TempDir(), 256<<10), model.NewJobID(), model.NewJobID()
	must(t, a.Job(begun(quiet)))
	must(t, a.Add(quiet, someAttempts(quiet, 0, 3), 0))
	must(t, a.Job(begun(busy)))
	for i := range 50 {
		must(t, a.Add(busy, someAttempts(busy, 2000*i, 2000), 0))
	}
	must(t, a.Add(quiet, someAttempts(quiet, 3, 2), 0))
	if got, missing := read(t, a, quiet); len(got) != 5 || missing != 0 {
		t.Errorf("%d attempts and %d that are missing, want 5 and 0", len(got), missing)
	}
}

func TestARunningJobGivesWayOnlyToOthersThatRun(t *testing.T) {
	for othersEnd, wantMissing := range map[bool]int{true: 0, false: 3} {
		a, first := open(t, t.TempDir(), 16*leastOnDisk), model.NewJobID()
		must(t, a.Job(begun(first)))
		must(t, a.Add(first, someAttempts(first, 0, 3), 0))
		for range 20 {
			row := begun(model.NewJobID())
			if othersEnd {
				row.Ended = time.Now()
			}
			must(t, a.Job(row))
		}
		must(t, a.Add(first, someAttempts(first, 3, 2), 0))
		if got, missing := read(t, a, first); len(got)+missing != 5 || missing != wantMissing {
			t.Errorf("others end: %t; %d attempts and %d that are missing", othersEnd, len(got), missing)
		}
	}
}

func TestManySmallJobsAreBounded(t *testing.T) {
	a := open(t, t.TempDir(), 1<<30)
	for range MaxJobs + 5 {
		must(t, a.Job(begun(model.NewJobID())))
	}
	if files, err := os.ReadDir(a.dir); err != nil || len(files) != MaxJobs || len(a.Jobs()) != MaxJobs {
		t.Errorf("%d files of %d jobs, want %d: %v", len(files), len(a.Jobs()), MaxJobs, err)
	}
}

func TestLongTextsAreCut(t *testing.T) {
	a, id := open(t, t.TempDir(), 1<<20), model.NewJobID()
	must(t, a.Job(begun(id)))
	x := someAttempts(id, 1, 1)
	x[0].Failure = &Failure{Message: strings.Repeat("é", MaxMessage), Stack: strings.Repeat("s", 2*MaxStack)}
	must(t, a.Add(id, x, 0))
	got, _ := read(t, a, id)
	if f := got[0].Failure; len(f.Message) != MaxMessage || len(f.Stack) != MaxStack ||
		strings.Trim(f.Message, "é") != "" {
		t.Errorf("a message of %d bytes, a stack of %d", len(f.Message), len(f.Stack))
	}
}

func FuzzBatch(f *testing.F) {
	id := model.NewJobID()
	w := newWriter(nil)
	for _, a := range someAttempts(id, 0, 40) {
		w.attempt(&a)
	}
	f.Add(w.b)
	f.Fuzz(func(t *testing.T, b []byte) {
		w := newWriter(nil)
		var all []ArchivedAttempt
		if readBatch(id, b, nil, func(a *ArchivedAttempt) { all = append(all, *a); w.attempt(a) }) != nil {
			return
		}
		var again []ArchivedAttempt
		err := readBatch(id, w.b, nil, func(a *ArchivedAttempt) { again = append(again, *a) })
		if err != nil || len(again) != len(all) {
			t.Fatalf("%d attempts became %d: %v", len(all), len(again), err)
		}
	})
}

func FuzzSegment(f *testing.F) {
	id := model.NewJobID()
	a := open(f, f.TempDir(), 1<<20)
	must(f, a.Job(begun(id)))
	must(f, a.Add(id, someAttempts(id, 0, 40), 3))
	b, err := os.ReadFile(a.path(a.order[0]))
	must(f, err)
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, "0000000000000001-"+id.String()), b, 0o600))
		a := open(t, dir, 1<<20)
		for range a.Jobs() {
			_, _ = a.Read(id, func(*ArchivedAttempt) {}) // it is the end of the file that is cut, wherever it is
		}
	})
}

func BenchmarkAdd(b *testing.B) {
	a, id := open(b, b.TempDir(), 64<<20), model.NewJobID()
	must(b, a.Job(begun(id)))
	some := someAttempts(id, 0, 1000)
	for i := range some {
		some[i].Failure = nil
	}
	b.ReportAllocs()
	for i := 0; i < b.N; i += len(some) {
		must(b, a.Add(id, some, 0))
	}
}

func TestTheHistoryCatchesUpWhenItsDiskWorksAgain(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "history")
	a := open(t, dir, 1<<20)
	id := model.NewJobID()
	must(t, os.Remove(dir))
	if a.Job(begun(id)) == nil || a.Add(id, someAttempts(id, 0, 10), 0) == nil || a.CatchUp() == nil {
		t.Fatal("a write is reported as done")
	}
	must(t, os.Mkdir(dir, 0o700))
	must(t, a.CatchUp())
	if got, missing := read(t, open(t, dir, 1<<20), id); missing != 0 || !cmp.Equal(got, someAttempts(id, 0, 10)) {
		t.Fatalf("%d attempts are there, and %d are missing", len(got), missing)
	}
}
