//go:build !portable

package meter

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// MemoryOf measures a process.
func MemoryOf(pid int) (Memory, error) {
	var size, resident, shared int64
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err == nil {
		_, err = fmt.Sscan(string(b), &size, &resident, &shared)
	}
	if err != nil {
		return Memory{}, fmt.Errorf("memory of process %d: %w", pid, err)
	}
	page := int64(os.Getpagesize())
	return Memory{Resident: resident * page, Private: (resident - shared) * page}, nil
}

// Unshared counts the bytes that no other process maps. It is much slower than MemoryOf.
func Unshared(pid int) (sum int64, err error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	for line := range strings.Lines(string(b)) {
		var name string
		var kib int64
		_, _ = fmt.Sscan(line, &name, &kib) // the first line has no number
		if name == "Private_Clean:" || name == "Private_Dirty:" {
			sum += kib << 10
		}
	}
	return sum, err
}

// Proportional is Memory.Private, in which a page that n forked processes share counts as 1/n. It is as slow as
// Unshared. Where the kernel does not tell, such pages count in full.
func Proportional(pid int) (int64, error) {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	_, rest, _ := strings.Cut(string(b), "Pss_Anon:")
	var kib int64
	if _, err := fmt.Sscan(rest, &kib); err == nil {
		return kib << 10, nil
	}
	m, err := MemoryOf(pid)
	return m.Private, err
}

// CPUTime is the user and system time of a process.
func CPUTime(pid int) (time.Duration, error) { return cpuTime(pid, 2) }

// CPUTimeWithChildren adds that of the children which have ended.
func CPUTimeWithChildren(pid int) (time.Duration, error) { return cpuTime(pid, 4) }

// cpuTime sums so many fields of a process's status: its user and system time, and then those of its children.
func cpuTime(pid, count int) (time.Duration, error) {
	const (
		tick      = 10 * time.Millisecond
		userField = 11 // of those after the name
	)
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
	}
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	if len(fields) < userField+count {
		return 0, fmt.Errorf("the status of process %d has %d fields", pid, len(fields))
	}
	var sum time.Duration
	for _, field := range fields[userField : userField+count] {
		ticks, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
		}
		sum += time.Duration(ticks) * tick
	}
	return sum, nil
}
