// Package gossip owns what a peer knows of the others without asking: what each
// is (its signed advert), roughly how busy it is, and whether it is alive.
//
// It is a state machine like sched: Step takes the time and an event and returns
// effects, Next says when a Tick is due; it has no clock, no goroutines and no
// I/O, and its random choices come from a seed. Three things go on in it:
//
//   - View (view.go): adverts merged by (incarnation, sequence number) and loads by (incarnation,
//     beat). The merge is commutative, associative and idempotent, so views that have heard the
//     same are equal, whatever the order and the repeats.
//   - Rounds (core.go): a peer swaps a bounded digest of loads with a few random neighbours, so its
//     cost does not grow with the cluster. Now and then, and on every new link, two peers compare
//     hashes to find missing adverts.
//   - Detector (detector.go): pings silent peers, asks others about them, and declares them dead.
//
// pace.go says how often all that is due.
//
// Terms:
//   - A link is the lasting relation between two peers, over which they gossip. A neighbour is a
//     linked peer.
//   - A link is idle while it counts as up but has no connection. The detector does not watch its
//     peer.
//   - An incarnation is one run of a peer's process. A later run has a higher number.
//   - To bury a peer is to record in the view that an incarnation is dead. That record, a
//     tombstone, is called a grave.
//   - A beat is a heartbeat counter in a load, which shows that its peer still runs.
//   - A stamp is the version of an advert: its peer, incarnation and sequence number.
//
// An advert is trusted because the peer that it describes has signed it. A load is only an unsigned
// hint.
package gossip
