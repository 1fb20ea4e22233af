//go:build linux && !portable

package launch

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestMain lets the test binary play workers and a peer that gets killed.
func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == "play" {
		os.Exit(play(os.Args[2], os.Args[3:]))
	}
	os.Exit(m.Run())
}

// play runs one part and returns the exit code.
func play(part string, args []string) int {
	switch part {
	case "exit":
		fmt.Println("to stdout")
		for i := range 30 {
			fmt.Fprintf(os.Stderr, "line %d\n", i)
		}
		fmt.Fprint(os.Stderr, "no end")
		return len(args[0])
	case "echo":
		c := peerConn()
		_, _ = c.Write([]byte("hello"))
		b := make([]byte, 64)
		n, _ := c.Read(b)
		_, _ = c.Write(b[:n])
	case "env":
		env := os.Environ()
		slices.Sort(env)
		_, _ = peerConn().Write([]byte(strings.Join(env, "\n") + "\n"))
	case "wait":
		_, _ = peerConn().Read(make([]byte, 1))
	case "family": // a worker with a child that would live on, in a session of its own if told so
		c := peerConn()
		child := exec.Command("/proc/self/exe", "play", "sleep")
		child.SysProcAttr = &syscall.SysProcAttr{Setsid: slices.Contains(args, "daemon")}
		if !child.SysProcAttr.Setsid {
			child.Stdout = os.Stdout
		}
		if err := child.Start(); err != nil {
			return 9
		}
		fmt.Fprintln(c, "here")
		if slices.Contains(args, "leave") {
			_, _ = c.Read(make([]byte, 1))
			return 0
		}
		time.Sleep(time.Hour)
	case "sleep":
		time.Sleep(time.Hour)
	case "rubbish":
		b := make([]byte, 300<<10)
		for i := range b {
			b[i] = byte(i*7) | 0x80
		}
		_, _ = os.Stdout.Write(b)
		_, _ = os.Stderr.Write(b)
	case "cat": // which files can be read?
		c := peerConn()
		for _, f := range args {
			b, err := os.ReadFile(f)
			fmt.Fprintln(c, err == nil && len(b) > 0)
		}
	case "write": // what do attempts to make these files give?
		c := peerConn()
		for _, f := range args {
			fmt.Fprintln(c, os.WriteFile(os.ExpandEnv(f), []byte("x"), 0o600))
		}
	case "ipc": // its IPC namespace, and whether it reaches that socket
		namespace, _ := os.Readlink("/proc/self/ns/ipc")
		_, err := net.Dial("unix", args[0])
		fmt.Fprintln(peerConn(), namespace, err == nil)
	case "status":
		b, _ := os.ReadFile("/proc/self/status")
		_, _ = peerConn().Write(b)
	case "refusing": // a peer on a kernel that lacks a call
		return playRefusing(args)
	case "hidepid":
		return playHidepid()
	case "chmod": // may it change its program?
		fmt.Fprintln(peerConn(), os.Chmod("/proc/self/exe", 0o700) == nil)
	case "signal": // may it signal that process?
		var pid int
		_, _ = fmt.Sscan(args[0], &pid)
		fmt.Fprintln(peerConn(), syscall.Kill(pid, 0) == nil)
	case "tty":
		fmt.Fprintln(peerConn(), hasTerminal())
	case "raise":
		_ = syscall.Kill(os.Getpid(), syscall.SIGTERM)
		time.Sleep(time.Hour)
	case "peer":
		return playPeer(args)
	case "terminal": // is there one, here and for a worker?
		return playTerminal(args)
	}
	return 0
}

// family waits for a worker with a child, and gives the processes of both as this
// machine counts.
func family(p *Process) ([]string, error) {
	if _, err := bufio.NewReader(p.Conn()).ReadString('\n'); err != nil {
		return nil, err
	}
	pids := []string{fmt.Sprint(p.PID())}
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", p.PID()))
	for _, f := range files {
		b, _ := os.ReadFile(f)
		pids = append(pids, strings.Fields(string(b))...)
	}
	if err == nil && len(pids) != 2 {
		err = fmt.Errorf("processes %v", pids)
	}
	return pids, err
}

func peerConn() net.Conn {
	c, err := net.FileConn(os.NewFile(3, "peer"))
	if err != nil {
		panic(err)
	}
	return c
}

// playPeer starts one family, prints its pids and waits to be killed.
func playPeer(args []string) int {
	l, err := New(Config{TempDir: args[1], MaxTier: Tier(args[0])})
	if err != nil {
		return 8
	}
	go l.Run(context.Background())
	p, err := l.Start(context.Background(), Spec{Program: self(), Args: []string{"play", "family"}})
	if err != nil {
		fmt.Println(err)
		return 7
	}
	pids, err := family(p)
	fmt.Println(l.Tier(), l.dir.path, strings.Join(pids, " "), err)
	time.Sleep(time.Hour)
	return 0
}

// playTerminal says whether a peer has a terminal, and whether its worker has.
func playTerminal(args []string) int {
	l, err := New(Config{TempDir: args[1], MaxTier: Tier(args[0])})
	if err != nil {
		return 8
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ended := make(chan error)
	go func() { ended <- l.Run(ctx) }()
	p, err := l.Start(ctx, Spec{Program: self(), Args: []string{"play", "tty"}})
	if err != nil {
		fmt.Println(err)
		return 7
	}
	answer, err := io.ReadAll(p.Conn())
	fmt.Println(hasTerminal(), strings.TrimSpace(string(answer)), err)
	cancel()
	if <-ended != nil {
		return 6
	}
	return 0
}

func hasTerminal() bool {
	f, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	return f.Close() == nil
}

func self() *Program {
	p, err := OpenProgram(os.Getpid())
	if err != nil {
		panic(err)
	}
	return p
}

// running makes a launcher that runs until the test ends, and checks that
// nothing is left of it.
func running(t testing.TB, cfg Config, change ...func(*Launcher)) *Launcher {
	t.Helper()
	if cfg.TempDir == "" {
		cfg.TempDir = t.TempDir()
	}
	l, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range change {
		f(l)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- l.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if left, _ := os.ReadDir(cfg.TempDir); len(left) != 0 {
			t.Errorf("temporary files are left: %v", left)
		}
	})
	return l
}

// start starts the test binary in a part.
func start(t testing.TB, l *Launcher, s Spec, part ...string) *Process {
	t.Helper()
	if s.Program == nil {
		s.Program = self()
		defer s.Program.Close()
	}
	s.Args = append([]string{"play"}, part...)
	p, err := l.Start(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Conn().Close() })
	return p
}

// tiers runs a test in every tier that this machine allows.
func tiers(t *testing.T, run func(t *testing.T, max Tier)) {
	for _, tier := range Tiers {
		t.Run(string(tier), func(t *testing.T) {
			if got := allows(t.Context(), tier); got.Tier != tier {
				t.Skipf("this machine allows only %s: %v", got.Tier, got.Missing)
			}
			run(t, tier)
		})
	}
}

// gone waits until the process does not exist (a zombie counts as gone: whoever
// adopted it reaps it in its own time).
func gone(t *testing.T, pid string) {
	t.Helper()
	eventually(t, func() bool { return !alive(pid) }) // nobody tells of the end of a stranger's process
}

func eventually(t *testing.T, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("waited in vain")
		}
	}
}

func alive(pid string) bool {
	b, err := os.ReadFile("/proc/" + pid + "/stat")
	if err != nil {
		return false
	}
	_, rest, _ := strings.Cut(string(b), ") ")
	return !strings.HasPrefix(rest, "Z") && !strings.HasPrefix(rest, "X")
}
