//go:build linux && !portable

package machine

import (
	"context"
	"os"
	"path/filepath"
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

// A job that another has submitted has both variables, and either may be the inherited one.
func TestSlurmSaysWhichMemoryAJobAskedFor(t *testing.T) {
	root, dir := tree(t, map[string]string{"proc/meminfo": meminfo, "proc/self/status": status8}), t.TempDir()
	t.Setenv("PATH", dir)
	script := "#!/bin/sh\n[ $3 = 1 ] && echo JobId=1 MinMemoryNode=50M || echo JobId=2 MinMemoryCPU=100M\n"
	if err := os.WriteFile(filepath.Join(dir, "scontrol"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	for job, want := range map[string]int64{"1": 50 << 20, "2": 400 << 20} {
		env := environment("SLURM_JOB_ID="+job, "SLURM_CPUS_ON_NODE=4",
			"SLURM_MEM_PER_CPU=100", "SLURM_MEM_PER_NODE=50")
		m, err := Detect(t.Context(), Options{Root: root, Env: env})
		if err != nil || m.Memory != want {
			t.Errorf("job %s has %d bytes, %v; want %d", job, m.Memory, err, want)
		}
	}
}
