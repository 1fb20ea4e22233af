package executor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// A ledger numbers devices, because it matters which ones a task has. The GPUs come first, and then the accelerators
// that the machine declares as custom resources. Those are counted among the ledger's amounts too.

// device is a GPU or another accelerator. alias is a second name by which a program may choose it, or "".
type device struct{ resource, id, alias string }

func devicesOf(r *msg.Resources) (all []device) {
	for i, id := range r.GPUIDs {
		all = append(all, device{resource: model.GPU, id: id})
		if i < len(r.GPUAliases) {
			all[i].alias = r.GPUAliases[i]
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(r.Accelerators)) {
		for _, id := range r.Accelerators[resource] {
			all = append(all, device{resource: resource, id: id})
		}
	}
	return all
}

// deviceNeed is what a demand needs of one resource that has devices.
type deviceNeed struct {
	resource string
	q        model.Quantity

	// among has the indices of the devices that it may take, in ascending order.
	among []int

	// chosen is the program's list, if that has ruled out some of the machine's devices. Otherwise it is "".
	chosen string
}

// String says what a task lacks if the need is not met.
func (n *deviceNeed) String() string {
	if n.chosen == "" {
		return n.resource
	}
	return fmt.Sprintf("%s (a variable such as CUDA_VISIBLE_DEVICES allows only %s)", n.resource, n.chosen)
}

// deviceShare is an amount of the device that has this index in the ledger.
type deviceShare = amount

// choices are the lists that limit a demand's devices. A class's own list of a resource replaces its driver's.
type choices struct{ own, ofDriver msg.DeviceChoice }

// needOf finds the devices from which q of a resource may be taken. A driver's list that names none of them says only
// what the driver itself uses.
func (l *ledger) needOf(resource string, q model.Quantity, c choices) deviceNeed {
	n := deviceNeed{resource: resource, q: q}
	for i, d := range l.devices {
		if d.resource == resource {
			n.among = append(n.among, i)
		}
	}
	list := c.own.Of(resource)
	if list == nil {
		list = c.ofDriver.Of(resource)
		if l.named(n.among, list) == nil {
			return n
		}
	}
	if named := l.named(n.among, list); len(named) < len(n.among) {
		n.among, n.chosen = named, strings.Join(list, ",")
	}
	return n
}

// named returns those of some devices that a list names. An alias counts only if no device has that ID.
func (l *ledger) named(among []int, list []string) (found []int) {
	for _, entry := range list {
		at := slices.IndexFunc(among, func(i int) bool { return msg.NamesDevice(entry, l.devices[i].id) })
		if at < 0 {
			at = slices.IndexFunc(among, func(i int) bool { return msg.NamesDevice(entry, l.devices[i].alias) })
		}
		if at >= 0 {
			found = append(found, among[at])
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// freeOf sums up what is free of the devices that a need may take.
func (l *ledger) freeOf(n *deviceNeed) (sum model.Quantity) {
	for _, i := range n.among {
		sum += l.deviceFree[i]
	}
	return sum
}

// pick chooses devices for a need, or returns nil if it does not fit. A fraction of a GPU comes from one device. That
// of a custom resource is any amount, so it is gathered from several devices if no single one has it.
func (l *ledger) pick(n *deviceNeed) (shares []deviceShare) {
	free := make([]model.Quantity, len(n.among))
	for at, i := range n.among {
		free[at] = l.deviceFree[i]
	}
	left := n.q
	take := func(at int, q model.Quantity) {
		shares = append(shares, deviceShare{n.among[at], q})
		free[at] -= q
		left -= q
	}
	fraction := n.q % model.Unit
	for _, at := range msg.ChooseGPUs(free, n.q-fraction) {
		take(at, model.Unit)
	}
	if left > fraction {
		return nil
	}
	for _, at := range msg.ChooseGPUs(free, fraction) {
		take(at, fraction)
	}
	for at := range free {
		if n.resource != model.GPU && left > 0 && free[at] > 0 {
			take(at, min(left, free[at]))
		}
	}
	if left > 0 {
		return nil
	}
	return shares
}

// pickAll chooses the devices for a demand that fits.
func (l *ledger) pickAll(d *demand) (shares []deviceShare) {
	for i := range d.devices {
		shares = append(shares, l.pick(&d.devices[i])...)
	}
	return shares
}

// lacksOneOf reports whether a demand does not fit, for lack of devices among which are some of these.
func (l *ledger) lacksOneOf(d *demand, taken []int) bool {
	for i := range d.devices {
		n := &d.devices[i]
		if slices.ContainsFunc(taken, func(i int) bool { return slices.Contains(n.among, i) }) && l.pick(n) == nil {
			return true
		}
	}
	return false
}

// takesSameDevices reports whether a slot of one demand has devices that would do for the other.
func (d *demand) takesSameDevices(other *demand) bool {
	return slices.EqualFunc(d.devices, other.devices, func(a, b deviceNeed) bool {
		return a.q == b.q && slices.Equal(a.among, b.among)
	})
}

// SetDevices keeps the job's tasks and bundles on this machine to the devices that its driver's environment names. It
// does not reach the classes that are defined already.
func (j *Job) SetDevices(choice msg.DeviceChoice) { j.devices = choice }

// adviseOnDevices tells a program once that its own environment keeps it from some devices. It may have set that
// variable only for its own process.
func (j *Job) adviseOnDevices(resource string, own msg.DeviceChoice) {
	if j.advisedDevices || j.devices == "" || own.Of(resource) != nil {
		return
	}
	if n := j.x.led.needOf(resource, 0, choices{ofDriver: j.devices}); n.chosen != "" {
		j.advisedDevices = true
		j.hint("at its own peer, the program's tasks get only %s %s, as a variable such as CUDA_VISIBLE_DEVICES in "+
			"its environment says: set that variable in the tasks' own environment to choose others",
			resource, n.chosen)
	}
}

// workerDevices are the IDs of a worker's devices, by resource.
type workerDevices map[string][]string

func (r *reservation) deviceIDs() workerDevices {
	if len(r.devices) == 0 {
		return nil
	}
	ids := workerDevices{}
	for _, share := range r.devices {
		d := r.ledger.devices[share.index]
		ids[d.resource] = append(ids[d.resource], d.id)
	}
	return ids
}

// accelerators are the devices other than GPUs, or nil if there are none.
func (ids workerDevices) accelerators() map[string][]string {
	others := maps.Clone(ids)
	delete(others, model.GPU)
	if len(others) == 0 {
		return nil
	}
	return others
}
