package host

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/network/member"
)

func dialsOnly(c *Config) { c.Listen = nil }

// withRoles is a cluster in which one member is a reader, and one a client.
type withRoles struct {
	everybody
	reader, client peer.ID
}

func (c withRoles) MayCall(p peer.ID) bool { return p != c.reader }
func (c withRoles) IsPeer(p peer.ID) bool  { return p != c.reader && p != c.client }

// A stream's reader sees nothing of a message until all of it has come, and so takes a slow peer for a silent one.
func TestARelayedStreamArrivesInSmallMessages(t *testing.T) {
	hub := relaying(t, start(t, "", nil), everybody{})
	a, b := relaying(t, start(t, "", dialsOnly), everybody{}), relaying(t, start(t, "", dialsOnly), everybody{})
	b.SetStreamHandler(echoProtocol, echo)
	join(t, a, info(hub))
	join(t, b, info(hub))
	join(t, a, info(b))
	s, err := ask(a, b.ID())
	if err != nil {
		t.Fatal(err)
	}
	data := make([]byte, 64<<10)
	if _, err := s.Write(data); err != nil {
		t.Fatal(err)
	}
	if n, err := s.Read(data); err != nil || n > 4<<10 {
		t.Errorf("a message has %d bytes: %v", n, err)
	}
}

func TestARelayGivesNoRoleAFurtherRight(t *testing.T) {
	cluster, err := member.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	hidden := func() *Host { return relaying(t, memberHost(t, cluster, dialsOnly), everybody{}) }
	worker, other, reader, client := hidden(), hidden(), hidden(), hidden()
	hub := relaying(t, memberHost(t, cluster, nil), withRoles{reader: reader.ID(), client: client.ID()})
	for _, h := range []*Host{worker, other, reader, client} {
		join(t, h, info(hub))
	}
	join(t, client, info(worker))
	if hub.RelayLoad().Bytes == 0 {
		t.Error("the relay has counted no bytes")
	}
	for name, pair := range map[string][2]*Host{"from a reader": {reader, worker}, "to a client": {other, client}} {
		from, to := pair[0], pair[1]
		_ = from.Connect(t.Context(), info(to))
		from.dialThrough(t.Context(), hub.ID(), to.ID()) // The worker has a reservation by now.
		if from.isConnected(to.ID()) {
			t.Errorf("a connection %s was relayed", name)
		}
	}
}
