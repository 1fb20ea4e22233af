package machine

import (
	"math"
	"strconv"
	"strings"

	"github.com/raygo/raygo/internal/process/cgroup"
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
