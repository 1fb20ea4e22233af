package node

import (
	"maps"
	"slices"
	"strconv"

	"github.com/raygo/raygo/node/machine"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// acceleratorLabel is the label that Python's accelerator_type selects.
const acceleratorLabel = "ray.io/accelerator-type"

// labelGPUs adds the model of the machine's GPUs to the labels, unless the user has named one.
func (c *Config) labelGPUs(m *machine.Machine) {
	if m.GPUModel == "" || c.Client {
		return
	}
	labels := map[string]string{acceleratorLabel: m.GPUModel}
	maps.Copy(labels, c.Labels)
	c.Labels = labels
}

// gpuNames are what a worker calls its GPUs. Python's libraries expect numbers, as Ray gives them,
// so the GPUs that the peer found are numbered for Python, and byBus is set. Those that the peer's
// user named keep their names. So do all on a machine with MIG instances, which have no numbers.
func (n *Node) gpuNames(e *msg.StartWorker) (names []string, byBus bool) {
	_, isPython := e.Env[ipc.PythonVariable]
	if !isPython || n.machine.GPUsNamed || slices.ContainsFunc(n.res.GPUIDs, machine.IsMIG) {
		return e.GPUs, false
	}
	for _, id := range e.GPUs {
		names = append(names, strconv.Itoa(slices.Index(n.res.GPUIDs, id)))
	}
	return names, !slices.Equal(names, e.GPUs)
}
