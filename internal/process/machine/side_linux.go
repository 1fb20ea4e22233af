//go:build !portable

package machine

import (
	"errors"
	"fmt"
	"maps"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// memoryAdvice is for a machine whose memory cannot be measured.
const memoryAdvice = "mount /proc"

// machineMemory is Memory without the limits of control groups.
func (r root) machineMemory() (total, available int64, err error) {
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
	return total, available, nil
}

// addTicks fills in what Times has of the whole machine.
func (r root) addTicks(t *Times) {
	for line := range strings.Lines(r.read("proc/stat")) {
		name, rest, _ := strings.Cut(line, " ")
		if !strings.HasPrefix(name, "cpu") {
			break
		}
		if name != "cpu" {
			t.CPUs++
			continue
		}
		for i, f := range strings.Fields(rest) {
			n := uint64(number(f))
			if i >= 8 { // guests' time, which is in the first two as well
				break
			}
			t.all += n
			if i != 3 && i != 4 { // idle and iowait
				t.busy += n
			}
		}
	}
}

// boot is the time of day at which the machine started.
func (r root) boot() time.Time {
	for line := range strings.Lines(r.read("proc/stat")) {
		var s int64
		if n, _ := fmt.Sscanf(line, "btime %d", &s); n == 1 {
			return time.Unix(s, 0)
		}
	}
	return time.Time{}
}

// affinity counts the processors that this process may run on. The mask in /proc can also hold
// processors that could be plugged in, as in many virtual machines; the system call's does not.
func (r root) affinity() float64 {
	var set unix.CPUSet
	if r == "/" && unix.SchedGetaffinity(0, &set) == nil {
		return float64(set.Count())
	}
	// CPUSet is too small for a kernel that is prepared for over 1,024 processors.
	online := cpuList(r.read("sys/devices/system/cpu/online"))
	for line := range strings.Lines(r.read("proc/self/status")) {
		if list, ok := strings.CutPrefix(line, "Cpus_allowed_list:"); ok {
			allowed := cpuList(list)
			maps.DeleteFunc(allowed, func(cpu int64, _ bool) bool { return len(online) > 0 && !online[cpu] })
			return float64(len(allowed))
		}
	}
	return float64(runtime.NumCPU())
}

// cpuList reads a list such as 0-3,8.
func cpuList(list string) map[int64]bool {
	cpus := map[int64]bool{}
	for _, span := range strings.FieldsFunc(strings.TrimSpace(list), func(r rune) bool { return r == ',' }) {
		first, last, _ := strings.Cut(span, "-")
		for cpu := number(first); cpu <= max(number(first), number(last)); cpu++ {
			cpus[cpu] = true
		}
	}
	return cpus
}

// nvidiaDir is where NVIDIA's driver shows its GPUs.
const nvidiaDir = "/proc/driver/nvidia"
