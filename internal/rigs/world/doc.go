// Package world owns a simulated cluster of sched cores. Its peers crash, freeze, lie and restart,
// and its links lose messages and break. Workers, stores and drivers are simulated too. Everything
// runs in virtual time from one seed, and the invariants of the design are checked throughout.
//
// The invariants are numbered as in ARCHITECTURE.md. A moment is a time.Duration since the world began.
//
// Some worlds without other faults have a detached job. Its driver leaves midway, its owners may
// die, and its values are read at the last owner.
//
// Worlds of their own have actors and placement groups: see [Actors]. [Load] and [Dataflow] measure
// placement, and [Churn] replaces the peers of a large cluster under a job. A [Workload] is a random
// ordinary job, on which the tests compare the scheduler with a plain queue.
//
// In most worlds the stores have room for only a few calls, so copies are evicted and fetched
// again. Peers also freeze and restart in the middle of transfers.
//
// A World is one goroutine and reads no clock: the same Config gives the same run. A core sees the
// links that sched expects: reliable, ordered sessions in which loss shows as delay. When a session
// breaks, both ends get PeerDown before a new one starts.
package world
