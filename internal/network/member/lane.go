package member

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	mss "github.com/multiformats/go-multistream"
	"golang.org/x/sys/unix"
)

// laneALPN marks a lane: a connection between members that carries one stream, without a muxer. It
// comes to the same port and passes the same handshake as any other, and then leaves libp2p.
const laneALPN = "raygo-lane/1"

// laneConnect bounds the wait for a lane's TCP connection, which a firewall may drop.
const laneConnect = 3 * time.Second

// errLane ends libp2p's part in a connection.
var errLane = errors.New("the connection goes on as a lane")

// lane is the connection of a lane.
type lane struct{ *secured }

// Close does not wait for the other end to read, as closing TLS would.
func (l lane) Close() error { return l.out.Close() }

// AcceptLanes says who takes the lanes that members open. accept must not block, and has to close them.
func (m *Membership) AcceptLanes(accept func(peer.ID, net.Conn)) { m.acceptLane.Store(&accept) }

// DialLane opens a lane to the member p at a TCP address. A refusal may show only at the first read.
func (m *Membership) DialLane(ctx context.Context, at ma.Multiaddr, p peer.ID) (net.Conn, error) {
	connecting, cancel := context.WithTimeout(ctx, laneConnect)
	defer cancel()
	raw, err := dialTCP(connecting, at)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	defer stop()
	if err := mss.SelectProtoOrFail(Protocol, raw); err != nil {
		_ = raw.Close()
		return nil, fmt.Errorf("no raygo peer answers at %s: %w", at, err)
	}
	conf, keys := m.current().ConfigForPeer(p)
	v := chain(conf, keys, m.checkLeaf)
	conf.NextProtos = []string{laneALPN}
	out := &gather{Conn: wrapSocket(raw)}
	c, err := m.handshake(ctx, out, tls.Client(out, conf), v)
	if err != nil {
		return nil, err
	}
	return lane{c}, nil
}

// takeLane hands over a lane that has come in on socket. It always returns an error, upon which
// libp2p closes its descriptor of the socket. The lane has another.
func (m *Membership) takeLane(c *secured, socket net.Conn) error {
	accept := m.acceptLane.Load()
	if accept == nil {
		return errors.New("this peer takes no lanes")
	}
	own, err := duplicate(socket)
	if err != nil {
		return fmt.Errorf("take a lane: %w", err)
	}
	c.out.Conn = wrapSocket(own)
	(*accept)(c.peer, lane{c})
	return errLane
}

// duplicate returns a second descriptor of a socket.
func duplicate(c net.Conn) (net.Conn, error) {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return nil, errors.New("the connection is not a socket")
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	var second int
	var dupErr error
	err = raw.Control(func(fd uintptr) { second, dupErr = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	if err := errors.Join(err, dupErr); err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(second), "lane")
	defer f.Close()
	return net.FileConn(f)
}
