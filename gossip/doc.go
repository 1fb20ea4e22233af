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
// To bury a peer is to record in the view that one run of it, an incarnation, is dead.
//
// An advert is trusted because the peer that it describes has signed it. A load is only an unsigned
// hint.
//
// This package is a part of the peer, and not for programs to import.
package gossip
