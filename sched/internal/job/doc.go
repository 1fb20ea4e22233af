// Package job is the state machine of one job: its tasks, refs, streams, lineage and object locations, and who waits
// for them.
//
// # Terms
//
// Package sched defines class, owner, executor and award.
//
//   - A task is settled once its outcome is decided.
//   - An incarnation is one process of an actor, from a start to the next restart.
//   - A hold is a process's reference to an object, and a pin is a task's.
//   - "Invariant 8" and the like refer to the numbered invariants in ARCHITECTURE.md.
//
// # A job is a log
//
// A [State] changes only through [State.Apply]. It reads no clock or configuration, draws no random numbers and does
// no I/O, so the same entries always produce the same state. Where time or a limit matters, the owner decides, and
// records the decision in the [Entry]. Apply returns the consequences of an entry as a list of [Result]. This is the
// life cycle of an ordinary task:
//
//	entry     results
//	Submit    Ready: the task must be placed
//	Give      none; the task is assigned to a peer, under a new award
//	End       Left, Over: the record of the attempt, Notify: the value for its caller
//	Release   Free, if the value was stored
//
// The owner acts on the results. A follower applies the same entries, encoded by [Append], and discards the results
// ([State.Replay]). [State.Snapshot] returns a shorter log that produces the same state.
//
// # Tasks
//
// A task waits for its arguments, then for placement, and is then assigned to an executor (task.go). The owner's
// local executor is treated like any other. A report is accepted only if it comes from the assigned executor and
// names the current award ([State.Awarded]). Crashes, application errors, out-of-memory kills and failed fetches
// each have their own retry budget (attempt.go). A cancellation is answered only when its outcome is certain. A task
// that ignores the cancellation is settled anyway, and its record stays until its executor reports (cancel.go).
//
// # Kinds of class
//
// All classes share that life cycle. They differ in three interfaces, which [Define] selects from the options:
//
//   - The role is what a task is for: a value, an actor, a method call, or a request that the state answers itself
//     (role.go).
//   - The result kind determines which objects a task produces and how they are resolved: one, several parts, or a
//     stream (resultkind.go).
//   - The recovery determines where a retry begins, and what happens when an object is lost (recovery.go).
//
// Generators are just one result kind and one recovery (generator.go).
//
// # Objects
//
// An object is resolved once. It is kept while a process holds it, an unfinished task needs it, a live object
// contains it, or it is an unconsumed item of a stream (object.go, proc.go). A generator's items are objects, and
// its stream tracks the positions of the producer and the consumers (stream.go).
//
// # Lost objects
//
// The state records which peers hold each stored object (copies.go). An object without a holder is lost, and is
// recomputed only when it is needed. Its task then runs again, as do the tasks of its lost arguments, each at most
// MaxRetries times (lineage.go).
//
// # Adding state
//
// Add an exported field to a record, or add an entry to entry.go and to the end of the kinds in codec.go. Logs and
// snapshots then include it automatically. State that the next owner could derive again belongs in package owner.
package job
