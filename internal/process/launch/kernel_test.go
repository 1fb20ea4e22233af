//go:build linux && !portable

package launch

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/process/launch/cell"
)

// A sandbox such as gVisor answers some calls with EINVAL. Jobs then start in the best tier that is left.
func TestAKernelThatRefusesARestriction(t *testing.T) {
	best := Probe(t.Context())
	for name, c := range map[string]struct {
		option int
		tier   Tier
	}{
		"secure bits":         {unix.PR_SET_SECUREBITS, best.Tier},
		"system call filters": {unix.PR_SET_SECCOMP, TierProcessGroup},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := exec.Command("/proc/self/exe", "play", "refusing", t.TempDir(), fmt.Sprint(c.option)).
				CombinedOutput()
			tier, status, _ := strings.Cut(string(out), "\n")
			if err != nil || Tier(tier) != c.tier {
				t.Fatalf("want a worker in the tier %s: %v\n%s", c.tier, err, out)
			}
			if c.tier != TierProcessGroup && !strings.Contains(status, "CapPrm:\t0000000000000000") {
				t.Errorf("the worker has capabilities:\n%s", status)
			}
		})
	}
}

// playRefusing has prctl refuse an option, and prints the tier and the status of a worker.
func playRefusing(args []string) int {
	const atNumber, atFirstArg = 0, 16
	option, _ := strconv.Atoi(args[1])
	code := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: atNumber},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_PRCTL, Jf: 2},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: atFirstArg},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: uint32(option), Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EINVAL)},
	}
	filter := unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
	runtime.LockOSThread()
	_ = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC,
		uintptr(unsafe.Pointer(&filter)))
	l, err := New(Config{TempDir: args[0]})
	if errno != 0 || err != nil {
		fmt.Println(errno, err)
		return 8
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- l.Run(ctx) }()
	defer func() { cancel(); <-ended }()
	p, err := l.Start(ctx, Spec{Program: self(), Args: []string{"play", "status"}})
	if err != nil {
		fmt.Println(err)
		return 7
	}
	fmt.Println(l.Tier())
	_, _ = io.Copy(os.Stdout, p.Conn())
	return 0
}

// With hidepid a driver's ancestors, such as sshd, cannot be read.
func TestADriverWhoseAncestorsAreHidden(t *testing.T) {
	if !cell.Can(unix.CAP_SYS_ADMIN, unix.CAP_SETUID) {
		t.Skip("only root can mount a /proc that hides a process of root")
	}
	program, err := os.Open("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	defer program.Close()
	for _, level := range []string{"1", "2"} {
		// The inner shell stays, as the parent that is neither visible nor process 1.
		cmd := exec.CommandContext(t.Context(), "sh", "-c", "mount --make-rprivate / && "+
			`mount -t proc -o hidepid=$0 proc /proc || exit 77; sh -c '/proc/self/fd/3 play hidepid; exit'; exit`,
			level)
		cmd.ExtraFiles = []*os.File{program}
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWPID | unix.CLONE_NEWNS}
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() == 77 {
			t.Skipf("this machine does not allow the mount: %s", out)
		}
		if err != nil || string(out) != "false <nil>\n" {
			t.Errorf("with hidepid=%s it is taken for a worker: %s, %v", level, out, err)
		}
	}
}

// playHidepid becomes an ordinary user, and says whether it is a worker.
func playHidepid() int {
	const somebody = 12345
	if syscall.Setgroups(nil) != nil || syscall.Setgid(somebody) != nil || syscall.Setuid(somebody) != nil {
		return 8
	}
	fmt.Println(IsWorker(os.Getpid()))
	return 0
}
