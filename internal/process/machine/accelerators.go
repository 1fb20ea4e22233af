package machine

import (
	"fmt"
	"strconv"

	"github.com/raygo/raygo/internal/devices"
)

// numberAccelerators names the devices behind those custom resources that stand for accelerators. An amount that
// cannot be a number of devices stays an ordinary resource.
func (m *Machine) numberAccelerators(o *Options) {
	for _, kind := range devices.Declared {
		amount, variable := o.Resources[kind.Resource], kind.Variables[0]
		if amount <= 0 {
			continue
		}
		n := int(min(amount, devices.Max))
		list, isSet := o.Env(variable)
		ids := devices.Entries(list)
		for !isSet && len(ids) < n {
			ids = append(ids, strconv.Itoa(len(ids)))
		}
		switch {
		case float64(n) != amount:
			m.Unnumbered = append(m.Unnumbered,
				fmt.Sprintf("%s=%g is not a whole number up to %d", kind.Resource, amount, devices.Max))
		case n > len(ids):
			m.Unnumbered = append(m.Unnumbered,
				fmt.Sprintf("%s=%d is more than %s=%q names", kind.Resource, n, variable, list))
		case m.Accelerators == nil:
			m.Accelerators = map[string][]string{kind.Resource: ids[:n]}
		default:
			m.Accelerators[kind.Resource] = ids[:n]
		}
	}
}
