package machine

import (
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/platform/meter"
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
	if total, available, err = r.machineMemory(); err != nil {
		return 0, 0, err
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
	m, err := meter.MemoryOf(pid)
	return m.Resident, err
}

// OwnMemory returns the private memory of each process together with its descendants, in bytes.
// Mapped files and shared memory, which holds the objects, are not counted. A page that forks share is divided
// among them, unless the processes have more than maxWalked resident.
func OwnMemory(pids []int) map[int]int64 {
	var resident int64
	own := sumOverTrees(pids, func(pid int) (int64, error) {
		m, err := meter.MemoryOf(pid)
		resident += m.Resident
		return m.Private, err
	})
	if resident > maxWalked {
		return own
	}
	return sumOverTrees(pids, meter.Proportional)
}

// maxWalked bounds the bytes whose page tables one measurement has the kernel walk. That takes up to 50 ms for each
// GiB, and the memory guard waits for it before a kill.
const maxWalked = 4 << 30

// CPUTimes returns the CPU time of each process together with its descendants.
func CPUTimes(pids []int) map[int]time.Duration { return sumOverTrees(pids, meter.CPUTimeWithChildren) }

func sumOverTrees[T ~int64](pids []int, measure func(pid int) (T, error)) map[int]T {
	own := make(map[int]T, len(pids))
	if len(pids) == 0 {
		return own
	}
	for _, pid := range pids {
		own[pid] = 0
	}
	all := platform.Processes()
	for pid := range all {
		// Limit the steps: reused PIDs could form a cycle.
		for at, steps := pid, 0; at > 0 && steps < len(all); at, steps = all[at].Parent, steps+1 {
			if _, ok := own[at]; ok {
				amount, _ := measure(pid) // one that has ended has none
				own[at] += amount
				break
			}
		}
	}
	return own
}
