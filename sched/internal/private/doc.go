// Package private lets the calls that tasks and actors make bypass the job's owner. It has one rule:
//
//	A call or put stays private to its caller's peer until another process needs it or something goes wrong. That
//	peer then publishes it to the owner, which takes over.
//
// The private path handles only a first attempt that ends normally. Retries, lineage, placement by data locality and
// reference counts between processes are implemented only at the owner. For holds, arguments and streams, a [Table]
// reuses package job: it has its own [job.State], without a log.
//
// # Calls
//
//	awaitsArgs ──▶ ready ──▶ sent ──▶ its result has come: only its objects are left
//	     └───────────┴─────────┴────▶ published: the owner has it, and its later reports
//
// A task is sent to this peer's executor (tasks.go). A method call is sent on a route, which is a direct channel
// from one process to one incarnation of an actor, on this peer or another (routes.go, inlets.go). Both run under
// msg.FirstAward.
//
// # Values
//
// A value is published when a message to the owner names it, when the owner asks for it, or after about two seconds.
// A medium result is never published for its age alone. A put is published if it is still held when a task of its
// process ends. A published value stays readable here, and the table keeps one hold at the owner for as long as it
// needs the value (publish.go).
//
// # Equivalence with the owner's path
//
// These lists show how a private call gets each of the owner's guarantees, limits, placement rules and counts. Add a
// line for every new rule of the owner. When in doubt, publish the call.
//
// Guarantees:
//
//   - Retries, their backoff, and waiting for a restart: a call is published when its first attempt fails.
//   - Surviving the caller's machine: a task, or a method call with retries, is published before its caller's result
//     is sent, and that result follows it through the owner (reports.go). A call with retries that nobody waits for
//     is published after a tick. A method call without retries reaches its actor before the caller's result is sent,
//     and keeps the actor alive.
//   - Ordering and at-most-once execution: invariants 4 to 7 below.
//   - Cancellation: it publishes the calls that it names, and their present and future children.
//   - Timeouts: the executor times a task. A method call is published when its timeout expires.
//   - Lineage and replicas: a stored result publishes its call. A medium result is then held until it is safe.
//   - The log, checkpoints, memoized results and calls between jobs: such calls are never private.
//   - Drains, and peers without private calls: everything is published.
//
// Limits:
//
//   - Unfinished calls and mailboxes: when a table or a route is full, calls go to the owner, which halts the
//     caller. A job's table holds 131,072 calls and small values, with 64 MiB. A process has up to 4,096 routes, each
//     with 4,096 unanswered calls and 16 MiB. A route has no window, so a crash can interrupt all its calls.
//   - Bytes of values: beyond 28 MiB of one class's results at a process, or 8 MiB of arguments in a table, medium
//     values stay in object stores (medium.go). The owner accepts everything that is published. If that exceeds its
//     budget, it disables further private calls (msg.Limits).
//   - Equal arguments: a repeated argument is stored if it would cross the network or accumulate, so its call goes
//     to the owner.
//   - A function's concurrency limit, and placement timeouts: such calls are never private.
//   - Blocked parents: the executor asks the table, as it asks the owner, whether their calls are queued
//     (backlog.go).
//   - Backpressure on streams: the table's state grants the credit.
//
// Placement:
//
//   - Strategies, placement groups, tasks without CPUs, and arguments from other processes: such tasks go to the
//     owner.
//   - Resources, labels, priorities and fair shares: the executor checks and ranks private classes like all others.
//   - Unneeded GPUs and a crowded store: the task goes to the owner if [Host.HasPenalty] is true.
//   - A peer on which a function fails: after a few consecutive failures, its tasks go to the owner (trust.go).
//   - Load, slow peers, graph order, and demand for the autoscaler: a task that cannot start soon is published. A
//     task that finds a free CPU takes it, even on a slow peer.
//
// Counts:
//
//   - Finished, failed and unfinished calls, also by actor: the table sends tallies, at most a tick late
//     (backlog.go).
//   - Calls that are lost with this peer: the owner counts those without retries as failed, from the last tally.
//   - History: each executor records what it has run, and the owner stores a sample (samples.go).
//
// # Invariants
//
//  1. Publishing is irreversible. Afterwards only the owner resolves the call, so a ref resolves once.
//  2. No message to the owner names a private object, or has a private task as its parent.
//  3. The arguments of a private call are all in the table.
//  4. A route never resends. If it breaks, its calls are published, and the owner claims them at the actor's peer.
//     That peer keeps each result until the caller's peer has acknowledged it or the owner has claimed it.
//  5. A route is open only while it cannot overtake any call that its process made through the owner.
//  6. A task's report is sent only when each of its calls has reached its actor or is published (reports.go).
//  7. An actor accepts direct calls only while it is certain that no later incarnation answers: see [Host.HasLease].
package private
