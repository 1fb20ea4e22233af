// Package dht is the distributed hash table in which peers record which of them hold an object or a program. It uses
// go-libp2p-kad-dht, under a protocol prefix specific to the cluster, to find the peers closest to a key. The
// provider records use raygo's own protocol (see recordsProtocol).
//
// The DHT is a fallback. A peer first tries the holders that the object's owner lists, and queries the DHT only if
// they fail. A task's normal path never waits for it.
//
//   - [DHT.Provide] and [DHT.Withdraw] return at once. A few goroutines store the records at the closest peers in
//     batches, and refresh them before they expire. A peer that is alone keeps its records until another peer
//     appears.
//   - [DHT.Providers] returns what it has found after about a second at most, even if peers are dead. Peers that the
//     failure detector reports dead are neither queried nor returned.
//   - Records are short-lived, so those of a dead peer expire. A live peer withdraws its own.
//
// Every table is bounded: this peer's announcements, their queue, and the records that it stores for others, in
// total and per peer. At a bound, a local caller gets [ErrFull] and a remote record is refused. Both are counted.
//
// # Announcing
//
// The announcer is designed for peers with few objects, which must be found soon. It replaces kad-dht's
// SweepingProvider, which cannot withdraw a record, is unbounded, and does not announce again when a small cluster
// grows. In exchange, it uses more CPU time on a peer that keeps thousands of objects for a long time.
//
// An announcement dials about a dozen peers, so a large object is announced only 30 seconds after its content ID is
// computed. Of the peers that fetch a program or a copy of an object, about 32 announce it.
package dht
