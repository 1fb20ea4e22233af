package machine

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// Vendor says whose variables select a GPU.
type Vendor int

// The vendors. GPUs that are offered without being found count as NVIDIA's.
const (
	NVIDIA Vendor = iota
	AMD
)

// A gpu is a device that one task can have to itself: a whole GPU, or a MIG instance.
type gpu struct {
	id    string // how its vendor's variable names it
	model string // as accelerator_type names it, such as A100; "" if that is not known
}

// findGPUs fills in the GPUs to offer: those that this process may use, cut or padded to o.GPUs if that is positive. It
// fails if o.GPUs is more than the vendor's variable allows.
func (m *Machine) findGPUs(ctx context.Context, o *Options) error {
	if o.GPUs == 0 { // none are wanted; a negative number asks for all that are found
		return nil
	}
	r := root(o.Root)
	found, warning := r.nvidiaGPUs(ctx, o)
	m.GPUWarning = warning
	variable := "CUDA_VISIBLE_DEVICES"
	if len(found) == 0 {
		if amd := r.amdGPUs(); len(amd) > 0 {
			m.GPUVendor = AMD
			found, variable = o.applyROCrVisible(amd)
		}
	}
	var ids []string
	for _, g := range found {
		ids = append(ids, g.id)
	}
	visible, set := o.Env(variable)
	if !set {
		visible, set = m.allottedGPUs(o, ids)
	}
	if set {
		allowed := allowedGPUs(visible)
		if o.GPUs > len(allowed) {
			return fmt.Errorf("%d GPUs are to be offered, but %s=%q allows %d: offer fewer, or change the variable",
				o.GPUs, variable, visible, len(allowed))
		}
		if o.GPUs < 0 {
			allowed = allowed[:min(len(allowed), len(found))]
		}
		ids, m.GPUsNamed = allowed, true
	}
	for len(ids) < o.GPUs {
		ids = append(ids, strconv.Itoa(len(ids)))
	}
	if o.GPUs > 0 {
		ids = ids[:o.GPUs]
	}
	if len(ids) > 0 {
		m.GPUIDs, m.GPUModel = ids, commonModel(found, ids)
	}
	return nil
}

// allowedGPUs reads a list such as CUDA_VISIBLE_DEVICES. As in CUDA, the list ends at an entry that
// names no device. Slurm writes NoDevFiles for none.
func allowedGPUs(visible string) (ids []string) {
	for id := range strings.SplitSeq(visible, ",") {
		id = strings.TrimSpace(id)
		if id == "" || id == "NoDevFiles" || strings.HasPrefix(id, "-") {
			break
		}
		ids = append(ids, id)
	}
	return ids
}

// commonModel returns the model of the GPUs that ids name, or "" if they differ. An ID is a position in found or the
// beginning of a UUID. An ID that matches no GPU is taken to stand for any of them.
func commonModel(found []gpu, ids []string) string {
	models := map[string]bool{}
	for _, id := range ids {
		var named []gpu
		for i, g := range found {
			if id == strconv.Itoa(i) || strings.Contains(id, "-") && strings.HasPrefix(g.id, id) {
				named = append(named, g)
			}
		}
		if named == nil {
			named = found
		}
		for _, g := range named {
			models[g.model] = true
		}
	}
	for model := range models {
		if len(models) == 1 {
			return model
		}
	}
	return ""
}
