package workers

import (
	"slices"
	"strconv"

	"github.com/raygo/raygo/node/machine"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// gpuNames are what a worker calls its GPUs. Python's libraries expect numbers, as Ray gives them,
// so the GPUs that the peer found are numbered for Python, and byBus is set. Those that the peer's
// user named keep their names. So do all on a machine with MIG instances, which have no numbers.
func (pool *Pool) gpuNames(e *msg.StartWorker) (names []string, byBus bool) {
	_, isPython := e.Env[ipc.PythonVariable]
	if !isPython || pool.Machine.GPUsNamed || slices.ContainsFunc(pool.GPUIDs, machine.IsMIG) {
		return e.GPUs, false
	}
	for _, id := range e.GPUs {
		names = append(names, strconv.Itoa(slices.Index(pool.GPUIDs, id)))
	}
	return names, !slices.Equal(names, e.GPUs)
}
