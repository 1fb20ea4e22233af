package node

import (
	"os"
	"slices"
	"strconv"

	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// visibleGPUs is the peer's own CUDA_VISIBLE_DEVICES; nil if that is not set.
func visibleGPUs() *string {
	if text, set := os.LookupEnv("CUDA_VISIBLE_DEVICES"); set {
		return &text
	}
	return nil
}

// gpuNames are what a worker calls its GPUs. Python's libraries expect numbers, as Ray gives them,
// so the GPUs that the peer found are numbered for Python, and byBus is set. Those that the peer's
// user named keep their names.
func (n *Node) gpuNames(e *msg.StartWorker) (names []string, byBus bool) {
	if _, isPython := e.Env[ipc.PythonVariable]; !isPython || visibleGPUs() != nil {
		return e.GPUs, false
	}
	for _, id := range e.GPUs {
		names = append(names, strconv.Itoa(slices.Index(n.res.GPUIDs, id)))
	}
	return names, !slices.Equal(names, e.GPUs)
}
