package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// nvidiaGPUs lists NVIDIA's GPUs. It prefers nvidia-smi, because the driver's files list all GPUs of the host, even
// those that a container or a device control group does not let this process open. The warning says why the list may be
// wrong.
func (r root) nvidiaGPUs(ctx context.Context, o *Options) (found []gpu, warning string) {
	listing, err := askTool(ctx, o.SMITimeout, o.SMI, "-L")
	found = parseSMI(listing)
	switch {
	case o.SMI == "", errors.Is(err, exec.ErrNotFound):
		return r.driverGPUs(), ""
	case err == nil, strings.HasPrefix(listing, "No devices"): // as in a Slurm job that was given no GPU
		return found, ""
	case len(found) > 0:
		return found, fmt.Sprintf("nvidia-smi -L failed (%v), so only the %d GPUs it listed count", err, len(found))
	}
	found = r.driverGPUs()
	return found, fmt.Sprintf("nvidia-smi -L failed (%v), so the %d GPUs in "+nvidiaDir+" count, even if broken "+
		"or split by MIG: fix the driver, or give --num-gpus and CUDA_VISIBLE_DEVICES", err, len(found))
}

// askTool returns what a program prints, also if it fails or is killed for taking too long.
func askTool(ctx context.Context, timeout time.Duration, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no answer within %s", timeout))
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.WaitDelay = 100 * time.Millisecond
	out, err := cmd.Output()
	return string(out), cmp.Or(context.Cause(ctx), err)
}

// The lines of nvidia-smi -L. MIG instances follow their GPU.
var (
	smiGPU = regexp.MustCompile(`^GPU \d+: (.*) \(UUID: (GPU-[0-9a-fA-F-]+)\)`)
	smiMIG = regexp.MustCompile(`^\s+MIG .*\(UUID: (MIG-[^)\s]+)\)`)
)

// parseSMI parses the output of nvidia-smi -L. A GPU that is partitioned (Multi-Instance GPU, MIG) is listed as its
// instances, since a process cannot use it whole.
func parseSMI(listing string) []gpu {
	var all []gpu
	for line := range strings.Lines(listing) {
		if m := smiGPU.FindStringSubmatch(line); m != nil {
			all = append(all, gpu{id: m[2], model: nvidiaModel(m[1])})
		}
		m := smiMIG.FindStringSubmatch(line)
		if m == nil || len(all) == 0 {
			continue
		}
		last := &all[len(all)-1]
		if IsMIG(last.id) {
			all = append(all, gpu{id: m[1], model: last.model})
		} else {
			last.id = m[1]
		}
	}
	return all
}

// IsMIG reports whether a GPU's ID names a MIG instance. CUDA has no number for those.
func IsMIG(id string) bool { return strings.HasPrefix(id, "MIG-") }

var capitalsAndDigits = regexp.MustCompile(`^[A-Z\d]*`)

// nvidiaModel gives a product the name that programs know from Ray. After the brand, it takes the
// words in capitals up to the number: "NVIDIA A100-SXM4-40GB" is an A100, and "NVIDIA RTX 6000 Ada
// Generation" an RTX-6000. Any other name stays whole, as GeForce-RTX-4090 does.
func nvidiaModel(name string) string {
	words := strings.Fields(name)
	for i := 1; i < len(words); i++ {
		head := capitalsAndDigits.FindString(words[i])
		if strings.ContainsAny(head, "0123456789") {
			return strings.Join(append(words[1:i], head), "-")
		}
		if head != words[i] {
			break
		}
	}
	return strings.TrimPrefix(strings.Join(words, "-"), "NVIDIA-")
}

// driverGPUs reads what NVIDIA's driver shows in /proc, one directory for each
// GPU named by its place on the bus. CUDA's numbers follow that order when
// CUDA_DEVICE_ORDER is PCI_BUS_ID, so GPUs are named by UUID where it is known.
func (r root) driverGPUs() []gpu {
	dirs, err := os.ReadDir(filepath.Join(string(r), nvidiaDir, "gpus"))
	if err != nil {
		return nil
	}
	var all []gpu
	for i, d := range dirs { // ReadDir sorts by name, which is by bus
		g := gpu{id: strconv.Itoa(i)}
		for line := range strings.Lines(r.read(nvidiaDir, "gpus", d.Name(), "information")) {
			key, value, _ := strings.Cut(line, ":")
			value = strings.TrimSpace(value)
			switch {
			case key == "Model":
				g.model = nvidiaModel(value)
			case key == "GPU UUID" && uuidPattern.MatchString(value):
				g.id = value
			}
		}
		all = append(all, g)
	}
	return all
}

// uuidPattern is a GPU's UUID; the driver shows question marks until it has been
// used once.
var uuidPattern = regexp.MustCompile(`^GPU-[0-9a-fA-F-]+$`)
