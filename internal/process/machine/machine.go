package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// earliest is the earliest plausible date. A clock that is before it has not been set.
var earliest = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

// Options change what Detect finds. The zero value finds everything but
// GPUs.
type Options struct {
	// Root is the root of the file system to look at. Default: "/". Tests give
	// trees of their own.
	Root string
	// CPUs overrides the number found when it is above 0.
	CPUs float64
	// GPUs is how many to offer. If fewer are found, the rest get numbers as IDs. Negative: as many
	// as found. The zero value offers none.
	GPUs int
	// Resources are the custom resources that the peer declares.
	Resources map[string]float64
	// Env looks up the variables by which a user or Slurm allots GPUs, CPUs and memory. Default: this
	// process's own when Root is "/", otherwise none.
	Env func(name string) (value string, set bool)
	// SMI is the program that lists NVIDIA's GPUs. Default: nvidia-smi from
	// PATH when Root is "/", otherwise none.
	SMI string
	// SMITimeout bounds its run. Default: 25 s, since without persistence mode it wakes each GPU.
	SMITimeout time.Duration
}

// Machine is what a peer can offer.
type Machine struct {
	// CPUs may have a fraction when a control group's quota has. At least 1 is found, so that an
	// ordinary task fits.
	CPUs float64
	// Memory is the bytes this process may use at most.
	Memory int64
	// GPUIDs are the IDs for CUDA_VISIBLE_DEVICES, or for HIP_VISIBLE_DEVICES if GPUVendor is AMD.
	GPUIDs []string
	// GPUAliases has another name for each of them, such as the number that goes with a UUID, or "".
	GPUAliases []string
	// GPUsByBus says that the aliases are numbers, which CUDA takes if CUDA_DEVICE_ORDER is PCI_BUS_ID.
	GPUsByBus bool
	// GPUCards has the UUID of the card of each of them. It is nil unless all are known.
	GPUCards []string
	// GPUsLeftOut are the machine's other GPUs, unless the user has said how many to offer.
	GPUsLeftOut []LeftOut
	// GPUVendor says which of those variables applies.
	GPUVendor Vendor
	// GPUsNamed says that the IDs were chosen by the user, in that variable, or by Slurm.
	GPUsNamed bool
	// GPUModel is the model of all those GPUs, such as A100; "" if they differ or it is unknown.
	GPUModel string
	// GPULimit has variables, as NAME=VALUE, that keep a process to those GPUs where Slurm has set none.
	GPULimit []string
	// GPUWarning says why the GPUs found may not be those that the user expects. It is "" if there is no such doubt.
	GPUWarning string
	// Accelerators has the IDs of the devices behind some custom resources, by resource.
	Accelerators map[string][]string
	// Unnumbered says why a resource that stands for accelerators is not among them.
	Unnumbered []string
	// Platform is like "linux/amd64".
	Platform string
	// Hostname is the machine's name.
	Hostname string
	// Boot is when the machine started, or zero if that is unknown.
	Boot time.Time
	// ClockOK is false when the time of day cannot be right.
	ClockOK bool
}

// Detect inspects the machine. It fails only if something essential cannot be found out.
func Detect(ctx context.Context, o Options) (Machine, error) {
	o.complete()
	r := root(o.Root)
	m := Machine{Platform: runtime.GOOS + "/" + runtime.GOARCH, CPUs: o.CPUs}
	if o.CPUs <= 0 {
		m.CPUs = max(1, r.cpus())
	}
	total, _, err := r.memory()
	if err != nil {
		return m, fmt.Errorf("detect memory: %w", err)
	}
	m.Memory = total
	m.withinAllocation(ctx, &o)
	if err := m.findGPUs(ctx, &o); err != nil {
		return m, err
	}
	m.numberAccelerators(&o)
	if m.Hostname, err = os.Hostname(); err != nil {
		return m, fmt.Errorf("detect hostname: %w", err)
	}
	m.Boot = r.boot()
	m.ClockOK = clockError(time.Now(), m.Boot) == nil
	return m, ctx.Err()
}

// complete fills in the defaults.
func (o *Options) complete() {
	if o.Root == "" {
		o.Root = "/"
	}
	if o.SMI == "" && o.Root == "/" {
		o.SMI = FindSMI()
	}
	if o.Env == nil && o.Root == "/" {
		o.Env = os.LookupEnv
	}
	if o.Env == nil {
		o.Env = func(string) (string, bool) { return "", false }
	}
	if o.SMITimeout == 0 {
		o.SMITimeout = 25 * time.Second
	}
}

// root is the directory under which /proc, /sys and /dev are read. It is "/", except in tests.
type root string

// read gives a file's content without surrounding space, "" when there is none.
func (r root) read(path ...string) string {
	b, err := os.ReadFile(filepath.Join(append([]string{string(r)}, path...)...))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}

// mayOpen returns an error unless this process may use a device. The kernel asks the device control group too. Opening
// the device itself would wake the GPU, which takes seconds.
func (r root) mayOpen(device string) error {
	if err := unix.Access(filepath.Join(string(r), device), unix.R_OK|unix.W_OK); err != nil {
		return fmt.Errorf("cannot open %s: %w", device, err)
	}
	return nil
}

// clockError says what is wrong with the time of day, given when the machine
// started by the same clock.
func clockError(now, boot time.Time) error {
	switch {
	case now.Before(earliest):
		return fmt.Errorf("the clock says %s: it is not set", now.Format(time.DateOnly))
	case !boot.IsZero() && boot.After(now.Add(time.Minute)):
		return errors.New("the boot time is in the future: the clock was set back")
	}
	return nil
}

// Disk is the state of the disk that a path lies on.
type Disk struct {
	// Total and Free are in bytes. Free is what an ordinary user may still write. Blocks that are reserved for root are
	// in neither.
	Total, Free int64
}

// Used is the used share, 0 to 1.
func (d Disk) Used() float64 {
	if d.Total <= 0 {
		return 0
	}
	return 1 - float64(d.Free)/float64(d.Total)
}

// DiskUsage looks at the disk of path, which must exist.
func DiskUsage(path string) (Disk, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return Disk{}, fmt.Errorf("disk of %s: %w", path, err)
	}
	// Blocks kept for root count as used for others.
	free := st.Bavail
	total := st.Blocks - st.Bfree + st.Bavail
	block := uint64(st.Bsize) // 32 bits on some machines, 64 on others
	return Disk{Total: int64(total * block), Free: int64(free * block)}, nil
}
