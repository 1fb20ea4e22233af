// Package private keeps a job's owner out of the path of its workers' calls. It has one rule:
//
//	A call or put stays private to its caller's peer until another process needs it or something goes wrong. That
//	peer then publishes it to the owner, which takes over.
//
// The private path knows only a first attempt that ends normally. Retries, lineage, placement by data and reference
// counts between processes stay with the owner. Holds, arguments and streams are not written again either: a [Table]
// keeps them in a [job.State] of its own, which has no log.
//
// # A call
//
//	awaitsArgs ──▶ ready ──▶ sent ──▶ its result has come: only its objects are left
//	     └───────────┴─────────┴────▶ published: the owner has it, and its later reports
//
// A task is sent to this peer's executor (tasks.go). A call of an actor is sent on a route to the actor's peer, which
// may be this one (routes.go, inlets.go). Both run under msg.FirstAward.
//
// # A value
//
// A value is published when a message to the owner names it, when the owner asks for it, or after about two seconds.
// Age alone does not publish a medium result. A put is published if it is still held when a task of its process ends.
// It stays readable here, and the table has one hold at the owner for as long as it needs the value (publish.go).
//
// # What the owner does for a call
//
// This is how a private call gets each guarantee, limit, penalty and count of the owner. A new rule of the owner needs
// a line here. When in doubt, the call is published.
//
// Guarantees:
//
//   - Retries, their pauses, and waits for a restart: a call is published when its first attempt fails.
//   - Surviving its caller's machine: a task, or a call with retries, is published before its caller's result leaves,
//     and that result passes the owner behind it (reports.go). One with retries that nobody waits for is published
//     after a tick. A call without retries reaches its actor before that result leaves, and keeps the actor alive.
//   - Order, and running at most once: invariants 4 to 7.
//   - Cancels: a cancel publishes the calls that it names, and their present and later children.
//   - Timeouts: the executor times a task. A call of an actor is published when its time is over.
//   - Lineage and second copies: a stored result publishes its call. A medium one is then held until it is safe.
//   - The log, checkpoints, memoized results and calls between jobs: such calls are never private.
//   - Drains, and peers that lack private calls: everything is published.
//
// Limits:
//
//   - Unfinished calls and mailboxes: at the bounds of a table or a route, calls go to the owner, which halts the
//     caller. A route has no window, so a crash can interrupt all its calls.
//   - Bytes of values: medium ones stay in stores beyond maxCarried (medium.go). The owner takes all that is published.
//     If that exceeds its room, it has nothing more kept private (msg.Limits).
//   - Equal arguments: a repeated one is stored if it would cross the network or pile up, so its call goes to the
//     owner.
//   - Concurrent calls of a function, and the time to be placed: such calls are never private.
//   - Blocked parents: the executor asks the table, as it asks the owner, whether their calls are queued (backlog.go).
//   - Backpressure of streams: the table's state gives the credit.
//
// Placement:
//
//   - Strategies, groups, tasks without CPUs, and arguments of other processes: such tasks go to the owner.
//   - Resources, labels, priorities and fair shares: the executor checks and ranks private classes like all others.
//   - Unneeded GPUs and a crowded store: the task goes to the owner if [Host.HasPenalty] says so.
//   - A peer on which a function fails: after a few failures in a row its tasks go to the owner (trust.go).
//   - Load, slow peers, the order of a graph, and demand for the autoscaler: a task that cannot start soon is
//     published. One that finds a free CPU takes it, even at a slow peer.
//
// Counts:
//
//   - Finished, failed and unfinished calls, also by actor: tallies, which are at most a tick late (backlog.go).
//   - Calls that are lost with this peer: the owner counts those without retries as failed, by the last tally.
//   - History: each executor records what it has run, and the owner stores a sample (samples.go).
//
// # Invariants
//
//  1. Publishing is one-way. Afterwards only the owner answers for a call, so a ref resolves once.
//  2. No message to the owner names a private object, or has a private task as its parent.
//  3. The arguments of a private call are all in the table.
//  4. A route sends nothing twice. If it breaks, its calls are published, and the owner claims them at the actor's
//     peer. That peer keeps each result until the caller's peer has acknowledged it or the owner has claimed it.
//  5. A route is open only while none of its process's calls through the owner could be overtaken.
//  6. A task's report leaves only when each of its calls has reached its actor or is published (reports.go).
//  7. An actor takes direct calls only while it is certain that no later incarnation answers: see [Host.HasLease].
package private
