package machine

import (
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform/meter"
)

// Times is the CPU time used so far by the machine and by this process. Since compares two
// readings.
type Times struct {
	At   time.Time     // when the reading was taken
	CPUs int           // the machine's CPUs, whether this process may use them or not
	busy uint64        // the time that all CPUs together have worked, in the kernel's ticks
	all  uint64        // busy plus their idle time
	own  time.Duration // the CPU time of this process
}

// ReadTimes reads the current Times.
func ReadTimes() Times { return root("/").times() }

func (r root) times() Times {
	t := Times{At: time.Now()}
	r.addTicks(&t)
	var u unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &u) == nil {
		t.own = time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return t
}

// Since returns the load since an earlier reading. cpu is the busy share of the machine's CPUs, from 0 to 1, and own is
// the average number of CPUs that this process used.
func (t Times) Since(before Times) (cpu, own float64) {
	if t.all > before.all && t.busy >= before.busy {
		cpu = float64(t.busy-before.busy) / float64(t.all-before.all)
	}
	if d := t.At.Sub(before.At); d > 0 {
		own = float64(t.own-before.own) / float64(d)
	}
	return min(cpu, 1), own
}

// PrivateMemory is the memory that this process has for itself, in bytes: without files and
// the shared memory in which objects lie.
func PrivateMemory() (int64, error) {
	m, err := meter.MemoryOf(os.Getpid())
	return m.Private, err
}
