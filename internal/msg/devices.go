package msg

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/model"
)

// DevicesVariable in the Env of a class has a DeviceChoice, which the caller's peer has made from the class's other
// variables. For a class that creates placement groups, it applies to their bundles.
const DevicesVariable = "RAYGO_DEVICES"

// DeviceChoice names the only devices that may be reserved, as in "GPU=2,3 TPU=0". Any device will do of a resource
// that it does not have.
type DeviceChoice string

// ChoiceOf makes a choice from the names of devices, by resource. No name may have a space or a comma.
func ChoiceOf(lists map[string][]string) DeviceChoice {
	var fields []string
	for _, resource := range slices.Sorted(maps.Keys(lists)) {
		fields = append(fields, resource+"="+strings.Join(lists[resource], ","))
	}
	return DeviceChoice(strings.Join(fields, " "))
}

// Of returns the names of the chosen devices of a resource, or nil if any will do.
func (c DeviceChoice) Of(resource string) []string {
	for field := range strings.FieldsSeq(string(c)) {
		if name, list, _ := strings.Cut(field, "="); name == resource {
			return strings.Split(list, ",")
		}
	}
	return nil
}

// Most is how much of a resource the choice leaves on any one peer.
func (c DeviceChoice) Most(resource string) model.Quantity {
	if names := c.Of(resource); names != nil {
		return model.Quantity(len(names)) * model.Unit
	}
	return math.MaxInt64
}

// Remark is a clause to add to the reason for a wait. It is "" if any device will do.
func (c DeviceChoice) Remark() string {
	if c == "" {
		return ""
	}
	return " (a variable such as CUDA_VISIBLE_DEVICES allows only " + string(c) + " at each peer)"
}

// NamesDevice reports whether an entry of a list such as CUDA_VISIBLE_DEVICES stands for a device's ID. A UUID may be
// cut short.
func NamesDevice(entry, id string) bool {
	isUUID := strings.HasPrefix(entry, "GPU-") || strings.HasPrefix(entry, "MIG-")
	return entry == id || isUUID && strings.HasPrefix(id, entry)
}
