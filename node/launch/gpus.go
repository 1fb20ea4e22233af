package launch

import (
	"slices"
	"strings"

	"github.com/raygo/raygo/sdk/ipc"
)

// showGPUs sets the variables by which a worker finds its GPUs. own is the peer's environment.
func showGPUs(vars map[string]string, own []string, s *Spec, hasGPUs bool) {
	_, isPython := s.Env[ipc.PythonVariable]
	narrows := isPython && rayNarrows(vars, s)
	if !hasGPUs && len(s.GPUIDs) == 0 && !narrows {
		return
	}
	selectors := []string{"CUDA_VISIBLE_DEVICES"}
	if s.AMD { // libraries that read both want them equal
		selectors = append(selectors, "HIP_VISIBLE_DEVICES")
	}
	if isPython && !narrows {
		for _, kv := range own { // it stays within what the peer is allowed
			name, allowed, _ := strings.Cut(kv, "=")
			if _, set := vars[name]; !set && slices.Contains(selectors, name) {
				vars[name] = allowed
			}
		}
		return
	}
	for _, name := range selectors {
		vars[name] = strings.Join(s.GPUIDs, ",")
	}
	if s.GPUsByBus {
		vars["CUDA_DEVICE_ORDER"] = "PCI_BUS_ID"
	}
}

// rayNarrows reports whether Ray would set the visible devices of such a worker. By default it does
// not for a task without GPUs, which can therefore use them all.
func rayNarrows(vars map[string]string, s *Spec) bool {
	on := func(name string) bool { return vars[name] == "1" || strings.EqualFold(vars[name], "true") }
	if on("RAY_EXPERIMENTAL_NOSET_CUDA_VISIBLE_DEVICES") {
		return false
	}
	return len(s.GPUIDs) > 0 || on("RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO")
}
