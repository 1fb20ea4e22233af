package machine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Memory returns the total and the available memory in bytes, within the limits of this process's
// control groups.
func Memory() (total, available int64, err error) { return root("/").memory() }

func (r root) memory() (total, available int64, err error) {
	for line := range strings.Lines(r.read("proc/meminfo")) {
		var kib int64
		if n, _ := fmt.Sscanf(line, "MemTotal: %d kB", &kib); n == 1 {
			total = kib << 10
		}
		if n, _ := fmt.Sscanf(line, "MemAvailable: %d kB", &kib); n == 1 {
			available = kib << 10
		}
	}
	if total == 0 {
		return 0, 0, errors.New("/proc/meminfo does not say how much memory there is")
	}
	bound := func(limit, used int64) {
		if limit > 0 && used >= 0 {
			total = min(total, limit)
			available = min(available, max(0, limit-used))
		}
	}
	v2, v1 := r.groups("memory")
	for _, d := range v2 {
		bound(number(r.read(d, "memory.max")), number(r.read(d, "memory.current"))-r.pageCache(d, ""))
	}
	for _, d := range v1 {
		bound(number(r.read(d, "memory.limit_in_bytes")),
			number(r.read(d, "memory.usage_in_bytes"))-r.pageCache(d, "total_"))
	}
	return total, available, nil
}

// number parses a decimal integer. Anything else, such as the word "max" for no limit, is 0.
func number(s string) int64 {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// pageCache returns the bytes of a control group's usage that the kernel reclaims when memory is needed. That includes
// "active" file pages, which were merely read twice, but not shared memory. prefix is what the keys in memory.stat
// begin with: "total_" in version 1.
func (r root) pageCache(dir, prefix string) (bytes int64) {
	for line := range strings.Lines(r.read(dir, "memory.stat")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if key == prefix+"inactive_file" || key == prefix+"active_file" {
			bytes += number(value)
		}
	}
	return bytes
}

// ProcessRSS is the memory a process has in use, in bytes.
func ProcessRSS(pid int) (int64, error) {
	resident, _, err := pages(pid)
	return resident * int64(os.Getpagesize()), err
}

// pages counts a process's pages in memory, and those of them that are files and
// shared memory.
func pages(pid int) (resident, shared int64, err error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0, 0, fmt.Errorf("memory of process %d: %w", pid, err)
	}
	var size int64
	if _, err := fmt.Sscan(string(b), &size, &resident, &shared); err != nil {
		return 0, 0, fmt.Errorf("memory of process %d: %w", pid, err)
	}
	return resident, shared, nil
}

// OwnMemory returns the private memory of each process together with its descendants, in bytes.
// Mapped files and shared memory, which holds the objects, are not counted.
func OwnMemory(pids []int) map[int]int64 {
	own := make(map[int]int64, len(pids))
	for _, pid := range pids {
		own[pid] = 0
	}
	parent := parents()
	for pid := range parent {
		// Limit the steps: reused PIDs could form a cycle.
		for at, steps := pid, 0; at > 0 && steps < len(parent); at, steps = parent[at], steps+1 {
			if _, ok := own[at]; ok {
				resident, shared, _ := pages(pid) // one that has ended has none
				own[at] += (resident - shared) * int64(os.Getpagesize())
				break
			}
		}
	}
	return own
}

// parents maps every visible process to its parent.
func parents() map[int]int {
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	parent := make(map[int]int, len(files))
	for _, f := range files {
		b, _ := os.ReadFile(f)
		// Skip the process's name, which may contain any character.
		_, rest, _ := strings.Cut(string(b[max(0, strings.LastIndexByte(string(b), ')')):]), " ")
		var state string
		var up int
		if _, err := fmt.Sscan(rest, &state, &up); err == nil {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(f)))
			parent[pid] = up
		}
	}
	return parent
}
