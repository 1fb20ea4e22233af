// Package simnet owns simulated clusters for testing programs. Run starts one and runs the
// program's registered functions on it in virtual time. A test can kill and restart peers, and make
// the network slow, lossy or partitioned.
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
// The peers are real ones: scheduler, object store, links with their handshake, hash table and
// gossip are what raygo-peer runs. Only the network, the clock and the worker
// processes are simulated. Workers are goroutines.
package simnet
