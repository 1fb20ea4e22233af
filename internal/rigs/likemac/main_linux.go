// Command likemac runs a command on a Linux that lacks some of what macOS lacks. It needs root.
//
//	likemac go test -tags portable ./internal/rigs/behaviours
//
// /proc is covered. Only /dev/fd still works, and the stand-ins for macOS's list of processes find /proc/covered.
// The kernel refuses shared mappings and holes that are not aligned to 16 KiB, memory files, signals at a parent's
// death, and the adoption of orphans.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: likemac COMMAND [ARGUMENT...]")
		os.Exit(2)
	}
	fmt.Fprintln(os.Stderr, "likemac:", become(os.Args[1:]))
	os.Exit(1)
}

func become(command []string) error {
	runtime.LockOSThread() // the mounts and the filter are this thread's
	path, err := exec.LookPath(command[0])
	if err != nil {
		return err
	}
	if err := coverProc(); err != nil {
		return fmt.Errorf("cover /proc: %w", err)
	}
	if err := refuseCalls(); err != nil {
		return fmt.Errorf("filter system calls: %w", err)
	}
	return syscall.Exec(path, command, append(os.Environ(), "HOST_PROC="+covered)) // gopsutil reads that
}

const covered = "/proc/covered"

func coverProc() error {
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return err
	}
	if err := unix.Mount("", "/", "", unix.MS_PRIVATE|unix.MS_REC, ""); err != nil {
		return err
	}
	if err := unix.Mount("cover", "/proc", "tmpfs", 0, "mode=755,size=64k"); err != nil {
		return err
	}
	return errors.Join(os.Mkdir(covered, 0o755), unix.Mount("proc", covered, "proc", 0, ""),
		os.Mkdir("/proc/self", 0o755), os.Symlink(covered+"/self/fd", "/proc/self/fd"))
}

// A condition is about 32 bits of struct seccomp_data, on a little-endian machine.
type condition struct {
	offset uint32
	jump   uint16
	value  uint32
}

func call(number uint32) condition             { return condition{0, unix.BPF_JEQ, number} }
func argumentIs(index, value uint32) condition { return condition{16 + 8*index, unix.BPF_JEQ, value} }
func argumentHas(index, bits uint32) condition { return condition{16 + 8*index, unix.BPF_JSET, bits} }

const withinPage = 16<<10 - 1

// refused are the calls that fail with EINVAL.
var refused = [][]condition{
	{call(unix.SYS_MMAP), argumentHas(3, unix.MAP_SHARED), argumentHas(5, withinPage)},
	{call(unix.SYS_FALLOCATE), argumentHas(1, unix.FALLOC_FL_PUNCH_HOLE), argumentHas(2, withinPage)},
	{call(unix.SYS_FALLOCATE), argumentHas(1, unix.FALLOC_FL_PUNCH_HOLE), argumentHas(3, withinPage)},
	{call(unix.SYS_MEMFD_CREATE)},
	{call(unix.SYS_PRCTL), argumentIs(0, unix.PR_SET_PDEATHSIG)},
	{call(unix.SYS_PRCTL), argumentIs(0, unix.PR_SET_CHILD_SUBREAPER)},
}

func refuseCalls() error {
	var code []unix.SockFilter
	for _, conditions := range refused {
		for i, c := range conditions {
			toNextRule := uint8(2*(len(conditions)-i) - 1)
			code = append(code, unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: c.offset},
				unix.SockFilter{Code: unix.BPF_JMP | c.jump, K: c.value, Jf: toNextRule})
		}
		code = append(code, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EINVAL)})
	}
	code = append(code, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	program := &unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(program)))
	if errno != 0 {
		return errno
	}
	return nil
}
