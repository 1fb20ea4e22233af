package machine

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/raygo/raygo/internal/devices"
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

// builtInTargets are the values of gfx_target_version that only the graphics inside a Ryzen or Athlon have.
var builtInTargets = []int64{
	80001, 90002, 90009, 90012, 100103, 100303, 100305, 100306, 100307, 110003, 110500, 110501, 110502, 110503,
}

// isBuiltIn recognises such graphics by the properties of their node. Later models give themselves away by their size.
func isBuiltIn(properties map[string]int64) bool {
	const unitsOfSmallestCard = 8
	return slices.Contains(builtInTargets, properties["gfx_target_version"]) ||
		properties["simd_count"] < unitsOfSmallestCard*properties["simd_per_cu"]
}

// amdGPUs reads the topology of AMD's compute driver. As ROCm does, it numbers the GPUs in the order
// of their nodes, and leaves out those whose device this process may not use.
func (m *Machine) amdGPUs(r root) (all []gpu) {
	nodes, _ := os.ReadDir(filepath.Join(string(r), kfdNodes)) // none without that driver
	for node := range len(nodes) {                             // by number: ReadDir puts 10 before 2
		properties := map[string]int64{}
		for line := range strings.Lines(r.read(kfdNodes, strconv.Itoa(node), "properties")) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
			properties[key] = number(value)
		}
		if properties["simd_count"] == 0 { // a CPU
			continue
		}
		g := gpu{
			id: strconv.Itoa(len(all)), number: len(all), model: amdModels[properties["device_id"]],
			isBuiltIn: isBuiltIn(properties),
		}
		render := fmt.Sprint("/dev/dri/renderD", properties["drm_render_minor"])
		if err := cmp.Or(r.mayOpen("/dev/kfd"), r.mayOpen(render)); err != nil {
			g.id = fmt.Sprint("AMD node ", node)
			m.leaveOut(g, err.Error())
			continue
		}
		all = append(all, g)
	}
	return all
}

// applyROCrVisible returns the GPUs that ROCR_VISIBLE_DEVICES leaves, and the name of the variable that selects among
// those. AMD's runtime applies ROCR_VISIBLE_DEVICES first, and HIP numbers the remaining GPUs from 0.
func (m *Machine) applyROCrVisible(o *Options, all []gpu) (left []gpu, variable string) {
	visible, narrowed := o.Env(devices.ROCr)
	if !narrowed {
		if _, set := o.Env(devices.HIP); !set {
			return all, devices.CUDA // HIP obeys it too
		}
		return all, devices.HIP
	}
	left = m.keepVisible(all, visible, fmt.Sprintf("%s=%q", devices.ROCr, visible))
	for i := range left {
		g := &left[i]
		g.alias, g.id, g.number = g.id, strconv.Itoa(i), i
	}
	// Slurm sets CUDA_VISIBLE_DEVICES to the same list, which would select a second time.
	return left, devices.HIP
}

// withoutBuiltIn leaves out the graphics inside a processor, which the kernel lists on any desktop. They count only
// where somebody has installed ROCm, and has no card to use it with.
func (m *Machine) withoutBuiltIn(o *Options, gpus []gpu) (kept []gpu) {
	hasCard := slices.ContainsFunc(gpus, func(g gpu) bool { return !g.isBuiltIn })
	for _, g := range gpus {
		switch {
		case g.isBuiltIn && hasCard:
			m.leaveOut(g, "it is the processor's built-in graphics, beside a graphics card")
		case g.isBuiltIn && !o.hasROCm():
			m.leaveOut(g, "it is the processor's built-in graphics, and ROCm is not installed")
		default:
			kept = append(kept, g)
		}
	}
	return kept
}

// hasROCm looks for ROCm where AMD's installer and the distributions put it.
func (o *Options) hasROCm() bool {
	places := []string{"opt/rocm*", "usr/lib*/libhsa-runtime64.so*", "usr/lib/*/libhsa-runtime64.so*"}
	return o.getenv("ROCM_PATH") != "" || slices.ContainsFunc(places, func(pattern string) bool {
		found, _ := filepath.Glob(filepath.Join(o.Root, pattern)) // the patterns are well-formed
		return len(found) > 0
	})
}
