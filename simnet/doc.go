// Package simnet simulates a cluster for testing programs. [Run] starts the cluster and runs the program's
// registered functions on it in virtual time. A test can kill and restart peers, and make the network slow, lossy or
// partitioned.
//
//	func TestSurvives(t *testing.T) {
//		simnet.Run(t, simnet.Config{Peers: 5}, func(c *simnet.Cluster) {
//			ctx := c.Driver(0)
//			ref := work.Remote(ctx, 42)
//			c.Advance(time.Second)
//			c.Kill(3)
//			…
//		})
//	}
//
// The peers run the same code as raygo-peer: scheduler, object store, links and their handshake, DHT and gossip.
// Only the network, the clock and the worker processes are simulated. Workers are goroutines.
package simnet
