package machine

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// ReadGPUs runs smi, which is nvidia-smi, to get the load and the memory use of each GPU. That costs some ten
// milliseconds of CPU time. The program is killed when it takes longer than timeout.
func ReadGPUs(ctx context.Context, smi string, timeout time.Duration) ([]ipc.GPUUse, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, smi, "--query-gpu=uuid,name,utilization.gpu,memory.used,memory.total",
		"--format=csv,noheader,nounits")
	cmd.WaitDelay = 100 * time.Millisecond
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("ask %s what the GPUs do: %w", smi, err)
	}
	return parseGPUs(string(out)), nil
}

// parseGPUs parses one line per GPU. A value that the GPU does not report becomes 0.
func parseGPUs(out string) []ipc.GPUUse {
	var all []ipc.GPUUse
	for line := range strings.Lines(out) {
		f := strings.Split(strings.TrimSpace(line), ", ")
		if len(f) != 5 || !uuidPattern.MatchString(f[0]) {
			continue
		}
		all = append(all, ipc.GPUUse{
			ID: f[0], Name: f[1], Busy: min(max(float64(number(f[2]))/100, 0), 1), Memory: number(f[3]) << 20,
			MemoryTotal: number(f[4]) << 20,
		})
	}
	return all
}
