package machine

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/devices"
)

// withinAllocation limits CPUs and memory to what Slurm gave this job on this node. Slurm enforces
// that only where its administrator has set up control groups. A shell of salloc's on the login
// node has no SLURM_CPUS_ON_NODE, and is not limited.
func (m *Machine) withinAllocation(ctx context.Context, o *Options) {
	cpus := number(o.getenv("SLURM_CPUS_ON_NODE"))
	if cpus <= 0 {
		return
	}
	if o.CPUs <= 0 {
		m.CPUs = min(m.CPUs, float64(cpus))
	}
	mebibytes, perCPU := number(o.getenv("SLURM_MEM_PER_NODE")), number(o.getenv("SLURM_MEM_PER_CPU"))
	if perCPU > 0 && (mebibytes <= 0 || !o.askedPerNode(ctx)) {
		mebibytes = perCPU * cpus
	}
	if mebibytes > 0 { // --mem=0 is all of the node's
		m.Memory = min(m.Memory, mebibytes<<20)
	}
}

// askedPerNode reports whether the job asked for its memory by --mem. A job that another has
// submitted can have both variables, and only Slurm knows which of them is inherited.
func (o *Options) askedPerNode(ctx context.Context) bool {
	job := o.getenv("SLURM_JOB_ID")
	if job == "" {
		return false
	}
	description, err := askTool(ctx, 3*time.Second, "scontrol", "show", "job", job)
	return err == nil && strings.Contains(description, " MinMemoryNode=")
}

// allottedGPUs returns those of the GPUs found that Slurm gave this job, as a value for CUDA_VISIBLE_DEVICES, and sets
// m.GPULimit. It is for when that variable is unset: Slurm sets none in a job without GPUs, and by default hides no
// device either. limited is false if Slurm does not narrow the choice.
func (m *Machine) allottedGPUs(o *Options, found []gpu) (visible string, limited bool) {
	_, byROCr := o.Env("ROCR_VISIBLE_DEVICES")
	if o.getenv("SLURM_CPUS_ON_NODE") == "" || byROCr && m.GPUVendor == AMD {
		return "", false
	}
	numbers := devices.Entries(cmp.Or(o.getenv("SLURM_STEP_GPUS"), o.getenv("SLURM_JOB_GPUS")))
	count := cmp.Or(len(numbers), int(number(o.getenv("SLURM_GPUS_ON_NODE"))))
	// A site may have GPUs that Slurm does not manage, so the user has the last word.
	if count >= len(found) || o.GPUs > len(numbers) {
		return "", false
	}
	var ids []string
	for _, text := range numbers {
		if i := int(number(text)); i < len(found) {
			ids = append(ids, found[i].id)
		}
	}
	if len(ids) == 0 {
		m.GPUWarning = fmt.Sprintf("Slurm names none of this node's %d GPUs as this job's: ask for some with "+
			"--gpus-per-node, or give the peer --num-gpus if Slurm does not manage them", len(found))
	}
	visible = strings.Join(ids, ",")
	m.GPULimit = []string{"CUDA_VISIBLE_DEVICES=" + visible}
	if m.GPUVendor == AMD {
		m.GPULimit = append(m.GPULimit, "HIP_VISIBLE_DEVICES="+visible)
	}
	return visible, true
}

func (o *Options) getenv(name string) string {
	value, _ := o.Env(name)
	return value
}
