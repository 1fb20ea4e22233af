package p2p_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/p2p"
)

var doubled = raygo.Func1(double)

func double(_ context.Context, x int) (int, error) { return 2 * x, nil }

func TestMain(m *testing.M) {
	if os.Getenv("P2P_ROLE") != "" {
		carrier()
		return
	}
	_ = os.Unsetenv(raygo.AddressEnv) // it would win over the peers of these tests
	if os.Getenv(raygo.WorkerEnv) != "" {
		_, _, err := raygo.Init(context.Background())
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// config is a small peer whose directory is the test's own.
func config(t *testing.T) p2p.Config {
	t.Helper()
	dir, err := os.MkdirTemp("", "p2p")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return p2p.Config{NumCPUs: 1, ObjectStoreMemory: 64 << 20, DataDir: dir, Socket: filepath.Join(dir, "s")}
}

func call(t *testing.T, o raygo.InitOption) {
	t.Helper()
	ctx, s, err := raygo.Init(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	got, err := raygo.Get(ctx, doubled.Remote(ctx, 21))
	if err != nil || got != 42 {
		t.Errorf("got %d, %v", got, err)
	}
	if err := s.Close(); err != nil {
		t.Errorf("close the session: %v", err)
	}
}

func TestAProgramWithItsOwnPeer(t *testing.T) {
	cfg := config(t)
	call(t, p2p.Embedded(cfg))
	if _, err := os.Stat(cfg.Socket); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the peer's socket is still there: %v", err)
	}
}

func TestTheZeroConfigIsAPrivatePeer(t *testing.T) {
	dir := config(t).DataDir
	t.Setenv("TMPDIR", dir)
	call(t, p2p.Embedded(p2p.Config{}))
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// An address that the user gives wins over the peer that the program carries, and the
// program says where it runs if only the variable has chosen that.
func TestAGivenAddressWins(t *testing.T) {
	p, err := p2p.Start(t.Context(), config(t))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Stop() }()
	at := func(variable, option string) (peer, note string) {
		t.Helper()
		cmd := exec.Command(platform.Self())
		cmd.Env = append(os.Environ(), "P2P_ROLE=carrier", "P2P_ADDRESS="+option, raygo.AddressEnv+"="+variable)
		var stderr strings.Builder
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("the program: %v\n%s", err, &stderr)
		}
		return string(out), stderr.String()
	}
	if peer, note := at("unix:///nowhere", p.Address()); peer != p.ID() || note != "" {
		t.Errorf("with raygo.Address it runs at %s, not %s, and says %q", peer, p.ID(), note)
	}
	if peer, note := at(p.Address(), ""); peer != p.ID() || strings.Count(note, "\n") != 1 ||
		!strings.Contains(note, p.Address()) {
		t.Errorf("with $%s it runs at %s, not %s, and says %q", raygo.AddressEnv, peer, p.ID(), note)
	}
	for _, address := range []string{"", "local"} {
		if peer, note := at(address, ""); peer == p.ID() || note != "" {
			t.Errorf("with the address %q it runs at %s, and says %q", address, peer, note)
		}
	}
}

// carrier is a program with a peer of its own that tells where it runs.
func carrier() {
	_, s, err := raygo.Init(context.Background(), p2p.Embedded(p2p.Config{NumCPUs: 1}),
		raygo.Address(os.Getenv("P2P_ADDRESS")))
	if err == nil {
		fmt.Print(s.Peer())
		err = s.Close()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// Nobody can join a private peer: what it cannot run fails, where it would wait for ever.
func TestACallThatAPrivatePeerCannotRun(t *testing.T) {
	ctx, s, err := raygo.Init(t.Context(), p2p.Embedded(p2p.Config{NumCPUs: 1}))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	_, err = raygo.Get(ctx, doubled.Options(raygo.NumCPUs(2)).Remote(ctx, 1))
	if !errors.Is(err, raygo.ErrUnschedulable) || !strings.Contains(err.Error(), "2 CPUs") {
		t.Errorf("a call for 2 CPUs of 1: %v", err)
	}
}

// Who finds no peer is told what came of dialling.
func TestWhyNoPeerAnswers(t *testing.T) {
	testmode.OnlyLong(t) // it waits until the bridge gives up
	p, err := p2p.Start(t.Context(), p2p.Config{NumCPUs: 1, Listen: []string{"/ip4/127.0.0.1/tcp/0"}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Stop() }()
	silent, err := net.Listen("tcp", "127.0.0.1:0") // the kernel takes connections, and nobody answers
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	gone, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = gone.Close()
	host, _, _ := strings.Cut(p.Addrs()[0], "/p2p/")
	const other = "/p2p/12D3KooWNgEYxYfSxTbHcT8N4u3y9hNUzvXEjZpMmCjVdPyoNCsq"
	at := func(l net.Listener) string { return fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", l.Addr().(*net.TCPAddr).Port) }
	var wg sync.WaitGroup
	for addr, want := range map[string]string{host: p.ID(), at(gone): "refused", at(silent): "timed out"} {
		wg.Go(func() {
			_, err := p2p.Bridge(t.Context(), addr+other, p2p.Config{})
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("at %s, where %q should be said: %v", addr, want, err)
			}
		})
	}
	wg.Wait()
}

func TestConnectToASocket(t *testing.T) {
	p, err := p2p.Start(t.Context(), config(t))
	if err != nil {
		t.Fatal(err)
	}
	call(t, p2p.Connect(p.Address(), p2p.Config{}))
	if err := p.Stop(); err != nil {
		t.Error(err)
	}
}

func TestAddressesThatAreRefused(t *testing.T) {
	for _, addr := range []string{"/ip4/192.0.2.1/tcp/4001/p2p/12D3KooW", "peer", ""} {
		_, _, err := raygo.Init(t.Context(), p2p.Connect(addr, p2p.Config{}))
		if err == nil || !strings.Contains(err.Error(), "multiaddr") {
			t.Errorf("%q: %v", addr, err)
		}
	}
}

func TestABadClusterKeyIsRefused(t *testing.T) {
	if _, err := p2p.Start(t.Context(), p2p.Config{ClusterKeyFile: "key"}); !errors.Is(err, node.ErrConfig) {
		t.Errorf("a cluster's key: %v", err)
	}
}

func ExampleEmbedded() {
	run := func(ctx context.Context) error {
		v, err := raygo.Get(ctx, doubled.Remote(ctx, 4))
		fmt.Println(v)
		return err
	}
	raygo.Main(run, p2p.Embedded(p2p.Config{NumCPUs: 2}))
}
