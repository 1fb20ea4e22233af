package machine

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// amdModels are the names that programs give as accelerator_type, by PCI device ID.
var amdModels = map[int64]string{
	0x66a1: "AMD-Instinct-MI50",
	0x738c: "AMD-Instinct-MI100",
	0x7408: "AMD-Instinct-MI250X",
	0x740c: "AMD-Instinct-MI250X-MI250",
	0x740f: "AMD-Instinct-MI210",
	0x74a0: "AMD-Instinct-MI300A",
	0x74a1: "AMD-Instinct-MI300X-OAM",
	0x74a2: "AMD-Instinct-MI308X-OAM",
	0x74a5: "AMD-Instinct-MI325X-OAM",
	0x74a9: "AMD-Instinct-MI300X-HF",
	0x75a0: "AMD-Instinct-MI350X-OAM",
	0x75a3: "AMD-Instinct-MI355X-OAM",
}

// kfdNodes is where AMD's compute driver has a numbered directory for each CPU and GPU.
const kfdNodes = "sys/class/kfd/kfd/topology/nodes"

// amdGPUs reads the topology of AMD's compute driver. As ROCm does, it numbers the GPUs in the order
// of their nodes, and leaves out those whose device this process may not use.
func (r root) amdGPUs() []gpu {
	nodes, _ := os.ReadDir(filepath.Join(string(r), kfdNodes)) // none without that driver
	var all []gpu
	for node := range len(nodes) { // by number: ReadDir puts 10 before 2
		properties := map[string]int64{}
		for line := range strings.Lines(r.read(kfdNodes, strconv.Itoa(node), "properties")) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
			properties[key] = number(value)
		}
		isCPU := properties["simd_count"] == 0
		device := filepath.Join(string(r), fmt.Sprint("dev/dri/renderD", properties["drm_render_minor"]))
		if isCPU || unix.Access(device, unix.R_OK|unix.W_OK) != nil {
			continue
		}
		all = append(all, gpu{id: strconv.Itoa(len(all)), model: amdModels[properties["device_id"]]})
	}
	return all
}

// applyROCrVisible returns the GPUs that ROCR_VISIBLE_DEVICES leaves, and the name of the variable that selects among
// those. AMD's runtime applies ROCR_VISIBLE_DEVICES first, and HIP numbers the remaining GPUs from 0.
func (o *Options) applyROCrVisible(all []gpu) (left []gpu, variable string) {
	visible, narrowed := o.Env("ROCR_VISIBLE_DEVICES")
	if !narrowed {
		if _, set := o.Env("HIP_VISIBLE_DEVICES"); !set {
			return all, "CUDA_VISIBLE_DEVICES" // HIP obeys it too
		}
		return all, "HIP_VISIBLE_DEVICES"
	}
	// Slurm sets CUDA_VISIBLE_DEVICES to the same list, which would select a second time.
	ids := allowedGPUs(visible)
	for i, id := range ids[:min(len(ids), len(all))] {
		left = append(left, gpu{id: strconv.Itoa(i), model: commonModel(all, []string{id})})
	}
	return left, "HIP_VISIBLE_DEVICES"
}
