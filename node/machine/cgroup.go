package machine

import (
	"maps"
	"math"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/node/cgroup"
)

// groups are the directories of this process's control groups; see cgroup.Dirs.
func (r root) groups(controller string) (v2, v1 []string) { return cgroup.Dirs(string(r), controller) }

// cpus counts the CPUs that this process may use, within its control groups' quotas.
func (r root) cpus() float64 {
	n := r.affinity()
	v2, v1 := r.groups("cpu")
	for _, d := range v2 {
		f := strings.Fields(r.read(d, "cpu.max"))
		if len(f) == 2 {
			n = math.Min(n, share(f[0], f[1]))
		}
	}
	for _, d := range v1 {
		n = math.Min(n, share(r.read(d, "cpu.cfs_quota_us"), r.read(d, "cpu.cfs_period_us")))
	}
	return n
}

// share converts a control group's CPU quota and period to a number of CPUs. It is infinite if there is no quota.
func share(quota, period string) float64 {
	q, errQ := strconv.ParseFloat(quota, 64)
	p, errP := strconv.ParseFloat(period, 64)
	if errQ != nil || errP != nil || q <= 0 || p <= 0 {
		return math.Inf(1)
	}
	return q / p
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
