//go:build slow

package simnet_test

import (
	"testing"
	"time"

	"github.com/raygo/raygo/simnet"
)

// Of two peers that hear of each other, one waits 200 ms or more before it dials. A peer that starts
// must not wait for its bootstrap peer, whichever has the higher ID. The time is virtual.
func TestAPeerDialsItsBootstrapPeerAtOnce(t *testing.T) {
	higher := 0
	for seed := range uint64(6) {
		simnet.Run(t, simnet.Config{Seed: seed + 1, Peers: 2}, func(c *simnet.Cluster) {
			if c.ID(1) > c.ID(0) {
				higher++
			}
			c.Kill(1)
			c.Advance(5 * time.Minute) // peer 0 has given up dialling it
			began := time.Now()
			c.Restart(1)
			c.Meet()
			if time.Since(began) >= 200*time.Millisecond {
				t.Errorf("seed %d: the peers met after %s", seed+1, time.Since(began))
			}
		})
	}
	if higher == 0 {
		t.Error("no seed gave the second peer the higher ID")
	}
}
