package machine

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// nvidiaGPUs asks nvidia-smi first: the driver's files list all GPUs of the host, also those that a
// container or a device control group does not let this process open.
func (r root) nvidiaGPUs(ctx context.Context, o *Options) []gpu {
	if listing, answered := askSMI(ctx, o.SMI, o.SMITimeout); answered {
		return parseSMI(listing)
	}
	return r.driverGPUs()
}

// askSMI runs nvidia-smi -L. It is killed when it takes too long, as it does with a broken driver.
func askSMI(ctx context.Context, smi string, timeout time.Duration) (listing string, answered bool) {
	if smi == "" {
		return "", false
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, smi, "-L")
	cmd.WaitDelay = 100 * time.Millisecond
	out, err := cmd.Output()
	// It fails with these words in a Slurm job that was given no GPU.
	return string(out), err == nil || strings.HasPrefix(string(out), "No devices")
}

// The lines of nvidia-smi -L. MIG instances follow their GPU.
var (
	smiGPU = regexp.MustCompile(`^GPU \d+: (.*) \(UUID: (GPU-[0-9a-fA-F-]+)\)`)
	smiMIG = regexp.MustCompile(`^\s+MIG .*\(UUID: (MIG-[^)\s]+)\)`)
)

// parseSMI lists a partitioned GPU as its MIG instances, since a process cannot use it whole.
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

var modelWord = regexp.MustCompile(`\b[A-Z]*\d+[A-Z]*\b`)

// nvidiaModel shortens a product's name: "NVIDIA A100-SXM4-40GB" is an A100, "Tesla T4" a T4.
func nvidiaModel(name string) string { return modelWord.FindString(name) }

// driverGPUs reads what NVIDIA's driver shows in /proc, one directory for each
// GPU named by its place on the bus. CUDA's numbers follow that order when
// CUDA_DEVICE_ORDER is PCI_BUS_ID, so GPUs are named by UUID where it is known.
func (r root) driverGPUs() []gpu {
	dirs, err := os.ReadDir(filepath.Join(string(r), "proc/driver/nvidia/gpus"))
	if err != nil {
		return nil
	}
	var all []gpu
	for i, d := range dirs { // ReadDir sorts by name, which is by bus
		g := gpu{id: strconv.Itoa(i)}
		for line := range strings.Lines(r.read("proc/driver/nvidia/gpus", d.Name(), "information")) {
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
