package member

import (
	"io"
	"net"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestOnlyMembersGetALane(t *testing.T) {
	in, other := testMember(t, 11), testMember(t, 13)
	h := listen(t, in, "/ip4/127.0.0.1/tcp/0")
	in.AcceptLanes(func(p peer.ID, c net.Conn) {
		if p != other.Peer() {
			t.Errorf("%s has got a lane", p)
		}
		go func() {
			defer c.Close()
			_, _ = io.Copy(c, c)
		}()
	})
	echo := func(from *Membership, to peer.ID) error {
		c, err := from.DialLane(t.Context(), h.Addrs()[0], to)
		if err != nil {
			return err
		}
		defer c.Close()
		b := []byte("hello")
		if _, err = c.Write(b); err == nil {
			_, err = io.ReadFull(c, b)
		}
		return err
	}
	if err := echo(other, in.Peer()); err != nil {
		t.Errorf("a member: %v", err)
	}
	if echo(other, other.Peer()) == nil {
		t.Error("a lane has led to another peer than was dialled")
	}
	for name, outsider := range outsiders(t) {
		if echo(outsider, in.Peer()) == nil {
			t.Errorf("%s: an outsider gets an answer", name)
		}
	}
}
