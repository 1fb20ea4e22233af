// Package place chooses where a ready task runs. Its state is soft: queues, offers and measurements
// that can be thrown away and learnt again. What must survive is kept by the [Owner].
//
// A [Placer] knows the peers, and has a [Class] for each function with its options in the jobs that
// this peer owns. Ready tasks wait in their class and not in the queues of peers, so they are bound
// to a machine late. Each class gets its [Class.Turn] from the ranking, which it shares with
// the calls of other peers. A step begins with [msg.Step.Fire] and ends with [Placer.Flush].
//
// # The way of a task
//
//  1. A task without special wishes starts here if its arguments are here and half of the CPUs stay
//     free. No message is sent (turn.go).
//  2. Otherwise the class calls for bids, for all its ready tasks. It asks the peers that have the
//     resources, the labels and a build of the program (feasible.go). Of 32 peers or more it asks a
//     sample: first those that hold the arguments, then those where it ran lately. If few have room,
//     gossip says which (call.go, sample.go).
//  3. The round ends when enough is offered, or after twice the usual answer time. Tasks wait for
//     that, unless the last sample had too little room. What a class has at one peer is its target
//     there: offered slots, leases, and tasks (target.go).
//  4. Each task goes to the target where it is expected to be done first. The estimate adds up
//     bringing the program, starting a worker, moving the arguments, and the mean run. It is
//     corrected by how the peer's earlier estimates turned out. Load, unwanted GPUs and a full store
//     count against a peer, and ties within a tenth are random. SPREAD takes the peer with the fewest
//     tasks instead, and PACK the fullest (choose.go).
//  5. Short tasks, and tasks whose arguments have to travel, are sent ahead to busy peers. They are
//     recalled when another peer is idle (ahead.go).
//  6. A peer that is more than 10 ms farther than the nearest is not waited for. It gets a task
//     only if the way there takes less than half of the wait near by (far.go).
//  7. A class that has placed nothing for a second has a few peers set room aside (overdue.go).
//  8. A peer that could not set a task up is left out for a while, unless no other is left (refusal.go).
//
// The last 8,192 decisions are kept with the terms of each bid, for raygo explain (decision.go).
//
// # Words
//
// A class is a remote function together with its options. A slot is the resources for one task. An
// offer is a slot that a bid has promised, and a lease is one that an executor keeps briefly after its
// task has ended. A call stands while the executor goes on offering slots for it. To award a task is
// to give it to a peer. Home is the executor on this machine.
//
// This package is a part of the peer, and not for programs to import.
package place
