package joblog

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/raygo/raygo/internal/simdisk"
)

func TestAFailedWriteCostsNothingAndCanBeRepeated(t *testing.T) {
	for _, fault := range []struct{ writes, syncs error }{{writes: syscall.ENOSPC}, {syncs: syscall.EIO}} {
		device := new(simdisk.Disk)
		d, _, err := OpenOn(device, t.TempDir(), false)
		must(t, err)
		must(t, d.Replace(job, []byte("one")), d.Append(job, []byte("two")))
		device.Fail(fault.writes, fault.syncs)
		for range 3 {
			if d.AppendSynced(job, []byte("three")) == nil || d.Replace(job, []byte("all")) == nil {
				t.Fatalf("%v: a write is reported as done", fault)
			}
		}
		device.Fail(nil, nil)
		must(t, d.AppendSynced(job, []byte("three")), d.Append(job, []byte("four")))
		must(t, device.CutPower(0.5, func() {}))
		has(t, d, "one two three")
	}
}

func TestEveryDamagedLogIsKept(t *testing.T) {
	d, b := written(t, true)
	b[len(magic)]++
	for range 2 {
		must(t, os.WriteFile(d.file(job), b, 0o600))
		_, _ = d.Read(job)
	}
	files, _ := filepath.Glob(d.path + "/*.damaged")
	if jobs, err := d.Aside(); len(files) != 2 || len(jobs) != 1 {
		t.Fatal(files, jobs, err)
	}
}
