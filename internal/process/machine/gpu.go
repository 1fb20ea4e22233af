package machine

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/raygo/raygo/internal/devices"
	"github.com/raygo/raygo/internal/msg"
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
	alias string // another name by which a program may choose it, or ""
	model string // as accelerator_type names it, such as A100; "" if that is not known
	// number is the position of its card for the vendor's runtime, and card is that card's UUID, if it is known.
	number int
	card   string
	// isBuiltIn marks the graphics inside a processor.
	isBuiltIn bool
}

// LeftOut is a device that a peer does not offer, with the reason.
type LeftOut struct{ Device, Why string }

func (m *Machine) leaveOut(g gpu, why string) {
	name := g.id
	if g.model != "" {
		name += " (" + g.model + ")"
	}
	m.GPUsLeftOut = append(m.GPUsLeftOut, LeftOut{Device: name, Why: why})
}

// findGPUs fills in the GPUs to offer: those that this process may use, cut or padded to o.GPUs if that is positive. It
// fails if o.GPUs is more than the vendor's variable allows.
func (m *Machine) findGPUs(ctx context.Context, o *Options) error {
	if o.GPUs == 0 { // none are wanted; a negative number asks for all that are found
		return nil
	}
	found, variable := m.nvidiaGPUs(ctx, o), devices.CUDA
	if len(found) == 0 {
		if amd := m.amdGPUs(root(o.Root)); len(amd) > 0 {
			m.GPUVendor = AMD
			found, variable = m.applyROCrVisible(o, amd)
		}
	}
	visible, isSet := o.Env(variable)
	chooser := fmt.Sprintf("%s=%q", variable, visible)
	if !isSet {
		visible, isSet = m.allottedGPUs(o, found)
		chooser = "Slurm's allocation"
	}
	offered := found
	switch {
	case isSet && o.GPUs > 0:
		offered = asWritten(found, devices.Entries(visible))
		if o.GPUs > len(offered) {
			return fmt.Errorf("%d GPUs are to be offered, but %s allows %d: offer fewer, or change the variable",
				o.GPUs, chooser, len(offered))
		}
	case isSet:
		offered = m.keepVisible(found, visible, chooser)
	case o.GPUs > 0:
		offered = padded(bestFirst(ctx, o, found), o.GPUs)
	}
	if o.GPUs > 0 {
		offered = offered[:o.GPUs]
	} else {
		offered = m.withoutBuiltIn(o, offered)
	}
	hasMIG := slices.ContainsFunc(found, func(g gpu) bool { return IsMIG(g.id) })
	m.GPUsNamed = isSet
	m.GPUsByBus = m.GPUVendor == NVIDIA && len(found) > 0 && !isSet && !hasMIG
	m.offer(offered)
	return nil
}

func (m *Machine) offer(gpus []gpu) {
	for _, g := range gpus {
		m.GPUIDs, m.GPUAliases = append(m.GPUIDs, g.id), append(m.GPUAliases, g.alias)
		m.GPUCards = append(m.GPUCards, g.card)
	}
	if slices.Contains(m.GPUCards, "") {
		m.GPUCards = nil
	}
	m.GPUModel = commonModel(gpus)
}

var leadingDigits = regexp.MustCompile(`^\d+`)

// lookUp returns the index of the GPU that an entry of a list names, or -1. That is a card's number, or the beginning
// of exactly one UUID. A card with MIG instances stands for the first of them.
func lookUp(found []gpu, entry string) int {
	if digits := leadingDigits.FindString(entry); digits != "" {
		return slices.IndexFunc(found, func(g gpu) bool { return int64(g.number) == number(digits) })
	}
	isNamed := func(g gpu) bool { return msg.NamesDevice(entry, g.id) || msg.NamesDevice(entry, g.card) }
	first := slices.IndexFunc(found, isNamed)
	isAnother := func(g gpu) bool { return isNamed(g) && g.number != found[first].number }
	if first < 0 || slices.ContainsFunc(found, isAnother) {
		return -1
	}
	return first
}

// namedAs returns a GPU under the name that a list has for it.
func (g gpu) namedAs(entry string) gpu {
	if !leadingDigits.MatchString(entry) {
		if g.id != entry && !IsMIG(g.id) {
			g.alias = cmp.Or(g.card, g.alias) // a program may know the whole UUID
		}
		g.id = entry
		return g
	}
	g.id, g.alias = strconv.Itoa(g.number), cmp.Or(g.card, g.alias)
	return g
}

// keepVisible returns the GPUs that a list leaves. As in CUDA, it ends at the first entry that names no GPU, and is
// void if it names one twice. chooser says where the list is from.
func (m *Machine) keepVisible(found []gpu, visible, chooser string) (kept []gpu) {
	why := chooser + " does not name it"
	var indices []int
	for _, entry := range devices.Entries(visible) {
		i := lookUp(found, entry)
		if i < 0 && strings.HasPrefix(entry, "GPU-") { // the driver's files lack the UUID of a GPU that was never used
			i = unknownGPU(found, indices)
		}
		if i < 0 {
			why = fmt.Sprintf("%s ends at %q, which names no GPU here", chooser, entry)
			break
		}
		if slices.Contains(indices, i) {
			why = fmt.Sprintf("%s names %q twice, which makes it void", chooser, entry)
			m.GPUWarning, kept, indices = why+": correct it", nil, nil
			break
		}
		kept, indices = append(kept, found[i].namedAs(entry)), append(indices, i)
	}
	for i, g := range found {
		if !slices.Contains(indices, i) {
			m.leaveOut(g, why)
		}
	}
	return kept
}

// unknownGPU returns the index of a GPU whose UUID is not known and that is not taken, or -1.
func unknownGPU(found []gpu, taken []int) int {
	for i, g := range found {
		if g.card == "" && !slices.Contains(taken, i) {
			return i
		}
	}
	return -1
}

// asWritten returns a GPU for each entry of a list. The user has said how many there are, so they need not be found.
func asWritten(found []gpu, entries []string) (all []gpu) {
	for _, entry := range entries {
		g := gpu{id: entry, model: commonModel(found)}
		if i := lookUp(found, entry); i >= 0 {
			g = found[i].namedAs(entry)
		}
		all = append(all, g)
	}
	return all
}

// bestFirst orders the GPUs for a user who wants only some. The card that drives a workstation's display often comes
// first on the bus, and has the least memory.
func bestFirst(ctx context.Context, o *Options, found []gpu) []gpu {
	if o.GPUs >= len(found) {
		return found
	}
	memory := map[string]int64{}
	if found[0].card != "" && commonModel(found) == "" {
		uses, _ := ReadGPUs(ctx, o.SMI, o.SMITimeout) // without them the bus decides
		for _, use := range uses {
			memory[use.ID] = use.MemoryTotal
		}
	}
	rank := func(g gpu) int64 {
		if g.isBuiltIn {
			return -1
		}
		return memory[g.card]
	}
	return slices.SortedStableFunc(slices.Values(found), func(a, b gpu) int { return cmp.Compare(rank(b), rank(a)) })
}

// padded adds numbered GPUs until there are n.
func padded(found []gpu, n int) []gpu {
	all, model := slices.Clone(found), commonModel(found)
	for len(all) < n {
		id := strconv.Itoa(len(all))
		all = append(all, gpu{id: id, alias: id, model: model})
	}
	return all
}

// commonModel returns the model of some GPUs, or "" if they differ.
func commonModel(gpus []gpu) string {
	if len(gpus) == 0 || slices.ContainsFunc(gpus, func(g gpu) bool { return g.model != gpus[0].model }) {
		return ""
	}
	return gpus[0].model
}
