package launch

import (
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/devices"
	"github.com/raygo/raygo/internal/ipc"
)

const deviceOrder = "CUDA_DEVICE_ORDER"

// renumbering are the variables that change which devices CUDA_VISIBLE_DEVICES stands for.
var renumbering = []string{deviceOrder, devices.ROCr, devices.HIP, "GPU_DEVICE_ORDINAL"}

// showDevices sets the variables by which a worker finds its devices. own is the peer's environment.
func showDevices(vars map[string]string, own []string, s *Spec, hasGPUs bool) {
	ofPeer := map[string]string{}
	for name, value := range variablesOf(slices.Concat(own, s.GPULimit)) {
		if devices.IsList(name) || name == deviceOrder {
			ofPeer[name] = value
		}
	}
	keepToPeersDevices(vars, ofPeer, s)
	showGPUs(vars, ofPeer, s, hasGPUs)
	for _, kind := range devices.Declared {
		if ids := s.Accelerators[kind.Resource]; len(ids) > 0 {
			showAccelerators(vars, ofPeer, s, kind, ids)
		}
	}
}

// keepToPeersDevices undoes what a driver's variables would add to the devices that the peer was
// given. They may still choose among those.
func keepToPeersDevices(vars, ofPeer map[string]string, s *Spec) {
	_, byCUDA := ofPeer[devices.CUDA]
	_, byHIP := ofPeer[devices.HIP]
	if byCUDA || byHIP || len(s.GPUIDs) > 0 {
		for _, name := range renumbering {
			delete(vars, name)
		}
	}
	for name, list := range ofPeer {
		allowed := slices.Concat(strings.Split(list, ","), devices.Entries(list), []string{"", "-1"}) // two mean none
		foreign := func(id string) bool { return !slices.Contains(allowed, id) }
		wanted, set := vars[name]
		if !set || slices.ContainsFunc(strings.Split(wanted, ","), foreign) {
			vars[name] = list
		}
	}
}

// showGPUs shows a worker the GPUs that it holds. As in Ray, a Python worker that holds none may use them all.
func showGPUs(vars, ofPeer map[string]string, s *Spec, hasGPUs bool) {
	holdsSome := len(s.GPUIDs) > 0
	picks := s.asksFor(vars, devices.GPU.NoSet) || s.AMD && s.asksFor(vars, "RAY_EXPERIMENTAL_NOSET_"+devices.HIP)
	hides := hasGPUs && !s.isPython() || s.asksFor(vars, "RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO")
	switch {
	case picks && holdsSome && s.Env[devices.AsGivenVariable] == "":
		restore(vars, ofPeer, devices.CUDA) // its IDs mean what they do for the peer
	case !picks && (holdsSome || hides):
		vars[devices.CUDA] = strings.Join(s.GPUIDs, ",")
		if s.AMD { // libraries that read both want them equal
			vars[devices.HIP] = vars[devices.CUDA]
		}
	}
	if s.GPUsByBus && holdsSome {
		vars[deviceOrder] = "PCI_BUS_ID"
	}
}

// tpuBounds has the layout that Google's runtime must be told of a part of a machine's chips, by their number.
var tpuBounds = map[int]string{1: "1,1,1", 2: "1,2,1"}

// showAccelerators shows a worker the devices of one kind that it holds.
func showAccelerators(vars, ofPeer map[string]string, s *Spec, kind devices.Kind, ids []string) {
	isTPU := kind.Resource == devices.TPU
	// With all chips of its machine, a process may be part of a larger slice, which the runtime lays out by itself.
	if s.asksFor(vars, kind.NoSet) || isTPU && len(ids) == s.PeersTPUs {
		restore(vars, ofPeer, kind.Variables[0])
		return
	}
	vars[kind.Variables[0]] = strings.Join(ids, ",")
	if bounds := tpuBounds[len(ids)]; isTPU && bounds != "" {
		vars["TPU_CHIPS_PER_HOST_BOUNDS"], vars["TPU_HOST_BOUNDS"] = bounds, "1,1,1"
	}
}

// restore gives a worker its peer's value of a variable, or none if the peer has none.
func restore(vars, ofPeer map[string]string, name string) {
	delete(vars, name)
	if value, isSet := ofPeer[name]; isSet {
		vars[name] = value
	}
}

func (s *Spec) isPython() bool {
	_, isSet := s.Env[ipc.PythonVariable]
	return isSet
}

// asksFor reports whether a Python worker has turned on one of Ray's switches.
func (s *Spec) asksFor(vars map[string]string, name string) bool {
	return s.isPython() && (vars[name] == "1" || strings.EqualFold(vars[name], "true"))
}
