package machine

import (
	"context"
	"testing"
)

func TestAnAllocationWithoutControlGroups(t *testing.T) {
	root := tree(t, map[string]string{"proc/meminfo": meminfo, "proc/self/status": status8})
	for _, tt := range []struct {
		env    []string
		cpus   float64
		memory int64
	}{
		{[]string{"SLURM_CPUS_ON_NODE=1", "SLURM_MEM_PER_NODE=400"}, 1, 400 << 20},
		{[]string{"SLURM_CPUS_ON_NODE=4", "SLURM_MEM_PER_CPU=100"}, 4, 400 << 20},
		{[]string{"SLURM_CPUS_ON_NODE=4", "SLURM_MEM_PER_CPU=100", "SLURM_MEM_PER_NODE=50"}, 4, 400 << 20},
		{[]string{"SLURM_CPUS_ON_NODE=64", "SLURM_MEM_PER_NODE=0"}, 8, 16 << 30},
		{[]string{"SLURM_JOB_ID=7", "SLURM_MEM_PER_NODE=400"}, 8, 16 << 30},
	} {
		m, err := Detect(context.Background(), Options{Root: root, Env: environment(tt.env...)})
		if err != nil || m.CPUs != tt.cpus || m.Memory != tt.memory {
			t.Errorf("%q: have %g CPUs and %d bytes, %v; want %g and %d",
				tt.env, m.CPUs, m.Memory, err, tt.cpus, tt.memory)
		}
	}
}
