package machine

import (
	"math"
	"math/bits"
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

// share is quota/period, or infinite when there is none.
func share(quota, period string) float64 {
	q, errQ := strconv.ParseFloat(quota, 64)
	p, errP := strconv.ParseFloat(period, 64)
	if errQ != nil || errP != nil || q <= 0 || p <= 0 {
		return math.Inf(1)
	}
	return q / p
}

// affinity counts the processors that this process may run on.
func (r root) affinity() float64 {
	for line := range strings.Lines(r.read("proc/self/status")) {
		if mask, ok := strings.CutPrefix(line, "Cpus_allowed:"); ok {
			n := 0
			for _, word := range strings.Split(strings.TrimSpace(mask), ",") {
				if w, err := strconv.ParseUint(word, 16, 64); err == nil {
					n += bits.OnesCount64(w)
				}
			}
			if n > 0 {
				return float64(n)
			}
		}
	}
	var set unix.CPUSet
	if err := unix.SchedGetaffinity(0, &set); err == nil && set.Count() > 0 {
		return float64(set.Count())
	}
	return float64(runtime.NumCPU())
}
