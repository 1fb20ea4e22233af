package usage

import (
	"context"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/machine"
	"github.com/raygo/raygo/internal/scrape"
)

// Now measures the machine and this process. CPU shares cover the last few seconds.
func (m *Meter) Now() *ipc.MachineUse {
	now := machine.ReadTimes()
	m.mu.Lock()
	before := m.read[0]
	if now.At.Sub(before.At) < shareOver {
		before = m.read[1]
	}
	gpus := m.gpus
	m.mu.Unlock()
	u := &ipc.MachineUse{CPUs: now.CPUs, GPUs: gpus}
	if !before.At.IsZero() {
		u.CPU, u.OwnCPU = now.Since(before)
	}
	total, available, err := machine.Memory()
	if err == nil {
		u.Memory, u.MemoryTotal = total-available, total
	}
	space := m.space.Get()
	u.Disk, u.DiskTotal = space.Total-space.Free, space.Total
	u.OwnMemory, err = machine.PrivateMemory()
	if err != nil {
		m.log.Debug("read what this peer uses", "err", err)
	}
	return u
}

// readGPUs reads the GPUs' load with nvidia-smi.
func (m *Meter) readGPUs(ctx context.Context) {
	gpus, err := machine.ReadGPUs(ctx, m.smi, gpusWait)
	if err != nil && ctx.Err() == nil {
		m.log.Debug("read what the GPUs do", "err", err)
	}
	gpus = slices.DeleteFunc(gpus, func(g ipc.GPUUse) bool { return m.cards != nil && !slices.Contains(m.cards, g.ID) })
	m.mu.Lock()
	defer m.mu.Unlock()
	m.gpus = gpus
}

// Metrics says what is used of this peer's machine, by whatever runs there.
func (m *Meter) Metrics(to scrape.Sink) {
	u := m.Now()
	to.Gauge("machine_cpus", "CPUs of the machine.", float64(u.CPUs))
	to.Gauge("machine_cpu_busy_ratio", "Share of the machine's CPUs that are busy, 0 to 1.", u.CPU)
	to.Gauge("machine_memory_used_bytes", "Memory in use on the machine.", float64(u.Memory))
	to.Gauge("machine_memory_size_bytes", "Memory of the machine, or of the control group that the peer is in.",
		float64(u.MemoryTotal))
	to.Gauge("machine_disk_used_bytes", "Space in use on the spill disk.", float64(u.Disk))
	to.Gauge("machine_disk_size_bytes", "Size of the spill disk.", float64(u.DiskTotal))
	for _, g := range u.GPUs {
		to.Gauge("gpu_busy_ratio", "Share of the time that a GPU is busy, 0 to 1.", g.Busy, "gpu", g.ID,
			"model", g.Name)
		to.Gauge("gpu_memory_used_bytes", "GPU memory in use.", float64(g.Memory), "gpu", g.ID, "model", g.Name)
		to.Gauge("gpu_memory_size_bytes", "Memory of a GPU.", float64(g.MemoryTotal), "gpu", g.ID, "model", g.Name)
	}
}
