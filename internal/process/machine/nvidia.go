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
	"slices"
	"strconv"
	"strings"
	"time"
)

// nvidiaGPUs lists those of NVIDIA's GPUs that this process can use. It prefers nvidia-smi, which has tried them.
func (m *Machine) nvidiaGPUs(ctx context.Context, o *Options) []gpu {
	r := root(o.Root)
	listing, err := askTool(ctx, o.SMITimeout, o.SMI, "-L")
	found, why := parseSMI(listing), "nvidia-smi does not list it"
	var refusal *exec.ExitError
	switch {
	case o.SMI == "", errors.Is(err, exec.ErrNotFound):
		return m.accessibleGPUs(r)
	case strings.HasPrefix(listing, "No devices"): // as in a Slurm job that was given no GPU
	case err == nil && len(found) == 0 && strings.TrimSpace(listing) != "":
		m.GPUWarning = fmt.Sprintf("nvidia-smi -L lists no GPU in a known form (%.200q): give --num-gpus", listing)
	case err == nil:
	case len(found) > 0:
		m.GPUWarning = fmt.Sprintf("nvidia-smi -L failed (%v), so only the %d GPUs it listed count", err, len(found))
	case errors.As(err, &refusal): // CUDA would fail in the same way
		answer, _, _ := strings.Cut(strings.TrimSpace(listing+string(refusal.Stderr)), "\n")
		why = fmt.Sprintf("nvidia-smi -L failed (%v: %.200s)", err, answer)
		m.GPUWarning = why + ", so no GPU of NVIDIA's counts: fix the driver or reboot, or give --num-gpus"
	default:
		found = m.accessibleGPUs(r)
		m.GPUWarning = fmt.Sprintf("nvidia-smi -L failed (%v), so the %d GPUs in "+nvidiaDir+" count, even if broken "+
			"or split by MIG: fix the driver, or give --num-gpus and CUDA_VISIBLE_DEVICES", err, len(found))
		return found
	}
	for _, g := range r.driverGPUs() {
		isListed := slices.ContainsFunc(found, func(listed gpu) bool { return listed.card == g.card })
		if !isListed && (g.card != "" || len(found) == 0) {
			m.leaveOut(g.gpu, why)
		}
	}
	return found
}

// accessibleGPUs lists the GPUs in the driver's files whose device this process may open. Those files have all GPUs of
// the host, also in a container that was given none. CUDA numbers only the GPUs that it can open.
func (m *Machine) accessibleGPUs(r root) (found []gpu) {
	for _, g := range r.driverGPUs() {
		if err := r.mayOpen(g.device); err != nil {
			m.leaveOut(g.gpu, err.Error())
			continue
		}
		g.number = len(found)
		g.alias = strconv.Itoa(g.number)
		g.id = cmp.Or(g.card, g.alias)
		found = append(found, g.gpu)
	}
	return found
}

// FindSMI names nvidia-smi. WSL 2 has it in a directory that the PATH of ssh and of services lacks.
func FindSMI() string {
	const usual, inWSL = "nvidia-smi", "/usr/lib/wsl/lib/nvidia-smi"
	for _, program := range []string{usual, inWSL} {
		if _, err := exec.LookPath(program); err == nil {
			return program
		}
	}
	return usual
}

// lacksUVM reports whether NVIDIA's driver is loaded without the device that CUDA needs, as after a reboot.
func lacksUVM() bool {
	_, driverErr := os.Stat(filepath.Join(nvidiaDir, "gpus"))
	_, deviceErr := os.Stat("/dev/nvidia-uvm")
	return driverErr == nil && deviceErr != nil
}

// PrepareCUDA makes /dev/nvidia-uvm if it is missing. CUDA would do so by the same setuid program, which an isolated
// task cannot run.
func PrepareCUDA(ctx context.Context) error {
	const timeout = 10 * time.Second
	if !lacksUVM() {
		return nil
	}
	_, err := askTool(ctx, timeout, "nvidia-modprobe", "-u", "-c", "0")
	if lacksUVM() {
		return errors.Join(errors.New("/dev/nvidia-uvm is missing: run nvidia-modprobe -u -c 0 as root"), err)
	}
	return nil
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
	smiGPU = regexp.MustCompile(`^GPU \d+: (.*) \(UUID: ((?:GPU-)?[0-9a-fA-F-]+)\)`)
	smiMIG = regexp.MustCompile(`^\s+MIG (\S+).*\(UUID: (MIG-[^)\s]+)\)`)
)

// parseSMI parses the output of nvidia-smi -L. A GPU that is partitioned (Multi-Instance GPU, MIG) is listed as its
// instances, since a process cannot use it whole.
func parseSMI(listing string) []gpu {
	var all []gpu
	card := gpu{number: -1}
	for line := range strings.Lines(listing) {
		if m := smiGPU.FindStringSubmatch(line); m != nil {
			number := card.number + 1
			card = gpu{id: m[2], alias: strconv.Itoa(number), model: nvidiaModel(m[1]), number: number, card: m[2]}
			if !uuidPattern.MatchString(card.id) { // as on a Jetson; the number names the GPU then
				card.id, card.card = card.alias, ""
			}
			all = append(all, card)
		}
		m := smiMIG.FindStringSubmatch(line)
		if m == nil || len(all) == 0 {
			continue
		}
		instance := card
		instance.id, instance.model = m[2], card.model+"-MIG-"+strings.ReplaceAll(m[1], "+", "-")
		if all[len(all)-1] == card {
			all[len(all)-1] = instance
		} else {
			all = append(all, instance)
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

// driversGPU is a GPU that the driver knows, with the file by which a process opens it. Its ID is its UUID or its place
// on the bus.
type driversGPU struct {
	gpu
	device string
}

// driverGPUs reads what NVIDIA's driver shows in /proc: a directory for each GPU, named by its place on the bus.
func (r root) driverGPUs() (all []driversGPU) {
	dirs, _ := os.ReadDir(filepath.Join(string(r), nvidiaDir, "gpus")) // none without that driver
	for i, d := range dirs {                                           // ReadDir sorts by name, which is by bus
		g := driversGPU{gpu: gpu{id: d.Name()}, device: fmt.Sprint("/dev/nvidia", i)}
		for line := range strings.Lines(r.read(nvidiaDir, "gpus", d.Name(), "information")) {
			key, value, _ := strings.Cut(line, ":")
			value = strings.TrimSpace(value)
			switch {
			case key == "Model":
				g.model = nvidiaModel(value)
			case key == "Device Minor":
				g.device = fmt.Sprint("/dev/nvidia", number(value))
			case key == "GPU UUID" && uuidPattern.MatchString(value):
				g.id, g.card = value, value
			}
		}
		all = append(all, g)
	}
	return all
}

// uuidPattern is a GPU's UUID; the driver shows question marks until it has been
// used once.
var uuidPattern = regexp.MustCompile(`^GPU-[0-9a-fA-F-]+$`)
