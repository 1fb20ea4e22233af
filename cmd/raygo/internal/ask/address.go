package ask

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/hostport"
	"github.com/raygo/raygo/internal/ipc"
)

// Variable is the environment variable that gives the peer's address when no flag does.
const Variable = "RAYGO_ADDRESS"

// Auto and Local both stand for the default socket. They differ when no peer answers there: with
// Auto, as with no address, commands then try the cluster that this machine has joined.
const (
	Auto  = "auto"
	Local = "local"
)

// ErrNoPeer is wrapped when no peer answers.
var ErrNoPeer = errors.New("no peer answers")

// ErrAddress is wrapped by errors about an address that cannot be used.
var ErrAddress = errors.New("bad address")

// Socket returns the path of the Unix socket that address names. An empty address stands for
// $RAYGO_ADDRESS, and if that is empty too, for the default socket. explicit is false for the
// default socket. The address of a remote peer is an error.
func Socket(address string) (path string, explicit bool, err error) {
	if address == "" {
		address = os.Getenv(Variable)
	}
	if address == "" || address == Auto || address == Local {
		path = ipc.DefaultSocket()
		if err := ipc.CheckSocketDir(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", false, fmt.Errorf("the default socket is not to be trusted: %w", err)
		}
		return path, false, nil
	}
	path, isURL := strings.CutPrefix(address, "unix://")
	switch {
	case isURL && path != "", !isURL && filepath.IsAbs(path) && !isMultiaddr(path):
		return path, true, nil
	case Elsewhere(address) != "":
		return "", true, fmt.Errorf("%w %s: a peer elsewhere is reached through a bridge", ErrAddress, address)
	}
	return "", true, fmt.Errorf("%w %q: write unix:///PATH, the socket that raygo-peer printed, or its multiaddr "+
		"or host:port", ErrAddress, address)
}

// Elsewhere returns the multiaddr of a remote peer if address is a multiaddr, host:port or a DNS
// name with a dot, and "" otherwise. An empty address stands for $RAYGO_ADDRESS.
func Elsewhere(address string) string {
	if address == "" {
		address = os.Getenv(Variable)
	}
	address = hostport.Peer(address)
	if isMultiaddr(address) {
		return address
	}
	return ""
}

func isMultiaddr(s string) bool {
	for _, p := range []string{"/ip4/", "/ip6/", "/dns/", "/dns4/", "/dns6/", "/dnsaddr/", "/p2p/"} {
		if strings.HasPrefix(s, p) {
			return true
		}
	}
	return false
}

// handshakeLimit bounds how long a peer may take to say who it is.
const handshakeLimit = 10 * time.Second

// Dial connects to a peer on this machine, at the socket that [Socket] returns for address. The
// error wraps ErrNoPeer if no peer answers there.
func Dial(ctx context.Context, address string) (*Client, error) {
	path, _, err := Socket(address)
	if err != nil {
		return nil, err
	}
	if err := ipc.CheckSocketPath(path); err != nil {
		return nil, fmt.Errorf("%w at unix://%s: %w", ErrNoPeer, path, err)
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeLimit)
	defer cancel()
	var d net.Dialer
	c, err := d.DialContext(ctx, "unix", path)
	if err != nil {
		return nil, fmt.Errorf("%w at unix://%s: %w", ErrNoPeer, path, rootCause(err))
	}
	conn := ipc.NewConn(c.(*net.UnixConn), 0)
	w, _, err := conn.Handshake(ctx, &ipc.Hello{Role: ipc.RoleCommand, PID: os.Getpid(), Program: "raygo"})
	if err != nil {
		_ = conn.Close()
		return nil, handshakeError(path, err)
	}
	return &Client{conn: conn, Peer: w.Peer, Socket: path, Reads: w.Reads}, nil
}
