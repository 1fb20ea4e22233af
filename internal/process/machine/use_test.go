//go:build linux && !portable

package machine

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

func TestShareOfTime(t *testing.T) {
	read := func(stat string) Times { return root(tree(t, map[string]string{"proc/stat": stat})).times() }
	// user, nice, system, idle, waiting for the disk, interrupts, soft ones, stolen, guests
	before := read("cpu  100 0 50 1000 50 0 0 0 70 0\ncpu0 1 1 1 1 1\ncpu1 1 1 1 1 1\nintr 5 5\nctxt 7\n")
	after := read("cpu  130 5 60 1040 55 3 2 5 90 0\ncpu0 1 1 1 1 1\ncpu1 1 1 1 1 1\nintr 5 5\nctxt 7\n")
	if cpu, _ := after.Since(before); cpu != 0.55 || after.CPUs != 2 {
		t.Errorf("%v of %d CPUs, want 0.55 of 2", cpu, after.CPUs)
	}
	if cpu, _ := before.Since(after); cpu != 0 { // a container that was moved
		t.Errorf("counters that went back make %v", cpu)
	}
	begin := ReadTimes()
	for time.Since(begin.At) < 50*time.Millisecond { // it is what this process does that is measured
	}
	if _, own := ReadTimes().Since(begin); own <= 0 {
		t.Errorf("a process that computes uses %v CPUs", own)
	}
}

func TestReadGPUs(t *testing.T) {
	smi := filepath.Join(t.TempDir(), "nvidia-smi")
	script := `#!/bin/sh
[ "$1" = --query-gpu=uuid,name,utilization.gpu,memory.used,memory.total ] &&
	[ "$2" = --format=csv,noheader,nounits ] || exit 1
echo 'GPU-01-ab, NVIDIA A100-SXM4-40GB, 37, 1024, 40960'
echo 'GPU-02-cd, Tesla K80, [N/A], 5, 11441'
echo 'Unable to determine the device handle for GPU 0000:03:00.0: Unknown Error'
`
	if err := os.WriteFile(smi, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	got, err := ReadGPUs(context.Background(), smi, 10*time.Second)
	want := []ipc.GPUUse{
		{ID: "GPU-01-ab", Name: "NVIDIA A100-SXM4-40GB", Busy: 0.37, Memory: 1 << 30, MemoryTotal: 40 << 30},
		{ID: "GPU-02-cd", Name: "Tesla K80", Memory: 5 << 20, MemoryTotal: 11441 << 20},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("have %+v, %v", got, err)
	}
	if _, err := ReadGPUs(context.Background(), filepath.Join(t.TempDir(), "none"), time.Second); err == nil {
		t.Error("a program that is not there is not an error")
	}
}
