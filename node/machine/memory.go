package machine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Memory returns the total and the available memory in bytes, within the limits of this process's
// control groups. A peer with running tasks calls it several times a second.
func Memory() (total, available int64, err error) { return root("/").memoryWithin(ownGroups.dirs()) }

// groupsValid is how long the list of this process's control groups is reused. Their limits are read each time.
const groupsValid = time.Minute

// ownGroups remembers the control groups for memory, because finding them means reading all mounts.
var ownGroups groupCache

type groupCache struct {
	mu     sync.Mutex // guards all below
	v2, v1 []string
	read   time.Time
}

func (c *groupCache) dirs() (v2, v1 []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.read).Abs() > groupsValid {
		c.v2, c.v1 = root("/").groups("memory")
		c.read = time.Now()
	}
	return c.v2, c.v1
}

func (r root) memory() (total, available int64, err error) { return r.memoryWithin(r.groups("memory")) }

// memoryWithin is Memory for the directories of some control groups, of version 2 and of version 1.
func (r root) memoryWithin(v2, v1 []string) (total, available int64, err error) {
	for line := range strings.Lines(r.read("proc/meminfo")) {
		key, value, _ := strings.Cut(line, ":")
		value = strings.TrimSuffix(strings.TrimSpace(value), " kB")
		switch key {
		case "MemTotal":
			total = number(value) << 10
		case "MemAvailable":
			available = number(value) << 10
		}
	}
	if total == 0 {
		return 0, 0, errors.New("/proc/meminfo does not say how much memory there is")
	}
	installed := total
	bound := func(dir, limitFile, usedFile, prefix string) {
		limit := number(r.read(dir, limitFile))
		if limit <= 0 || limit > installed { // Most groups have no limit, and their use is costly to read.
			return
		}
		if used := number(r.read(dir, usedFile)) - r.pageCache(dir, prefix); used >= 0 {
			total = min(total, limit)
			available = min(available, max(0, limit-used))
		}
	}
	for _, d := range v2 {
		bound(d, "memory.max", "memory.current", "")
	}
	for _, d := range v1 {
		bound(d, "memory.limit_in_bytes", "memory.usage_in_bytes", "total_")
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
