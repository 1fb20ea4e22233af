//go:build !portable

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

// rootKeeps are the capabilities of Plan.KeepsRoot. None of them gets past a mount or a Landlock
// domain, or into another process.
const rootKeeps uint64 = 1<<unix.CAP_CHOWN | 1<<unix.CAP_DAC_OVERRIDE | 1<<unix.CAP_FOWNER | 1<<unix.CAP_FSETID |
	1<<unix.CAP_KILL | 1<<unix.CAP_SETGID | 1<<unix.CAP_SETUID | 1<<unix.CAP_NET_BIND_SERVICE | 1<<unix.CAP_IPC_LOCK

// confine carries out the plan on the thread that starts workers. The goroutine must stay locked to it.
func (p *Plan) confine() error {
	if p.Namespaces && !p.SharesIPC {
		if err := ownIPC(); err != nil {
			return err
		}
	}
	if p.Namespaces {
		if err := p.hide(); err != nil {
			return err
		}
	}
	return p.restrict()
}

// restrict applies to the calling thread the restrictions that workers inherit. The goroutine must
// stay locked to it.
func (p *Plan) restrict() error {
	if !p.Confined {
		return nil
	}
	if err := p.dropCapabilities(); err != nil {
		return fmt.Errorf("take capabilities from workers: %w", err)
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("no new privileges: %w", err)
	}
	if err := p.filter(); err != nil {
		return fmt.Errorf("filter system calls: %w", err)
	}
	return p.landlock()
}

// TryRestrictions reports whether the kernel takes the restrictions of a confined cell. A sandbox
// such as gVisor may lack one. It tries them on a thread that ends afterwards.
func TryRestrictions(landlock int) error {
	result := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == unix.Getpid() { // the main thread never ends, so hold it while another one tries
			defer runtime.UnlockOSThread()
			result <- TryRestrictions(landlock)
			return
		}
		p := Plan{Confined: true, User: Same, Landlock: landlock}
		result <- p.restrict()
	}()
	return <-result
}

// dropCapabilities makes programs that the thread executes start without capabilities, even as
// root, or with those of KeepsRoot. If the kernel has secure bits, the thread keeps its own until
// the exec, so a program that only root may execute can still run as another user.
func (p *Plan) dropCapabilities() error {
	keep := ^uint64(0)
	switch {
	case p.KeepsRoot:
		keep = rootKeeps
	case unix.Prctl(unix.PR_SET_SECUREBITS, rootIsNobody|capsUntilExec, 0, 0, 0) == nil:
	case p.User == Same: // another user loses them with the change of user
		keep = 0
	}
	hdr := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var data [2]unix.CapUserData
	if err := unix.Capget(&hdr, &data[0]); err != nil {
		return err
	}
	// With no new privileges, an exec gives none beyond the permitted set. The ambient set is
	// emptied along with the inheritable one.
	for i := range data {
		permitted := data[i].Permitted & uint32(keep>>(32*i))
		data[i] = unix.CapUserData{Permitted: permitted, Effective: data[i].Effective & permitted}
	}
	return unix.Capset(&hdr, &data[0])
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
var calls = map[string][]struct{ arch, prlimit, pivotRoot, setns, clone, unshare, clone3 uint32 }{
	"amd64": {
		{unix.AUDIT_ARCH_X86_64, 302, 155, 308, 56, 272, 435},
		{unix.AUDIT_ARCH_X86_64, 302 | x32, 155 | x32, 308 | x32, 56 | x32, 272 | x32, 435 | x32},
		{unix.AUDIT_ARCH_I386, 340, 217, 346, 120, 310, 435},
	},
	"arm64": {
		{unix.AUDIT_ARCH_AARCH64, 261, 41, 268, 220, 97, 435},
		{unix.AUDIT_ARCH_ARM, 369, 218, 375, 120, 337, 435},
	},
}

// Offsets in what the kernel gives a filter (struct seccomp_data). On both machines
// the lower half of an argument comes first.
const (
	atNumber = 0
	atArch   = 4
	atArgs   = 16
)

// filter lets prlimit64 set only the caller's own limits. It can change other processes of the same
// user, and neither Landlock nor the ptrace rules stop it.
//
// Workers of the peer's own user are refused more. They cannot leave the cell's mounts behind, after
// which the mount points could be renamed. They also own the peer's control groups, and two calls
// get around the read-only mount of those. A new cgroup namespace allows a new, writable mount. And
// clone3 starts a child in any group. A filter cannot read the flags of clone3, so that call seems
// to be missing, as in Docker. C libraries then use clone.
func (p *Plan) filter() error {
	load := func(at uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: at}
	}
	unless := func(k uint32, skip uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: k, Jf: skip}
	}
	when := func(k uint32, skip uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: k, Jt: skip}
	}
	unlessSet := func(bit uint32, skip uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: bit, Jf: skip}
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
		if p.User == Same {
			code = append(code,
				load(atArch), unless(c.arch, 8),
				load(atNumber), unless(c.clone3, 1),
				end(unix.SECCOMP_RET_ERRNO|uint32(unix.ENOSYS)),
				when(c.clone, 1), unless(c.unshare, 3),
				load(atArgs), unlessSet(unix.CLONE_NEWCGROUP, 1),
				end(unix.SECCOMP_RET_ERRNO|uint32(unix.EPERM)),
			)
		}
		if p.User == Same && p.Namespaces {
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
