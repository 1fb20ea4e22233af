//go:build !linux || portable

package meter

import (
	"fmt"
	"time"

	"github.com/shirou/gopsutil/v4/process"
)

// MemoryOf measures a process.
func MemoryOf(pid int) (Memory, error) {
	info, err := (&process.Process{Pid: int32(pid)}).MemoryInfo()
	if err != nil {
		return Memory{}, fmt.Errorf("memory of process %d: %w", pid, err)
	}
	return Memory{Resident: int64(info.RSS), Private: int64(info.RSS)}, nil
}

// Unshared is an upper bound of the bytes that no other process maps.
func Unshared(pid int) (int64, error) {
	m, err := MemoryOf(pid)
	return m.Private, err
}

// CPUTime is the user and system time of a process.
func CPUTime(pid int) (time.Duration, error) {
	t, err := (&process.Process{Pid: int32(pid)}).Times()
	if err != nil {
		return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
	}
	return time.Duration((t.User + t.System) * float64(time.Second)), nil
}

// Proportional is Memory.Private. This side cannot tell which pages are shared.
func Proportional(pid int) (int64, error) { return Unshared(pid) }

// CPUTimeWithChildren is CPUTime. This side does not know the children which have ended.
func CPUTimeWithChildren(pid int) (time.Duration, error) { return CPUTime(pid) }
