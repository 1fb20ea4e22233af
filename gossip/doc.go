// Package gossip implements membership and failure detection. It maintains a peer's view of the other peers: their
// descriptions, their approximate load, and whether they are alive.
//
// Like package sched, it is a deterministic state machine. Step takes the time and an event and returns effects, and
// Next returns the time at which a Tick is due. It has no clock, goroutines or I/O, and its random choices come from
// a seed.
//
// # Terms
//
//   - An advert is a peer's description of itself. It is trusted because that peer has signed it.
//   - A load tells how busy a peer is, and is only an unsigned hint. Its beat is a heartbeat counter.
//   - An incarnation is one run of a peer's process. A later run has a higher number.
//   - A stamp is the version of an advert: its peer, incarnation and sequence number.
//   - A link is the long-lived channel between two peers, over which they gossip. A neighbour is a linked peer.
//   - An idle link counts as up but has no connection. The failure detector does not monitor its peer.
//   - A grave is a tombstone, which records that an incarnation is dead. To bury a peer is to add one.
//
// # Components
//
//   - The view (view.go) merges adverts by (incarnation, sequence number) and loads by (incarnation, beat). The
//     merge is commutative, associative and idempotent, so two views that received the same updates are equal,
//     regardless of order and duplicates.
//   - In each round (core.go), a peer exchanges a bounded digest of loads with a few random neighbours, so its cost
//     does not grow with the cluster. Periodically, and on every new link, two peers compare hashes to find missing
//     adverts.
//   - The failure detector (detector.go) pings neighbours that have gone silent, asks other peers about them, and
//     finally reports them dead.
//
// pace.go sets the intervals of all three.
package gossip
