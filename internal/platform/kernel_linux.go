package platform

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	bootClock   = unix.CLOCK_BOOTTIME
	ioctlUnread = unix.TIOCINQ
	// clockTick is the unit of Process.Start.
	clockTick = 10 * time.Millisecond
)

// proc is where procfs is. The tests of the POSIX side cover /proc, but leave it within reach of the functions
// that stand in for those of macOS.
var proc = func() string {
	const covered = "/proc/covered"
	if !IsLinux && unix.Access(covered, unix.F_OK) == nil {
		return covered
	}
	return "/proc"
}()

// LookUp describes a process.
func LookUp(pid int) (Process, error) {
	b, err := os.ReadFile(fmt.Sprintf("%s/%d/stat", proc, pid))
	if err != nil {
		return Process{}, err
	}
	// These are numbers of fields in proc_pid_stat(5).
	const (
		state  = 3
		parent = 4
		group  = 5
		flags  = 9
		start  = 22
		caught = 34
	)
	const exiting = 0x4 // PF_EXITING
	// The name is in parentheses and may have any character itself.
	from := bytes.IndexByte(b, '(')
	to := bytes.LastIndexByte(b, ')')
	fields := strings.Fields(string(b[to+1:]))
	if from < 0 || to < from || len(fields) <= caught-state {
		return Process{}, fmt.Errorf("the status of process %d is %q", pid, b)
	}
	number := func(field int) int64 {
		n, _ := strconv.ParseInt(fields[field-state], 10, 64)
		return n
	}
	return Process{
		PID: pid, Parent: int(number(parent)), Group: int(number(group)), Start: number(start),
		Name: string(b[from+1 : to]), Exiting: number(flags)&exiting != 0, caught: uint64(number(caught)),
	}, nil
}

// Processes lists all that can be seen. See also SeesOwnProcesses.
func Processes() Table {
	all := Table{}
	for _, pid := range PIDs() {
		if p, err := LookUp(pid); err == nil {
			all[pid] = p
		}
	}
	return all
}

// PIDs returns the IDs of Processes, at less cost.
func PIDs() []int { return numbersIn(proc) }

// SeesOwnProcesses reports whether the IDs of Processes are those of this process's namespace.
func SeesOwnProcesses() bool {
	shown, _ := os.Readlink(proc + "/self")
	return shown == strconv.Itoa(os.Getpid())
}

// loadavg is a descriptor that stays open, or -1. A worker reads it after nearly every task.
var loadavg = sync.OnceValue(func() int {
	fd, _ := unix.Open(proc+"/loadavg", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	return fd
})

// Now returns this moment.
func Now() Moment {
	now := SinceBoot()
	var buf [128]byte
	n, _ := unix.Pread(loadavg(), buf[:], 0)
	load := buf[:max(n, 0)] // its last field is the newest process ID
	last, _ := strconv.Atoi(string(bytes.TrimSpace(load[bytes.LastIndexByte(load, ' ')+1:])))
	return Moment{time: int64(now / clockTick), lastPID: last}
}

// Command returns the program and the arguments of a process. Each is empty if it cannot be read.
func Command(pid int) (program string, args []string) {
	program, _ = os.Readlink(fmt.Sprintf("%s/%d/exe", proc, pid))
	line, _ := os.ReadFile(fmt.Sprintf("%s/%d/cmdline", proc, pid))
	if len(line) == 0 {
		return program, nil
	}
	return program, strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
}

// OpenProgramOf opens the program of another process. macOS cannot, so this does not look below a cover.
func OpenProgramOf(pid int) (*os.File, error) { return os.Open(fmt.Sprintf("/proc/%d/exe", pid)) }

// FilePathOf is a path to an open file of another process. macOS has none, so this does not look below a cover.
func FilePathOf(pid, fd int) (string, error) { return fmt.Sprintf("/proc/%d/fd/%d", pid, fd), nil }

// NameOf returns the path that an open file has or last had. If that is not known, it is f.Name.
func NameOf(f *os.File) string {
	name, _ := os.Readlink(fmt.Sprintf("%s/self/fd/%d", proc, f.Fd()))
	return cmp.Or(strings.TrimSuffix(name, " (deleted)"), f.Name())
}

// BootID names the time from the machine's start to its stop. It is "" if that is not known.
func BootID() string {
	id, _ := os.ReadFile(proc + "/sys/kernel/random/boot_id")
	return string(bytes.TrimSpace(id))
}

// InstalledMemory is the size of the machine's memory in bytes.
func InstalledMemory() (int64, error) {
	var info unix.Sysinfo_t
	err := unix.Sysinfo(&info)
	return int64(info.Totalram) * int64(info.Unit), err
}

func punchHole(fd int, offset, size int64) error {
	return unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, size)
}

// networkTypes are the types of file systems that other hosts may have mounted too.
var networkTypes = []uint32{
	unix.NFS_SUPER_MAGIC, unix.SMB_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.CEPH_SUPER_MAGIC,
	unix.AFS_SUPER_MAGIC, unix.AFS_FS_MAGIC, unix.OCFS2_SUPER_MAGIC, unix.FUSE_SUPER_MAGIC,
	0x0bd00bd0, // Lustre
	0x47504653, // GPFS
	0x19830326, // BeeGFS
	0xaad7aaea, // PanFS
	0x01161970, // GFS2
	0x18031977, // WekaFS
}

// IsNetwork reports whether other hosts may have mounted a file system too.
func IsNetwork(st *unix.Statfs_t) bool { return slices.Contains(networkTypes, uint32(st.Type)) }

func caller(fd int) (pid, uid int, err error) {
	cred, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, 0, err
	}
	return int(cred.Pid), int(cred.Uid), nil
}

// Opener names the program that opens an address in a browser, and says whether there is a screen for that.
func Opener() (program string, hasScreen bool) {
	return "xdg-open", os.Getenv("DISPLAY")+os.Getenv("WAYLAND_DISPLAY")+os.Getenv("BROWSER") != ""
}

// IsInMemory reports whether the files of a directory take memory instead of room on a disk.
func IsInMemory(dir string) bool {
	var st unix.Statfs_t
	return unix.Statfs(dir, &st) == nil && st.Type == unix.TMPFS_MAGIC
}

// SendingOf describes a TCP socket. It reports false for any other, and unless the connection is established.
func SendingOf(fd uintptr) (Sending, bool) {
	const established = 1 // TCP_ESTABLISHED
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil || info.State != established {
		return Sending{}, false
	}
	backlog, err := unix.IoctlGetUint32(int(fd), unix.SIOCOUTQ)
	return Sending{
		Backlog: int(backlog), Segment: int(info.Snd_mss), RoundTrip: time.Duration(info.Rtt) * time.Microsecond,
	}, err == nil
}
