// Package place chooses where a ready task runs. Its state is soft: queues, offers and measurements
// that can be thrown away and learnt again. What must survive is kept by the [Owner].
//
// A [Placer] knows the peers, and has a [Class] for each function with its options in the jobs that
// this peer owns. Ready tasks wait in their class and not in the queues of peers, so they are bound
// to a machine late. Each class gets its [Class.Turn] from the ranking, which it shares with
// the calls of other peers. A step begins with [msg.Step.Fire] and ends with [Placer.Flush].
//
// # The cost model
//
// One estimate says what a task would cost at a peer: the wait, the start, moving its inputs and its result,
// and its run at that peer's speed (cost.go). Rates between peers (links.go), and run times, result sizes and
// speeds (speed.go) are measured as the job runs. The estimate is used in two directions:
//
//   - A task that is tied to no peer goes to the best bid (choose.go). SPREAD and PACK compare counts instead.
//   - A task with stored inputs, or whose result meets others, waits for the peer where the fewest bytes move
//     (pool.go). What it lacks there is prefetched (prefetch.go). An idle peer steals it if the estimate says
//     that moving beats waiting (steal.go).
//
// Classes of a job that need the same room share a pool of such tasks, and a slot that one class was offered
// goes to the best task of them all (match.go). Independent calls stay in a plain queue, and cost nothing more.
//
// # The order
//
// A survey numbers the submitted graph so that results are read soon after they are made (survey.go). Sources
// that are neighbours in that order go to one peer (stretch.go). Readers go before sources, and what is awaited
// or on a long chain before both, within bounds (order.go).
//
// # Getting slots
//
//   - A task starts here without a message if its inputs are here and half of the CPUs stay free (turn.go).
//   - Otherwise the class calls for bids at the peers that can run it (feasible.go, call.go), or in a large
//     cluster at a sample (sample.go). What a class has at one peer is its target there (target.go).
//   - Short tasks are sent ahead to busy peers, and recalled when another is idle (ahead.go).
//   - The bid of a peer with a high latency is not waited for (far.go).
//   - A class that has placed nothing for a second has a few peers set room aside (overdue.go).
//   - A peer that could not set a task up is left out for a while, unless no other is left (refusal.go).
//   - A retry waits for a peer at which it has not failed (retry.go).
//   - A function may limit its concurrent calls (limit.go).
//
// The last 8,192 decisions are kept with the terms of each bid, for raygo explain (decision.go).
//
// # Words
//
// A class is a remote function together with its options. A slot is the resources for one task. An
// offer is a slot that a bid has promised, and a lease is one that an executor keeps briefly after its
// task has ended. A call stands while the executor goes on offering slots for it. To award a task is
// to give it to a peer. Home is the executor on this machine. A reader is a task with stored inputs,
// and a source is one without. A site is the part of a pool that waits for one peer.
//
// This package is a part of the peer, and not for programs to import.
package place
