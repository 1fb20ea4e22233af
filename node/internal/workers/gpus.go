package workers

import (
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
)

// gpuNames are what a worker calls its GPUs. Python's libraries expect numbers, as Ray gives them, so Python gets
// those where the machine has them in the order of its bus.
func (pool *Pool) gpuNames(e *msg.StartWorker) (names []string) {
	_, isPython := e.Env[ipc.PythonVariable]
	if !isPython || !pool.Machine.GPUsByBus {
		return e.GPUs
	}
	for _, id := range e.GPUs {
		names = append(names, pool.Machine.GPUAliases[slices.Index(pool.Machine.GPUIDs, id)])
	}
	return names
}
