package cell

import (
	"fmt"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Bits of a thread's credentials (PR_SET_SECUREBITS), each with its lock.
const (
	rootIsNobody  = 1<<0 | 1<<1 // executing a program as user 0 gives no capabilities
	capsUntilExec = 1<<2 | 1<<3 // capabilities survive a change of user, until exec
)

// restrict applies to the calling thread the restrictions that workers inherit. The goroutine must
// stay locked to it.
func (p *Plan) restrict() error {
	if p.Confined {
		if err := dropCapabilities(); err != nil {
			return fmt.Errorf("take capabilities from workers: %w", err)
		}
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("no new privileges: %w", err)
	}
	if p.Confined {
		if err := filter(p.Namespaces && p.User == Same); err != nil {
			return fmt.Errorf("filter system calls: %w", err)
		}
	}
	return p.landlock()
}

// dropCapabilities makes programs that the thread executes start without capabilities, even as
// root. The thread keeps its own until the exec, so a program that only root may execute can still
// run as another user.
func dropCapabilities() error {
	if Can(unix.CAP_SETPCAP) {
		if err := unix.Prctl(unix.PR_SET_SECUREBITS, rootIsNobody|capsUntilExec, 0, 0, 0); err != nil {
			return err
		}
	}
	return unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0)
}

// Can reports whether this process has all of these capabilities.
func Can(capabilities ...int) bool {
	hdr := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var data [2]unix.CapUserData
	if err := unix.Capget(&hdr, &data[0]); err != nil {
		return false
	}
	for _, c := range capabilities {
		if data[c/32].Effective&(1<<(c%32)) == 0 {
			return false
		}
	}
	return true
}

// x32 marks the system calls of that variant of amd64.
const x32 = 1 << 30

// calls are the numbers of the filtered system calls, by architecture. 32-bit programs use different
// numbers.
var calls = map[string][]struct{ arch, prlimit, pivotRoot, setns uint32 }{
	"amd64": {
		{unix.AUDIT_ARCH_X86_64, 302, 155, 308},
		{unix.AUDIT_ARCH_X86_64, 302 | x32, 155 | x32, 308 | x32},
		{unix.AUDIT_ARCH_I386, 340, 217, 346},
	},
	"arm64": {{unix.AUDIT_ARCH_AARCH64, 261, 41, 268}, {unix.AUDIT_ARCH_ARM, 369, 218, 375}},
}

// Offsets in what the kernel gives a filter (struct seccomp_data). On both machines
// the lower half of an argument comes first.
const (
	atNumber = 0
	atArch   = 4
	atArgs   = 16
)

// filter lets prlimit64 set only the caller's own limits. It can change other processes of the same
// user, and neither Landlock nor the ptrace rules stop it. If anchored is set, filter also refuses
// the calls that leave the cell's mounts behind, after which their mount points could be renamed.
func filter(anchored bool) error {
	load := func(at uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: at}
	}
	unless := func(k uint32, skip uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: k, Jf: skip}
	}
	when := func(k uint32, skip uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: k, Jt: skip}
	}
	end := func(k uint32) unix.SockFilter { return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: k} }
	var code []unix.SockFilter
	for _, c := range calls[runtime.GOARCH] {
		code = append(code,
			load(atArch), unless(c.arch, 9),
			load(atNumber), unless(c.prlimit, 7),
			load(atArgs), when(0, 5), // allow pid 0, the caller
			load(atArgs+16), unless(0, 2), // allow if the new limits are NULL
			load(atArgs+20), when(0, 1),
			end(unix.SECCOMP_RET_ERRNO|uint32(unix.EPERM)),
		)
		if anchored {
			code = append(code,
				load(atArch), unless(c.arch, 4),
				load(atNumber), when(c.pivotRoot, 1), unless(c.setns, 1),
				end(unix.SECCOMP_RET_ERRNO|uint32(unix.EPERM)),
			)
		}
	}
	if len(code) == 0 {
		return nil // no filter on other architectures
	}
	code = append(code, end(unix.SECCOMP_RET_ALLOW))
	prog := unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
	return unix.Prctl(unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&prog)), 0, 0)
}
