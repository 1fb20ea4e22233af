package machine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/cgroup"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/shmem"
)

// Finding is the result of one check of 'raygo-peer doctor'. Name says what was checked, Value what was found, and OK
// is false if that is a problem.
type Finding struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"`
	Value  string `json:"value"`
	Advice string `json:"advice,omitempty"` // what to do when it is not OK
}

// enoughFiles is enough file descriptors for a peer with many workers and drivers. Each worker
// takes three.
const enoughFiles = 4096

// Doctor looks at everything that decides what a peer can do here. It measures the disk of the
// user's home.
func Doctor(ctx context.Context) []Finding {
	home, err := os.UserHomeDir()
	if err != nil {
		home = os.TempDir()
	}
	return DoctorFor(ctx, home)
}

// DoctorFor is Doctor for a peer that writes to these directories, which need not exist yet.
func DoctorFor(ctx context.Context, dirs ...string) []Finding {
	r := root("/")
	m, err := Detect(ctx, Options{GPUs: -1})
	report := launch.Probe(ctx)
	out := slices.Concat([]Finding{cores(m), gpus(m)}, gpusLeftOut(m), []Finding{memory(m, err)}, r.lockedMemory())
	if platform.IsLinux {
		out = append(out, sharedMemory(), memfd(), hugePages(), r.cgroup2(), landlockFinding(report),
			namespaces(report))
	} else {
		out = append(out, sparseFiles())
	}
	out = append(out, loopback(ctx), clock(m), isolation(report))
	for _, dir := range dirs {
		out = append(out, disk(dir))
	}
	return append(out, files())
}

func cores(m Machine) Finding { return Finding{"cores", true, fmt.Sprintf("%g", m.CPUs), ""} }

// gpus lists the GPUs, and checks that isolated tasks can use them. Having none is no problem.
func gpus(m Machine) Finding {
	if m.GPUWarning != "" {
		return Finding{"GPUs", false, fmt.Sprint(len(m.GPUIDs)), m.GPUWarning}
	}
	if len(m.GPUIDs) == 0 {
		return Finding{"GPUs", true, "none", "if the machine has GPUs: load their driver, or give --num-gpus"}
	}
	f := Finding{"GPUs", true, fmt.Sprintf("%d (%s)", len(m.GPUIDs), strings.Join(m.GPUIDs, ", ")), ""}
	if lacksUVM() {
		f.OK, f.Value = false, f.Value+", but no /dev/nvidia-uvm"
		f.Advice = "a peer runs nvidia-modprobe -u -c 0 when it starts; if that fails, run it as root"
	}
	return f
}

// gpusLeftOut has a line for each GPU that a peer would not offer. That is usually as it should be.
func gpusLeftOut(m Machine) (all []Finding) {
	for _, g := range m.GPUsLeftOut {
		all = append(all, Finding{
			"GPU left out", true, g.Device + ": " + g.Why, "to offer it all the same, give --num-gpus",
		})
	}
	return all
}

// lockedMemory checks that tasks may pin memory for InfiniBand, on a machine that has an adapter.
func (r root) lockedMemory() []Finding {
	const name = "locked memory"
	adapters, _ := os.ReadDir(filepath.Join(string(r), "sys/class/infiniband")) // none without that driver
	if len(adapters) == 0 {
		return nil
	}
	var lim unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_MEMLOCK, &lim); err != nil {
		return []Finding{{name, false, err.Error(), ""}}
	}
	if lim.Cur == unix.RLIM_INFINITY {
		return []Finding{{name, true, "unlimited", ""}}
	}
	return []Finding{{
		name, false, size(int64(lim.Cur)) + ", with InfiniBand",
		"NCCL and MPI need it unlimited: ulimit -l unlimited, LimitMEMLOCK=infinity in the peer's unit, " +
			"or --ulimit memlock=-1 for a container",
	}}
}

// memory checks that there is enough memory. err is the error of Detect.
func memory(m Machine, err error) Finding {
	if err != nil {
		return Finding{"memory", false, err.Error(), memoryAdvice}
	}
	const least = 512 << 20
	return Finding{
		"memory", m.Memory >= least, size(m.Memory),
		advise(m.Memory < least, "less than 512 MiB: give --memory and --object-store-memory"),
	}
}

// sharedMemory describes /dev/shm. It is never a problem, because raygo does not use it.
func sharedMemory() Finding {
	d, err := DiskUsage("/dev/shm")
	if err != nil {
		return Finding{
			"shared memory", true, "no /dev/shm", "raygo uses memory files instead; other programs may want /dev/shm",
		}
	}
	return Finding{
		"shared memory", true, fmt.Sprintf("/dev/shm %s, %s free (not used by raygo)", size(d.Total), size(d.Free)), "",
	}
}

// memfd checks that a large sparse file can be made in memory, as the object store needs.
func memfd() Finding {
	const advice = "objects need memfd_create and a sparse file of 1 TiB: " +
		"allow both in the container's seccomp profile, and lift the limit of file size (ulimit -f)"
	if err := tryArena(); err != nil {
		return Finding{"memory files", false, err.Error(), advice}
	}
	return Finding{"memory files", true, "memfd works", ""}
}

// sparseFiles is memfd for the POSIX side.
func sparseFiles() Finding {
	if err := tryArena(); err != nil {
		return Finding{"memory files", false, err.Error(), "objects need a sparse file of 1 TiB in TMPDIR"}
	}
	return Finding{"memory files", true, "sparse temporary files work", ""}
}

func tryArena() error {
	f, err := platform.SharedFile("doctor", 1<<40)
	if err != nil {
		return err
	}
	return f.Close()
}

// hugePages checks whether the object store can get huge pages.
func hugePages() Finding {
	f, err := platform.SharedFile("doctor", shmem.HugePage)
	if err == nil {
		err = errors.Join(shmem.MakeHuge(f, 0, shmem.HugePage), f.Close())
	}
	if err != nil {
		return Finding{"huge pages", false, err.Error(), "large objects are faster with Linux 6.1 or later, unless " +
			"/sys/kernel/mm/transparent_hugepage/shmem_enabled says deny"}
	}
	return Finding{"huge pages", true, "available", ""}
}

// cgroup2 says whether tasks are held to the memory that they ask for.
func (r root) cgroup2() Finding {
	f := Finding{Name: "cgroup v2"}
	dir, err := cgroup.Find(string(r))
	const without = "; without it a task is killed only when the machine runs out of memory"
	switch {
	case err == nil:
		f.OK, f.Value = true, "memory limits of tasks are enforced, in "+dir
	case errors.Is(err, cgroup.ErrNone):
		f.Value, f.Advice = "not mounted", "boot with systemd.unified_cgroup_hierarchy=1"+without
	case errors.Is(err, cgroup.ErrNoMemory):
		f.Value, f.Advice = "without the memory controller",
			"boot with systemd.unified_cgroup_hierarchy=1, and give the peer's unit Delegate=yes"+without
	default:
		f.Value = "not delegated: " + dir
		f.Advice = "give the peer's unit Delegate=yes, or start it with: systemd-run --user --scope -p Delegate=yes " +
			"raygo-peer …; in a container, mount /sys/fs/cgroup writable" + without
	}
	return f
}

func landlockFinding(r launch.Report) Finding {
	if r.LandlockABI == 0 {
		return Finding{
			"Landlock", false, "none", "a kernel of 5.13 or later with lsm=landlock among its boot parameters",
		}
	}
	return Finding{"Landlock", true, fmt.Sprintf("version %d", r.LandlockABI), ""}
}

// namespaces checks whether jobs can get Linux namespaces of their own.
func namespaces(r launch.Report) Finding {
	const name = "namespaces"
	for _, m := range r.Missing {
		if m.Tier == launch.TierNamespaces {
			return Finding{
				name, false,
				m.Why.Error(),
				"sysctl user.max_user_namespaces above 0, kernel.unprivileged_userns_clone=1 (Debian), " +
					"kernel.apparmor_restrict_unprivileged_userns=0 or a profile (Ubuntu); " +
					"in a container allow clone with CLONE_NEWUSER",
			}
		}
	}
	if !r.Namespaces { // the tier user does without them
		return Finding{
			name, false, "none: jobs share process IDs and /dev/shm",
			"give the peer CAP_SYS_ADMIN; in a container also allow it to mount",
		}
	}
	return Finding{name, true, "processes, mounts and shared memory of each job's own", ""}
}

// loopback checks that a TCP connection over 127.0.0.1 works.
func loopback(ctx context.Context) Finding {
	const name = "ports"
	var cfg net.ListenConfig
	l, err := cfg.Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return Finding{name, false, err.Error(), "bring loopback up: ip link set lo up"}
	}
	defer l.Close()
	var d net.Dialer
	c, err := d.DialContext(ctx, "tcp", l.Addr().String())
	if err != nil {
		return Finding{name, false, err.Error(), "let connections to 127.0.0.1 through the firewall"}
	}
	_ = c.Close()
	return Finding{name, true, "loopback works; other machines were not tried", ""}
}

// clock checks that the time of day is plausible and does not jump. It asks no time server.
func clock(m Machine) Finding {
	const name = "clock"
	const advice = "set the clock and keep it with NTP: times of events and certificates need it"
	if err := clockError(time.Now(), m.Boot); err != nil {
		return Finding{name, false, err.Error(), advice}
	}
	a := time.Now()
	time.Sleep(2 * time.Millisecond) // what is measured is the clock itself
	b := time.Now()
	if mono, wall := b.Sub(a), b.Round(0).Sub(a.Round(0)); (mono - wall).Abs() > 100*time.Millisecond {
		return Finding{name, false, fmt.Sprintf("the time of day moves by %s while %s pass", wall, mono), advice}
	}
	return Finding{name, true, time.Now().UTC().Format(time.RFC3339) + " (not compared with the network)", ""}
}

// Tiers are the ways in which tasks can be isolated, the strongest first.
func Tiers() []launch.Tier { return launch.Tiers }

// isolation reports the tier that a peer would use here. One below namespaces is a problem.
func isolation(r launch.Report) Finding {
	if !platform.IsLinux {
		return Finding{"isolation tier", true, string(r.Tier) + "; runs no other member's job, which needs Linux", ""}
	}
	f := Finding{Name: "isolation tier", OK: r.Tier.AtLeast(launch.TierNamespaces), Value: string(r.Tier)}
	if own := r.ForOwn(""); own != r.Tier {
		f.Value += "; " + string(own) + " for your own jobs"
	}
	if !f.OK {
		f.Advice = "see namespaces; or run the peer as root, or for one user's programs alone"
	}
	return f
}

// disk checks that dir, or its nearest parent that exists, is writable and on a disk that is not nearly full.
func disk(dir string) Finding {
	nearest := dir
	for unix.Access(nearest, unix.F_OK) != nil && nearest != filepath.Dir(nearest) {
		nearest = filepath.Dir(nearest)
	}
	if err := unix.Access(nearest, unix.W_OK); err != nil {
		return Finding{"disk", false, fmt.Sprintf("cannot write to %s: %v", nearest, err), "give another --data-dir"}
	}
	d, err := DiskUsage(nearest)
	if err != nil {
		return Finding{"disk", false, err.Error(), "give a data directory with --data-dir"}
	}
	full := d.Used() > 0.95
	return Finding{
		"disk", !full, fmt.Sprintf("%s of %s free at %s", size(d.Free), size(d.Total), dir),
		advise(full, "spilling stops at 95 %: free some space or choose another --spill-dir"),
	}
}

// files checks the hard limit on open files.
func files() Finding {
	var lim unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &lim); err != nil {
		return Finding{"open files", false, err.Error(), ""}
	}
	if !platform.IsLinux { // macOS calls the hard limit infinite. Go has raised the soft one as far as it goes.
		lim.Max = lim.Cur
	}
	few := lim.Max < enoughFiles
	return Finding{
		"open files",
		!few, fmt.Sprint(lim.Max), advise(few, fmt.Sprintf("raise the hard limit: ulimit -Hn %d", enoughFiles)),
	}
}

// advise returns the advice what if when is true, and "" otherwise.
func advise(when bool, what string) string {
	if when {
		return what
	}
	return ""
}

// size writes bytes for people.
func size(n int64) string {
	const unit = 1024
	v, i := float64(n), 0
	for names := 4; v >= unit && i < names; i++ {
		v /= unit
	}
	return fmt.Sprintf("%.4g %s", v, []string{"B", "KiB", "MiB", "GiB", "TiB"}[i])
}
