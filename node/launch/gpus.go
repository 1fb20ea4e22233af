package launch

import (
	"strings"

	"github.com/raygo/raygo/sdk/ipc"
)

const visibleDevices = "CUDA_VISIBLE_DEVICES"

// showGPUs sets the variables by which a worker finds its GPUs. own is the peer's environment.
func showGPUs(vars map[string]string, own []string, s *Spec, hasGPUs bool) {
	if !hasGPUs && len(s.GPUIDs) == 0 {
		return
	}
	if _, isPython := s.Env[ipc.PythonVariable]; isPython && !rayNarrows(vars, s) {
		if _, set := vars[visibleDevices]; set {
			return
		}
		for _, kv := range own { // it stays within what the peer is allowed
			if allowed, ok := strings.CutPrefix(kv, visibleDevices+"="); ok {
				vars[visibleDevices] = allowed
			}
		}
		return
	}
	vars[visibleDevices] = strings.Join(s.GPUIDs, ",")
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
