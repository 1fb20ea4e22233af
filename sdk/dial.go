package raygo

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/hostport"
	"github.com/raygo/raygo/internal/ipc"
)

// AddressEnv names the environment variable with the address of the peer.
const AddressEnv = "RAYGO_ADDRESS"

// PlaceEnv names the environment variable in which a launcher describes the peer that it chose,
// such as "in the cluster of …". The program prints that in its first line. The value "told"
// suppresses the line.
const PlaceEnv = "RAYGO_PLACE"

// connect finds a peer and connects to it. It uses the first of: the given dialer or address,
// $RAYGO_ADDRESS, the embedded peer, a peer at the default socket, a private peer. It stores the
// choice in c, so that the session reconnects to the same place. If only the variable has named a
// peer, c.place describes that.
func connect(ctx context.Context, c *config) (*ipc.Conn, func() error, error) {
	if c.conn != nil {
		conn, err := c.conn(ctx)
		return conn, nil, err
	}
	if c.dialer != nil {
		return dialBy(ctx, c.dialer)
	}
	address := cmp.Or(c.address, os.Getenv(AddressEnv))
	if address != "" && address != localAddress {
		if c.address == "" {
			c.place = cmp.Or(os.Getenv(PlaceEnv), "at the peer that $"+AddressEnv+" names")
		}
		c.address = address
		return connectTo(ctx, c, address)
	}
	if c.own != nil {
		c.dialer = c.own
		return dialBy(ctx, c.dialer)
	}
	if socket := ipc.DefaultSocket(); address == "" && ipc.CheckSocketDir(socket) == nil {
		if conn, err := dialSocket(ctx, socket); err == nil {
			c.address = "unix://" + socket
			return conn, nil, nil
		}
	}
	c.dialer = func(ctx context.Context) (string, func() error, error) { return startPeer(ctx, c.cleanup, "--private") }
	return dialBy(ctx, c.dialer)
}

// dialBy has d find or start a peer, and connects to it. It also returns d's stop function.
func dialBy(ctx context.Context, d Dialer) (*ipc.Conn, func() error, error) {
	socket, stop, err := d(ctx)
	if err != nil {
		return nil, nil, err
	}
	return dialOrStop(ctx, socket, stop)
}

// places holds the places that sayPlace has already printed.
var places sync.Map

// sayPlace prints, once, which peer the program uses and how to open its dashboard.
func sayPlace(place, address string) {
	if _, told := places.LoadOrStore(place, true); told || place == "" || place == "told" ||
		os.Getenv(HintsEnv) == "off" {
		return
	}
	see := "raygo dashboard"
	if address != "unix://"+ipc.DefaultSocket() {
		see += " --address " + address
	}
	logMutex.Lock()
	defer logMutex.Unlock()
	fmt.Fprintf(os.Stderr, "(raygo) this program runs %s; see it: %s\n", place, see)
}

const (
	// autoAddress is the peer at the default socket, or else the cluster that this machine has joined.
	autoAddress = "auto"
	// localAddress is a private peer, or the embedded one.
	localAddress = "local"
)

// connectTo connects to the peer at address. For one on another machine it starts a local peer as a
// bridge, and returns the function that stops that.
func connectTo(ctx context.Context, c *config, address string) (*ipc.Conn, func() error, error) {
	if path, ok := strings.CutPrefix(address, "unix://"); ok {
		conn, err := dialSocket(ctx, path)
		if err != nil {
			return nil, nil, fmt.Errorf("no peer answers at %s: %w", address, err)
		}
		return conn, nil, nil
	}
	if socket := ipc.DefaultSocket(); address == autoAddress && ipc.CheckSocketDir(socket) == nil {
		if conn, err := dialSocket(ctx, socket); err == nil {
			return conn, nil, nil
		}
	}
	multiaddr := strings.HasPrefix(address, "/") && strings.Contains(address, "/p2p/")
	if address != autoAddress && !multiaddr && hostport.Peer(address) == address {
		return nil, nil, fmt.Errorf("address %q: want auto, local, unix:///path/to/socket, ray://host, host:port, "+
			"or a multiaddr such as /ip4/192.0.2.1/tcp/4001/p2p/12D3…", address)
	}
	socket, stop, err := startPeer(ctx, c.cleanup, "--private", "--bridge", address)
	if err != nil {
		return nil, nil, err
	}
	return dialOrStop(ctx, socket, stop)
}

// dialOrStop connects to socket, and returns stop with the connection. If it fails, it calls stop.
func dialOrStop(ctx context.Context, socket string, stop func() error) (*ipc.Conn, func() error, error) {
	conn, err := dialSocket(ctx, strings.TrimPrefix(socket, "unix://"))
	if err != nil {
		if stop != nil {
			err = errors.Join(err, stop())
		}
		return nil, nil, fmt.Errorf("connect to %s: %w", socket, err)
	}
	return conn, stop, nil
}

func dialSocket(ctx context.Context, path string) (*ipc.Conn, error) {
	if err := ipc.CheckSocketPath(path); err != nil {
		return nil, err
	}
	var d net.Dialer
	c, err := d.DialContext(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	return ipc.NewConn(c.(*net.UnixConn), connLimit), nil
}

// peerCommand is the program that serves as a private peer or a bridge.
const peerCommand = "raygo-peer"

// How long a peer that we start may take to become ready, and to stop. The cleanup time of tasks is
// added to the latter.
const (
	peerStart = 30 * time.Second
	stopWait  = 2500 * time.Millisecond
)

// startPeer starts a peer for this process alone. The peer exits when its stdin closes, so it ends
// even if this process is killed.
func startPeer(ctx context.Context, cleanup time.Duration, args ...string) (string, func() error, error) {
	path, err := exec.LookPath(peerCommand)
	if err != nil {
		return "", nil, fmt.Errorf("no raygo peer is running, and %s is not on PATH to start one: "+
			"install it with `go install github.com/raygo/raygo/cmd/raygo-peer`, start the program with `raygo run`, "+
			"or embed a peer: import github.com/raygo/raygo/sdk/p2p and pass p2p.Embedded(p2p.Config{})",
			peerCommand)
	}
	cmd := exec.Command(path, args...)
	var stderr tail
	cmd.Stderr = &stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return "", nil, fmt.Errorf("start %s: %w", path, err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return "", nil, fmt.Errorf("start %s: %w", path, err)
	}
	// Keep the terminal's signals from the peer. The program stops it itself.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return "", nil, fmt.Errorf("start %s: %w", path, err)
	}
	exited := make(chan struct{})
	stop := sync.OnceValue(func() error {
		_ = stdin.Close()
		select {
		case <-exited:
		case <-time.After(stopWait + ipc.CleanupOf(cleanup)):
			_ = cmd.Process.Kill()
			<-exited
		}
		return nil
	})
	socket, err := readReady(ctx, stdout)
	go func() { // ends with the process; stop waits for it
		_ = cmd.Wait() // how it ended is in its log
		close(exited)
	}()
	if err != nil {
		_ = stop()
		return "", nil, fmt.Errorf("start %s %s: %w\n%s", path, strings.Join(args, " "), err, stderr.String())
	}
	runtime.KeepAlive(stdin)
	return socket, stop, nil
}

// readReady reads the line that says where a peer serves.
func readReady(ctx context.Context, stdout interface {
	Read([]byte) (int, error)
	Close() error
}) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, peerStart)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = stdout.Close() })
	defer stop()
	line, err := bufio.NewReader(stdout).ReadBytes('\n')
	var ready struct {
		Ready  bool   `json:"ready"`
		Socket string `json:"socket"`
	}
	switch {
	case ctx.Err() != nil:
		return "", fmt.Errorf("it did not become ready: %w", context.Cause(ctx))
	case err != nil:
		return "", errors.New("it ended before it was ready")
	case json.Unmarshal(line, &ready) != nil || !ready.Ready || ready.Socket == "":
		return "", fmt.Errorf("it printed %q instead of its ready line", bytes.TrimSpace(line))
	}
	return ready.Socket, nil
}

// tail keeps the last few KiB written to it.
type tail struct {
	mu sync.Mutex
	b  []byte
}

const tailBytes = 4 << 10

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b = append(t.b, p...)
	if len(t.b) > tailBytes {
		t.b = append(t.b[:0], t.b[len(t.b)-tailBytes:]...)
	}
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.b)
}
