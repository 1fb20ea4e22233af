package show

import (
	"fmt"

	"github.com/raygo/raygo/internal/ipc"
)

// GPU is one GPU, with the host that has it.
type GPU struct {
	ipc.GPUUse
	Host string
}

// GPUs lists the measured GPUs of the living peers. Peers of one machine may report the same GPU, which is listed once.
func GPUs(nodes []ipc.NodeRow) (gpus []GPU) {
	type key struct{ host, id string }
	seen := map[key]bool{}
	for i := range nodes {
		n := &nodes[i]
		if !n.Alive || n.Use == nil {
			continue
		}
		for _, use := range n.Use.GPUs {
			if !seen[key{n.Hostname, use.ID}] {
				seen[key{n.Hostname, use.ID}] = true
				gpus = append(gpus, GPU{use, n.Hostname})
			}
		}
	}
	return gpus
}

// GPUColumns are the columns of a table of GPUs.
var GPUColumns = []Column[GPU]{
	{Head: "host", Cell: func(g GPU) string { return g.Host }},
	{Head: "model", Cell: func(g GPU) string { return g.Name }},
	{Head: "load", Cell: func(g GPU) string { return fmt.Sprintf("%.0f%%", 100*g.Busy) }},
	{Head: "memory", Cell: func(g GPU) string { return Bytes(g.Memory) + "/" + Bytes(g.MemoryTotal) }},
	{Head: "gpu", Cell: func(g GPU) string { return g.ID }},
}
