package joblog

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/model"
)

var job = model.JobID{1}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// written makes a log of two records, and returns its bytes.
func written(t *testing.T, sync bool) (*Dir, []byte) {
	t.Helper()
	d, _, err := Open(t.TempDir(), sync)
	must(t, err)
	must(t, d.Replace(job, []byte("old")), d.Replace(job, []byte("one")), d.Append(job, []byte("two")))
	b, err := os.ReadFile(d.file(job))
	must(t, err)
	return d, b
}

func has(t *testing.T, d *Dir, want string) {
	t.Helper()
	if got, err := d.Read(job); err != nil || string(bytes.Join(got, []byte(" "))) != want {
		t.Fatalf("read %q, %v; want %s", got, err, want)
	}
}

func TestLogsAreFoundAgainUntilRemoved(t *testing.T) {
	d, _ := written(t, true)
	must(t, os.WriteFile(d.file(model.JobID{2})+draft, nil, 0o600))
	d, jobs, err := Open(d.path, true)
	must(t, err)
	if !slices.Equal(jobs, []model.JobID{job}) {
		t.Fatal(jobs)
	}
	has(t, d, "one two")
	must(t, d.Remove(job), d.Remove(job))
	if d.Append(job, nil) == nil {
		t.Error("a log began in the middle")
	}
	if left, _ := os.ReadDir(d.path); len(left) > 0 {
		t.Error(left)
	}
}

func TestAnUnfinishedWriteIsCutOff(t *testing.T) {
	d, b := written(t, false)
	for missing := 1; missing <= headSize+len("two"); missing++ {
		for _, zeros := range []int{0, missing, 4096} {
			must(t, os.WriteFile(d.file(job), slices.Concat(b[:len(b)-missing], make([]byte, zeros)), 0o600))
			has(t, d, "one")
			must(t, d.Append(job, []byte("three")))
			has(t, d, "one three")
		}
	}
}

func TestDamageIsFound(t *testing.T) {
	d, b := written(t, false)
	for i := range b {
		b[i] ^= 4
		must(t, os.WriteFile(d.file(job), b, 0o600))
		want := ErrDamaged
		if i == len(magic)-2 { // the version's digit
			want = format.ErrNewer
		}
		if got, err := d.Read(job); !errors.Is(err, want) {
			t.Fatalf("byte %d: read %q, %v", i, got, err)
		}
		b[i] ^= 4
	}
}

func FuzzParse(f *testing.F) {
	f.Add(frame([]byte(magic), []byte("one")))
	f.Fuzz(func(t *testing.T, b []byte) {
		records, end, ok := parse(b)
		again := []byte(magic)
		for _, r := range records {
			again = frame(again, r)
		}
		if ok && !bytes.Equal(again, b[:end]) {
			t.Fatalf("%q was read as %q", b, records)
		}
	})
}

func TestAProgramIsRememberedWhileItsJobHasALog(t *testing.T) {
	d, _ := written(t, false)
	over := model.JobID{2}
	must(t, d.SetProgram(job, "/programs/a"), d.SetProgram(job, "/programs/a"), d.SetProgram(over, "/programs/b"))
	names, err := d.Programs(time.Now().Add(2 * linkKept))
	must(t, err)
	if !slices.Equal(names, []string{"a"}) || d.Program(over) != "" {
		t.Fatal(names, d.Program(over))
	}
}

func frame(b, record []byte) []byte { return append(head(b, record), record...) }
