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
// A put is also published if it is still held when a task of its process ends.
// It stays readable here, and the table has one hold at the owner for as long as it needs the value (publish.go).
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
//
// This package is a part of the peer, and not for programs to import.
package private
