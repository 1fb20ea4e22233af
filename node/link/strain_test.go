package link

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// slowCaller is a Rester whose peers never call back. Each try lasts until the test ends it.
type slowCaller struct {
	sleeper
	tries atomic.Int32
	end   chan struct{}
}

func (s *slowCaller) Addrs(string) []string { return nil }

func (s *slowCaller) CallBack(ctx context.Context, _ string) error {
	s.tries.Add(1)
	select {
	case <-s.end:
	case <-ctx.Done():
	}
	return ErrDown
}

func TestUnderStrainLinksWakeInTurns(t *testing.T) {
	const links, silence = 6, 300 * time.Millisecond
	rester := &slowCaller{end: make(chan struct{})}
	endAll := sync.OnceFunc(func() { close(rester.end) })
	defer endAll()
	var strain atomic.Int32
	strain.Store(8)
	n := newNode(t, newKey(t), 0, func(c *Config) {
		c.Rest, c.Silence, c.Strain = rester, silence, func() int { return int(strain.Load()) }
	})
	var names []string
	for _, key := range keys(t, links) {
		id, err := peer.IDFromPrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, id.String())
		n.mesh.Assume(id.String(), 1, func() { n.Up(id.String(), Hello{}) })
	}
	for _, name := range names {
		n.mesh.Wake(name)
	}
	until(t, "the link that is dialled times out", func() bool { _, downs := n.last(false); return downs > 0 })
	<-time.After(2 * silence) // what is tested is that nothing happens meanwhile
	if _, downs := n.last(false); downs != 1 || rester.tries.Load() != 1 {
		t.Fatalf("%d links were dialled and %d have ended, want one, while the others wait", rester.tries.Load(), downs)
	}
	strain.Store(1)
	until(t, "all are dialled at once", func() bool { return rester.tries.Load() == links })
}
