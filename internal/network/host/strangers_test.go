package host

import (
	"net"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/raygo/raygo/internal/network/member"
)

// Those who hold many connections and say nothing, and come again when they are
// closed, do not keep a member out.
func TestStrangersKeepNoMemberOut(t *testing.T) {
	cluster, err := member.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	b := memberHost(t, cluster, func(c *Config) { c.Strangers = 32 })
	b.SetStreamHandler(echoProtocol, echo)
	addr, err := manet.ToNetAddr(b.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	var holders, held sync.WaitGroup
	over := t.Context().Done()
	for range 48 {
		held.Add(1)
		holders.Go(func() {
			for first := true; ; first = false {
				c, err := net.Dial("tcp", addr.String())
				if first {
					held.Done()
				}
				if err != nil {
					return // the host has ended
				}
				closed := make(chan struct{})
				go func() { _, _ = c.Read(make([]byte, 64)); _, _ = c.Read(make([]byte, 64)); close(closed) }()
				select {
				case <-closed:
					_ = c.Close()
				case <-over:
					_ = c.Close()
					<-closed
					return
				}
			}
		})
	}
	t.Cleanup(holders.Wait)
	held.Wait()
	a := memberHost(t, cluster, nil)
	for try := 1; ; try++ { // as links do
		err := a.Connect(t.Context(), peer.AddrInfo{ID: b.ID(), Addrs: b.Addrs()})
		if err == nil {
			break
		}
		a.ClearBackoff(b.ID())
		if try == 10 {
			t.Fatalf("it is kept out: %v", err)
		}
	}
	if _, err := ask(a, b.ID()); err != nil {
		t.Error(err)
	}
}
