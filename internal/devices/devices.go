// Package devices lists the kinds of accelerator. Each has a resource name by which tasks request it, and the
// vendor's environment variables that restrict a process to particular devices.
package devices

import (
	"slices"
	"strconv"
	"strings"
)

// Kind is a kind of device.
type Kind struct {
	Resource string
	// Variables list the devices that a process may use. The first that is set counts.
	Variables []string
	// NoSet is the variable by which a Ray program says that its worker picks its device by itself.
	NoSet string
}

// The variables that list GPUs.
const (
	CUDA = "CUDA_VISIBLE_DEVICES"
	HIP  = "HIP_VISIBLE_DEVICES"
	ROCr = "ROCR_VISIBLE_DEVICES"
)

// TPU is the resource of Google's chips.
const TPU = "TPU"

const noSet = "RAY_EXPERIMENTAL_NOSET_"

// GPU is the kind that a peer detects.
var GPU = Kind{"GPU", []string{HIP, CUDA, ROCr}, noSet + CUDA}

// Declared are the kinds that a peer's user declares as custom resources. Each has one variable.
var Declared = []Kind{
	{"neuron_cores", []string{"NEURON_RT_VISIBLE_CORES"}, noSet + "NEURON_RT_VISIBLE_CORES"},
	{TPU, []string{"TPU_VISIBLE_CHIPS"}, noSet + "TPU_VISIBLE_CHIPS"},
	{"NPU", []string{"ASCEND_RT_VISIBLE_DEVICES"}, noSet + "ASCEND_RT_VISIBLE_DEVICES"},
	{"HPU", []string{"HABANA_VISIBLE_MODULES"}, noSet + "HABANA_VISIBLE_MODULES"},
	{"RBLN", []string{"RBLN_DEVICES"}, noSet + "RBLN_RT_VISIBLE_DEVICES"},
	{"MLU", []string{"CN_VISIBLE_DEVICES"}, noSet + "CN_VISIBLE_DEVICES"},
	{"MBLT", []string{"QBRUNTIME_VISIBLE_DEVICES"}, noSet + "MBLT_RT_VISIBLE_DEVICES"},
	{"TTNPU", []string{"TT_VISIBLE_DEVICES"}, noSet + "TENSTORRENT_VISIBLE_DEVICES"},
}

// All are all kinds.
var All = slices.Concat([]Kind{GPU}, Declared)

// unassigned are variables that limit a process to some devices, and that no reservation sets.
var unassigned = []string{
	"NVIDIA_VISIBLE_DEVICES", "GPU_DEVICE_ORDINAL", "ZE_AFFINITY_MASK", "ONEAPI_DEVICE_SELECTOR",
	"HABANA_VISIBLE_DEVICES",
}

// IsList reports whether a variable limits a process to some devices.
func IsList(variable string) bool {
	return slices.Contains(unassigned, variable) ||
		slices.ContainsFunc(All, func(k Kind) bool { return slices.Contains(k.Variables, variable) })
}

// Max bounds the devices of one kind on a machine, and so the entries of a list.
const Max = 1024

// Entries splits a list, and spells out ranges such as 0-3. As in CUDA, the list ends at an entry that is empty or
// negative. Slurm writes NoDevFiles for no device.
func Entries(list string) (ids []string) {
	for entry := range strings.SplitSeq(list, ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" || entry == "NoDevFiles" || entry[0] == '-' || len(ids) >= Max {
			break
		}
		ids = append(ids, spelledOut(entry)...)
	}
	return ids
}

func spelledOut(entry string) (ids []string) {
	from, to, _ := strings.Cut(entry, "-")
	first, firstErr := strconv.Atoi(from)
	last, lastErr := strconv.Atoi(to)
	if firstErr != nil || lastErr != nil || last < first || last >= Max {
		return []string{entry}
	}
	for i := first; i <= last; i++ {
		ids = append(ids, strconv.Itoa(i))
	}
	return ids
}

// Chosen returns the devices that a program's variables choose. A list that hides all devices is no choice: it is
// meant for processes that reserve none. Neither is one that refers to another variable, or has only a word.
func (k Kind) Chosen(vars map[string]string) []string {
	for _, variable := range k.Variables {
		ids := Entries(vars[variable])
		ids = slices.DeleteFunc(ids, func(id string) bool {
			return strings.ContainsAny(id, "$ \t\n") || slices.Contains([]string{"all", "none", "void"}, id)
		})
		if len(ids) > 0 {
			return ids
		}
	}
	return nil
}

// AsGivenVariable in the Env of a class says that a worker which picks its GPU by itself keeps the list of GPUs that
// the class has set.
const AsGivenVariable = "RAYGO_GPUS_AS_GIVEN"
