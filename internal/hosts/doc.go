// Package hosts runs real libp2p hosts in virtual time, for tests: everything from the swarm upwards is production
// code, and only the network below it is simulated, with latency, bandwidth, loss, partitions and crashes. Idle time
// costs nothing, so a test takes only as long as its computation.
//
//	hosts.Run(t, hosts.Config{Link: hosts.LAN}, func(w *hosts.World) {
//		a, b := w.Add("a"), w.Add("b")
//		…
//		w.Partition([]string{"a"}, []string{"b"})
//	})
//
// Run uses testing/synctest. Time stands still while any goroutine runs, and no goroutine may outlive the test. The
// test must not wait for real sockets, files or goroutines started outside it. The clock starts in the year 2000, so
// make certificates inside Run.
//
// A connection behaves like TCP: ordered, reliable, with a window and resets. Lost bytes arrive late, as if
// retransmitted. During a partition, bytes wait until one end gives up (yamux pings every 30 s). The seed fixes the
// peers' identities, but runs are not exactly repeatable: libp2p depends on the Go scheduler, map order and
// crypto/rand.
package hosts
