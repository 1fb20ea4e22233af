package launch

import (
	"slices"
	"strings"

	"github.com/raygo/raygo/sdk/ipc"
)

// deviceLists are the variables by which the vendors of accelerators limit a process to some devices.
var deviceLists = []string{
	"CUDA_VISIBLE_DEVICES", "NVIDIA_VISIBLE_DEVICES", "HIP_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES",
	"GPU_DEVICE_ORDINAL", "ZE_AFFINITY_MASK", "ONEAPI_DEVICE_SELECTOR", "HABANA_VISIBLE_MODULES",
	"HABANA_VISIBLE_DEVICES", "NEURON_RT_VISIBLE_CORES", "TPU_VISIBLE_CHIPS", "ASCEND_RT_VISIBLE_DEVICES",
	"RBLN_DEVICES",
}

// renumbering are the variables that change which devices CUDA_VISIBLE_DEVICES stands for.
var renumbering = []string{"CUDA_DEVICE_ORDER", "ROCR_VISIBLE_DEVICES", "HIP_VISIBLE_DEVICES", "GPU_DEVICE_ORDINAL"}

// keepToPeersDevices undoes what a driver's variables would add to the devices that the peer was
// given. They may still choose among those.
func keepToPeersDevices(vars map[string]string, own []string, s *Spec) {
	given := map[string]string{}
	for _, kv := range slices.Concat(own, s.GPULimit) {
		name, value, _ := strings.Cut(kv, "=")
		if slices.Contains(deviceLists, name) || slices.Contains(renumbering, name) {
			given[name] = value
		}
	}
	_, byCUDA := given["CUDA_VISIBLE_DEVICES"]
	_, byHIP := given["HIP_VISIBLE_DEVICES"]
	if byCUDA || byHIP || len(s.GPUIDs) > 0 {
		for _, name := range renumbering {
			delete(vars, name)
		}
	}
	for name, list := range given {
		allowed := append(strings.Split(list, ","), "", "-1") // these two mean none
		foreign := func(id string) bool { return !slices.Contains(allowed, id) }
		wanted, set := vars[name]
		if !set || slices.ContainsFunc(strings.Split(wanted, ","), foreign) {
			vars[name] = list
		}
	}
}

// showGPUs sets the variables by which a worker finds its GPUs. own is the peer's environment.
func showGPUs(vars map[string]string, own []string, s *Spec, hasGPUs bool) {
	keepToPeersDevices(vars, own, s)
	narrows := hasGPUs || len(s.GPUIDs) > 0
	if _, isPython := s.Env[ipc.PythonVariable]; isPython {
		narrows = rayNarrows(vars, s)
	}
	if !narrows {
		return
	}
	vars["CUDA_VISIBLE_DEVICES"] = strings.Join(s.GPUIDs, ",")
	if s.AMD { // libraries that read both want them equal
		vars["HIP_VISIBLE_DEVICES"] = vars["CUDA_VISIBLE_DEVICES"]
	}
	if s.GPUsByBus {
		vars["CUDA_DEVICE_ORDER"] = "PCI_BUS_ID"
	}
}

// rayNarrows reports whether Ray would set the visible devices of such a worker. By default it does
// not for a task without GPUs, which can therefore use them all.
func rayNarrows(vars map[string]string, s *Spec) bool {
	on := func(name string) bool { return vars[name] == "1" || strings.EqualFold(vars[name], "true") }
	if on("RAY_EXPERIMENTAL_NOSET_CUDA_VISIBLE_DEVICES") || s.AMD && on("RAY_EXPERIMENTAL_NOSET_HIP_VISIBLE_DEVICES") {
		return false
	}
	return len(s.GPUIDs) > 0 || on("RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO")
}
