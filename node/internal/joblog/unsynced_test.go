package joblog

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/raygo/raygo/internal/format"
)

// restart opens a directory as the next run does. With reboot, that run is on another boot.
func restart(t *testing.T, d *Dir, reboot bool) *Dir {
	t.Helper()
	if _, err := os.Lstat(d.mark(job)); err == nil && reboot {
		must(t, os.Remove(d.mark(job)), os.Symlink("an earlier boot", d.mark(job)))
	}
	next, _, err := Open(d.path, d.sync)
	must(t, err)
	_, err = next.Read(job)
	must(t, err)
	return next
}

func TestOnlyARebootBeforeTheSyncMakesALogShort(t *testing.T) {
	for _, c := range []struct {
		name                        string
		sync, settled, reboot, want bool
	}{
		{name: "kill -9"},
		{name: "power cut", reboot: true, want: true},
		{name: "power cut at rest", settled: true, reboot: true},
		{name: "power cut with sync", sync: true, reboot: true},
	} {
		d, _ := written(t, c.sync)
		must(t, d.Append(job, []byte("three")))
		if c.settled {
			_, err := d.Settle(0)
			must(t, err)
		}
		if got := restart(t, d, c.reboot).MayBeShort(job); got != c.want {
			t.Errorf("%s: may be short: %v", c.name, got)
		}
	}
}

func TestALogStaysShortUntilItIsWhole(t *testing.T) {
	d, _ := written(t, false)
	must(t, d.Append(job, []byte("three")))
	d = restart(t, d, true)
	must(t, d.Append(job, []byte("four")))
	_, err := d.Settle(0)
	must(t, err)
	d = restart(t, d, false)
	if !d.MayBeShort(job) {
		t.Fatal("a restart has ended the doubt")
	}
	must(t, d.AppendSynced(job, []byte("five")), d.Whole(job))
	if restart(t, d, true).MayBeShort(job) {
		t.Fatal("it is still short")
	}
}

func TestALogThatIsRefusedIsLeftAsItIs(t *testing.T) {
	d, b := written(t, false)
	torn := b[:len(b)-1]
	for _, file := range [][]byte{bytes.Replace(torn, []byte("log 1"), []byte("log 2"), 1), torn} {
		must(t, os.WriteFile(d.file(job), file, 0o600))
		_, err := d.ReadIf(job, func([]byte) error { return format.ErrNewer })
		if now, _ := os.ReadFile(d.file(job)); !errors.Is(err, format.ErrNewer) || !bytes.Equal(now, file) {
			t.Errorf("%v; %q became %q", err, file, now)
		}
	}
}
