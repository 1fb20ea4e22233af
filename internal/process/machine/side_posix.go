//go:build !linux || portable

package machine

import (
	"os"
	"runtime"
	"time"

	"github.com/shirou/gopsutil/v4/cpu"
	"github.com/shirou/gopsutil/v4/mem"

	"github.com/raygo/raygo/internal/platform"
)

const (
	memoryAdvice = "run the peer outside of a sandbox"
	// nvidiaDir has nothing below it.
	nvidiaDir = os.DevNull
)

// machineMemory takes all memory to be available if its use is not known, so that no task is killed for that.
func (root) machineMemory() (total, available int64, err error) {
	if m, err := mem.VirtualMemory(); err == nil && m.Total > 0 {
		return int64(m.Total), int64(m.Available), nil
	}
	total, err = platform.InstalledMemory()
	return total, total, err
}

func (root) addTicks(t *Times) {
	const ticksPerSecond = 100
	t.CPUs = runtime.NumCPU()
	sums, _ := cpu.Times(false) // without them the load is 0
	for _, sum := range sums {
		t.busy = uint64((sum.User + sum.Nice + sum.System) * ticksPerSecond)
		t.all = t.busy + uint64(sum.Idle*ticksPerSecond)
	}
}

func (root) boot() time.Time { return time.Now().Add(-platform.SinceBoot()).Truncate(time.Second) }

func (root) affinity() float64 { return float64(runtime.NumCPU()) }
