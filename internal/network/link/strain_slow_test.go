//go:build slow

package link

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestUnderStrainLinksWakeInTurns(t *testing.T) {
	t.Parallel()
	const links = 3
	rester := &slowCaller{end: make(chan struct{})}
	defer close(rester.end)
	n := newNode(t, newKey(t), 0, func(c *Config) {
		c.Idling, c.Silence, c.Dial, c.Strain = rester, 4*time.Second, time.Hour, func() int { return 8 }
	})
	connect(t, n, newNode(t, newKey(t), 0, nil)) // A peer without any connection dials without restraint.
	begin := time.Now()
	for _, key := range keys(t, links) {
		id, err := peer.IDFromPrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		n.mesh.Assume(id.String(), 1, func() { n.Up(id.String(), Hello{}) })
		n.mesh.Wake(id.String())
	}
	until(t, "all are dialled, the last after its link would have timed out", func() bool {
		return rester.tries.Load() == links
	})
	if took := time.Since(begin); took < (links-1)*dialCountsFor {
		t.Errorf("all were dialled within %s", took)
	}
}
