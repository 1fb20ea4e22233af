package raygo_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

// driverEnv makes this test binary one of drivers.
const driverEnv = "RAYGO_SDK_TEST_DRIVER"

var drivers = map[string]func(context.Context) error{
	"ok": func(ctx context.Context) error {
		n, err := raygo.Get(ctx, square.Remote(ctx, 5))
		fmt.Println(n)
		return err
	},
	"fails": func(context.Context) error { return errors.New("on purpose") },
	"waits": func(ctx context.Context) error {
		ref := slow.Remote(ctx, time.Minute)
		fmt.Println("waiting")
		_, err := raygo.Get(ctx, ref)
		return err
	},
	"stuck": func(context.Context) error {
		fmt.Println("stuck")
		select {}
	},
}

// start runs this binary as a driver.
func start(t *testing.T, what string) (*exec.Cmd, *bufio.Reader, *strings.Builder) {
	t.Helper()
	testmode.NeedsPeer(t)
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), driverEnv+"="+what)
	cmd.SysProcAttr = platform.TiedToParent(syscall.SIGKILL)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return cmd, bufio.NewReader(out), &stderr
}

func TestMainRunsTheDriver(t *testing.T) {
	cmd, out, stderr := start(t, "ok")
	all, _ := io.ReadAll(out)
	if err := cmd.Wait(); err != nil || string(all) != "25\n" {
		t.Fatalf("%q, %v, %s", all, err, stderr)
	}
	cmd, _, stderr = start(t, "fails")
	err := cmd.Wait()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 1 || !strings.Contains(stderr.String(), "on purpose") {
		t.Fatalf("%v, %q", err, stderr)
	}
}

// behaviour 35
func TestGetCanBeGivenUpAnyTime(t *testing.T) {
	c := soon(t)
	ref := slow.Remote(c, time.Hour)
	var wg sync.WaitGroup
	for g := range 4 {
		wg.Go(func() {
			for i := range 40 {
				short, cancel := context.WithCancel(c)
				time.AfterFunc(time.Duration((g*7+i)%5)*time.Millisecond, cancel)
				if _, err := raygo.Get(short, ref); !errors.Is(err, context.Canceled) ||
					errors.Is(err, raygo.ErrGetTimeout) {
					t.Errorf("given up: %v", err)
				}
				cancel()
				if n, err := raygo.Get(c, square.Remote(c, i)); err != nil || n != i*i {
					t.Errorf("after it: %d, %v", n, err)
				}
			}
		})
	}
	wg.Wait()
	if _, err := raygo.Cancel(c, ref); err != nil {
		t.Fatal(err)
	}
}

// behaviour 110: and a peer that the program started is started again.
func TestThePeerDies(t *testing.T) {
	stops := make(chan func() error, 2)
	dial := func(ctx context.Context) (string, func() error, error) {
		socket, stop, err := embedded(ctx)
		if stop != nil {
			stop = sync.OnceValue(stop)
			stops <- stop
		}
		return socket, stop, err
	}
	own, s, err := raygo.Init(context.Background(), raygo.WithDialer(dial))
	if err != nil {
		t.Fatal(err)
	}
	ref := slow.Remote(own, time.Minute)
	kill, first := <-stops, s.JobID()
	time.AfterFunc(100*time.Millisecond, func() { _ = kill() })
	if _, err := raygo.Get(own, ref); !errors.Is(err, raygo.ErrPeerDied) {
		t.Errorf("Get gives %v", err)
	}
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		n, err := raygo.Get(own, square.Remote(own, 3))
		if err == nil && n == 9 {
			break
		}
		if !errors.Is(err, raygo.ErrPeerDied) || time.Now().After(end) {
			t.Fatalf("a call after it: %d, %v", n, err)
		}
	}
	if s.JobID() == first {
		t.Error("the job is the old one")
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

func TestInitSaysWhatIsMissing(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	for _, c := range []struct{ address, want string }{
		{"", "go install"}, {"/ip4/127.0.0.1/tcp/1/p2p/12D3KooW", "go install"},
		{"unix:///nowhere/peer.sock", "no peer answers"}, {"tcp://x", "multiaddr"},
	} {
		t.Setenv(raygo.AddressEnv, c.address)
		_, _, err := raygo.Init(context.Background())
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("address %q: %v, want %q", c.address, err, c.want)
		}
	}
}

// behaviour 16
func TestEnvelope(t *testing.T) {
	c := soon(t)
	inputs := make([]int, 10_000)
	for i := range inputs {
		inputs[i] = 1
	}
	if n, err := raygo.Get(c, sumAll.RemoteArgs(c, raygo.All(raygo.Map(c, square, inputs)))); err != nil ||
		n != 10_000 {
		t.Fatalf("10,000 arguments: %d, %v", n, err)
	}
	parts := raygo.Unpack(wrongN.Options(raygo.NumReturns(3000)).Remote(c, 3000))
	ns, err := raygo.GetAll(c, parts)
	if err != nil || len(ns) != 3000 {
		t.Fatalf("3,000 returns: %d, %v", len(ns), err)
	}
}

// A Get whose ref another goroutine releases ends.
func TestReleaseUnderAGet(t *testing.T) {
	c := soon(t)
	for range 20 {
		ref := slow.Remote(c, 20*time.Second)
		time.AfterFunc(2*time.Millisecond, func() { raygo.Release(ref) })
		if _, err := raygo.Get(c, ref); !errors.Is(err, raygo.ErrObjectFreed) {
			t.Fatalf("released meanwhile: %v", err)
		}
		if _, err := raygo.Cancel(c, ref); err != nil {
			t.Fatal(err)
		}
	}
}
