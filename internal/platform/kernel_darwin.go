package platform

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	bootClock = unix.CLOCK_MONOTONIC_RAW // unlike Linux's, it goes on while the machine sleeps

	ioctlUnread = 0x4004667f // FIONREAD
	stateZombie = 5          // SZOMB
	flagExiting = 0x2000     // P_WEXIT
)

// LookUp describes a process.
func LookUp(pid int) (Process, error) {
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	if err != nil {
		return Process{}, fmt.Errorf("look at process %d: %w", pid, err)
	}
	return processOf(info), nil
}

// Processes lists all that can be seen.
func Processes() Table {
	all := Table{}
	infos, _ := unix.SysctlKinfoProcSlice("kern.proc.all")
	for i := range infos {
		p := processOf(&infos[i])
		all[p.PID] = p
	}
	delete(all, 0) // the kernel; to kill(2) that number means the caller's group
	return all
}

// PIDs returns the IDs of Processes.
func PIDs() []int { return slices.Collect(maps.Keys(Processes())) }

func processOf(info *unix.KinfoProc) Process {
	p := &info.Proc
	return Process{
		PID: int(p.P_pid), Parent: int(info.Eproc.Ppid), Group: int(info.Eproc.Pgid), Start: p.P_starttime.Nano(),
		Name:    unix.ByteSliceToString(p.P_comm[:]),
		Exiting: p.P_stat == stateZombie || p.P_flag&flagExiting != 0,
		caught:  uint64(p.P_sigcatch),
	}
}

// SeesOwnProcesses is true, since there are no namespaces.
func SeesOwnProcesses() bool { return true }

// Now returns this moment.
func Now() Moment {
	var now unix.Timeval
	_ = unix.Gettimeofday(&now) // package time may have a virtual clock
	return Moment{time: now.Nano()}
}

// Command returns the program and the arguments of a process. Each is empty if it cannot be read.
func Command(pid int) (program string, args []string) {
	// The answer has the count of arguments, the program's path, zeros, the arguments and the environment.
	b, err := unix.SysctlRaw("kern.procargs2", pid)
	if err != nil || len(b) < 4 {
		return "", nil
	}
	count := int(binary.NativeEndian.Uint32(b))
	program, rest, _ := strings.Cut(string(b[4:]), "\x00")
	args = strings.Split(strings.TrimLeft(rest, "\x00"), "\x00")
	return program, args[:min(count, len(args))]
}

var errNoReach = fmt.Errorf("%w: macOS does not show the files of another process", errors.ErrUnsupported)

// OpenProgramOf fails. A process has to send its program.
func OpenProgramOf(int) (*os.File, error) { return nil, errNoReach }

// FilePathOf fails. A process has to send its file.
func FilePathOf(_, _ int) (string, error) { return "", errNoReach }

// NameOf returns the path that an open file has or last had. If that is not known, it is f.Name.
func NameOf(f *os.File) string {
	var path [unix.PathMax]byte
	if fcntl(int(f.Fd()), unix.F_GETPATH, unsafe.Pointer(&path)) != nil {
		return f.Name()
	}
	return unix.ByteSliceToString(path[:])
}

// fcntl makes a call whose argument is a pointer. Package unix takes it as a number, so its target must not move.
func fcntl(fd, command int, argument unsafe.Pointer) error {
	var pin runtime.Pinner
	pin.Pin(argument)
	defer pin.Unpin()
	_, err := unix.FcntlInt(uintptr(fd), command, int(uintptr(argument)))
	return err
}

func executedPath() (string, error) { return os.Executable() }

// BootID names the time from the machine's start to its stop. It is "" if that is not known.
func BootID() string {
	id, _ := unix.Sysctl("kern.bootsessionuuid")
	return id
}

// InstalledMemory is the size of the machine's memory in bytes.
func InstalledMemory() (int64, error) {
	size, err := unix.SysctlUint64("hw.memsize")
	return int64(size), err
}

// hasHoles reports whether a directory can have sparse files. HFS+ and exFAT would fill the disk with zeros.
func hasHoles(dir string) bool {
	var st unix.Statfs_t
	return unix.Statfs(dir, &st) == nil && unix.ByteSliceToString(st.Fstypename[:]) == "apfs"
}

func punchHole(fd int, offset, size int64) error {
	hole := struct { // fpunchhole_t
		flags, reserved uint32
		offset, length  int64
	}{offset: offset, length: size}
	return fcntl(fd, unix.F_PUNCHHOLE, unsafe.Pointer(&hole))
}

// IsNetwork reports whether other hosts may have mounted a file system too.
func IsNetwork(st *unix.Statfs_t) bool { return st.Flags&unix.MNT_LOCAL == 0 }

func caller(fd int) (pid, uid int, err error) {
	cred, err := unix.GetsockoptXucred(fd, unix.SOL_LOCAL, unix.LOCAL_PEERCRED)
	if err != nil {
		return 0, 0, err
	}
	pid, err = unix.GetsockoptInt(fd, unix.SOL_LOCAL, unix.LOCAL_PEERPID)
	return pid, int(cred.Uid), err
}

// Opener names the program that opens an address in a browser, and says whether there is a screen for that.
func Opener() (program string, hasScreen bool) { return "open", os.Getenv("SSH_CONNECTION") == "" }

// IsInMemory is false, since macOS keeps temporary files on its disk.
func IsInMemory(string) bool { return false }

// SendingOf describes a TCP socket. It reports false for any other, and unless the connection is established.
func SendingOf(fd uintptr) (Sending, bool) {
	const established = 4 // TCPS_ESTABLISHED
	info, err := unix.GetsockoptTCPConnectionInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_CONNECTION_INFO)
	if err != nil || info.State != established {
		return Sending{}, false
	}
	return Sending{
		Backlog: int(info.Snd_sbbytes), Segment: int(info.Maxseg),
		RoundTrip: time.Duration(info.Srtt) * time.Millisecond,
	}, true
}
