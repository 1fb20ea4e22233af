package behaviours

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

// live does what tasks do every day, and gives what did not work.
var live = raygo.Func0(liveFn, raygo.MaxRetries(0))

func liveFn(context.Context) (failed []string, err error) {
	try := func(what string, err error) {
		if err != nil {
			failed = append(failed, fmt.Sprintf("%s: %v", what, err))
		}
	}
	for _, dir := range []string{os.TempDir(), os.Getenv("HOME"), "/dev/shm", "/tmp"} {
		f, err := os.CreateTemp(dir, "live")
		try("write into "+dir, err)
		if err == nil {
			try("remove a file", errors.Join(f.Close(), os.Remove(f.Name())))
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	try("listen", err)
	if err == nil {
		c, err := net.Dial("tcp", l.Addr().String())
		try("connect", err)
		if err == nil {
			_ = c.Close()
		}
		_ = l.Close()
	}
	out, err := exec.Command("sh", "-c", `echo told > /dev/stderr; kill -0 $PPID && sleep 100 & kill $!; wait $!; `+
		`test $? -gt 128 && echo good`).CombinedOutput()
	if !strings.HasPrefix(string(out), "told\n") || !strings.HasSuffix(string(out), "good\n") {
		try("run a shell that ends its child", fmt.Errorf("%q, %w", out, err))
	}
	// A program with a peer of its own, as tests are.
	nested := exec.Command(platform.Self())
	nested.Dir = os.TempDir() // the checkout may lie where only root can go
	nested.Env = append(os.Environ(), "RAYGO_WORKER_FD=", "RAYGO_ADDRESS=", roleEnv+"=nested")
	if out, err := nested.CombinedOutput(); err != nil || !strings.Contains(string(out), "another process\n") {
		try("run a program with a peer inside", fmt.Errorf("%q, %w", out, err))
	}
	return failed, nil
}

func nestedRole(ctx context.Context) error {
	seen, err := raygo.Get(ctx, environ.Remote(ctx, "HOME"))
	if err == nil && seen.PID != os.Getpid() {
		fmt.Println("another process")
	}
	return err
}

// startChild runs this program again, and gives what it prints.
var startChild = raygo.Func0(startChildFn, raygo.MaxRetries(0))

func startChildFn(context.Context) (string, error) {
	child := exec.Command(platform.Self())
	child.Env = append(os.Environ(), roleEnv+"=child")
	out, err := child.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%q, %w", out, err)
	}
	return string(out), nil
}

func childRole(ctx context.Context) error {
	info, err := raygo.Get(ctx, whoami.Remote(ctx))
	fmt.Print(info.JobID)
	return err
}

// daemonEnv has the address at which the test waits for the daemon.
const daemonEnv = "BEHAVIOURS_DAEMON"

var daemonize = raygo.Func1(daemonizeFn)

// daemonizeFn leaves a process behind that has nothing to do with its worker any
// more, and whose parent is gone.
func daemonizeFn(_ context.Context, addr string) (int, error) {
	cmd := exec.Command("sh", "-c", "/proc/self/fd/3 & exit 0")
	self, err := os.Open("/proc/self/exe")
	if err != nil {
		return 0, err
	}
	defer self.Close()
	cmd.ExtraFiles = []*os.File{self}
	cmd.Env = []string{roleEnv + "=daemon", daemonEnv + "=" + addr}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return 0, cmd.Run()
}

// daemonRole is connected to the test for as long as it lives.
func daemonRole() {
	c, err := net.Dial("tcp", os.Getenv(daemonEnv))
	if err != nil {
		panic(err)
	}
	_, _ = fmt.Fprintln(c, "here")
	_, _ = c.Read(make([]byte, 1))
}

// A process that left its worker's session, and whose parent has ended, ends with the
// job: not before, and whether the driver ends it or the peer is killed.
func TestDaemonsEndWithTheJob(t *testing.T) {
	testmode.OnlyLinux(t, "cells that adopt orphans")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, killed := range []bool{false, true} {
		p := start(t, "peer")
		ctx, s := attach(t, p.line)
		if _, err := raygo.Get(ctx, daemonize.Remote(ctx, l.Addr().String())); err != nil {
			t.Fatal(err)
		}
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		b := make([]byte, 5)
		if _, err := io.ReadFull(c, b); err != nil {
			t.Fatal(err)
		}
		if killed {
			p.kill9(t)
		} else if err := s.Close(); err != nil {
			t.Error(err)
		}
		_ = c.SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := c.Read(b); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("what a task left behind outlives its job (peer killed: %v): %v", killed, err)
		}
	}
}
