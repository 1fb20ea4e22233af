package shell

import (
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/raygo/raygo/internal/msg"
	raygo "github.com/raygo/raygo/sdk"
)

// Jobs is the value of the flag -j: how many commands run at once. As in GNU parallel, it is a
// number, a difference from the number of CPUs (+2, -1), a percentage of them (200%), or 0 for as
// many as possible. If it is empty, the free CPUs decide.
type Jobs string

var jobsForms = regexp.MustCompile(`^([-+]?\d{1,6}|\d{1,6}%)$`)

// Set checks and takes the text of the flag.
func (j *Jobs) Set(text string) error {
	if !jobsForms.MatchString(text) {
		return errors.New("write a number, or one relative to the CPUs: +2, -1 or 200%")
	}
	*j = Jobs(text)
	return nil
}

// String returns the text of the flag.
func (j *Jobs) String() string { return string(*j) }

// Type names the kind of value.
func (j *Jobs) Type() string { return "jobs" }

// usualWorkers returns the default of --max-workers for a peer with that many CPUs.
func usualWorkers(cpus int) int { return 64 + 16*cpus }

// count returns how many commands j asks for in a cluster with that many CPUs, and at least 1. j
// must not be empty.
func (j *Jobs) count(cpus int) int {
	text, isShare := strings.CutSuffix(string(*j), "%")
	n, _ := strconv.Atoi(text) // Set has checked it
	switch {
	case isShare:
		n = cpus * n / 100
	case text[0] == '+', text[0] == '-':
		n += cpus
	case n == 0:
		n = usualWorkers(cpus)
	}
	return max(n, 1)
}

// usable returns the total CPUs and GPUs of the live peers whose labels match selector. An empty
// selector matches all.
func usable(ctx context.Context, selector string) (cpus, gpus float64, err error) {
	if selector == "" {
		all, err := raygo.ClusterResources(ctx)
		return all["CPU"], all["GPU"], err
	}
	peers, err := raygo.Nodes(ctx)
	for _, peer := range peers {
		matches, _ := msg.Match(selector, peer.Labels) // the first command reports a bad selector
		if matches && peer.Alive {
			cpus += peer.Total["CPU"]
			gpus += peer.Total["GPU"]
		}
	}
	return cpus, gpus, err
}

// plan returns how many commands are kept submitted at a time, and the CPUs that each reserves. total is the
// CPUs of the peers that may run them. It tells the user if fewer than Jobs can run at once.
func (o *Options) plan(total float64) (window int, each float64) {
	cpus := max(1, int(total))
	if o.Jobs == "" {
		return min(4*cpus, maxWindow), o.CPUs
	}
	wanted := o.Jobs.count(cpus)
	window, each = min(wanted, maxWindow), o.CPUs
	switch {
	case total == 0: // an autoscaler adds machines for what the commands reserve
	case o.ShareCPUs:
		// A whole number of commands for each CPU leaves no peer a useless rest. Resources are
		// counted in ten-thousandths.
		perCPU := math.Ceil(float64(window) / float64(cpus))
		each = math.Floor(1e4/perCPU) / 1e4
	case float64(window)*each > total && o.Jobs != "0":
		o.Note(fmt.Sprintf("with --num-cpus %g, the %g CPUs can run %d commands at once, not %d",
			each, total, int(total/each), wanted))
	}
	if wanted > min(usualWorkers(cpus), maxWindow) && total > 0 {
		o.Note(fmt.Sprintf("fewer than %d commands may run at once: the limits are %d in all, and each peer's "+
			"--max-workers, by default 64 and 16 for each CPU", wanted, maxWindow))
	}
	return window, each
}
