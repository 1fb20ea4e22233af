// Package dht is the distributed hash table in which a cluster's peers record who holds an object or
// a program. go-libp2p-kad-dht finds the peers closest to a key, under a prefix of the cluster's own.
// The provider records travel in raygo's own protocol (see recordsProtocol).
//
// It is the slow path. A peer asks the owner of an object first, and comes here
// when that hint fails; nothing here is waited for on the way of a task.
//
//   - [DHT.Provide] and [DHT.Withdraw] return at once. A few workers store the records at the
//     closest peers in batches, and again before they expire. A peer that is alone holds its
//     records until another appears.
//   - [DHT.Providers] answers within about a second with what it has found, even if peers are dead.
//     Peers that the failure detector calls dead are neither asked nor returned.
//   - Records are short-lived, so those of a dead peer expire. A live peer withdraws its own.
//
// Every table has a limit: this peer's announcements, its queue, and the records that it keeps for
// others, in total and per peer. At a limit, a local caller gets [ErrFull] and a remote record is
// refused. Both are counted.
//
// # The announcer
//
// raygo announces objects with code of its own, made for peers with few objects that must be found
// soon. The SweepingProvider of kad-dht does not fit: it cannot withdraw a record, has no
// bounds, and does not announce again when a small cluster grows. The price is CPU time where a peer
// keeps thousands of objects for long.
//
// A large object is announced in the DHT 30 seconds after it got its CID, because that dials about a
// dozen peers. Of those that fetch a program or a copy, about 32 announce it.
package dht
