// Package job owns the one description of a job: its tasks, refs, streams, lineage and copies, and
// who waits for what.
//
// # A job is a log
//
// A [State] changes only by [State.Apply]. It reads no clock and no configuration, draws no random
// number and asks nobody, so the same entries always lead to the same state. Where the time or a limit
// matters, the owner decides and writes the decision into the [Entry]. What follows from an entry
// comes back as a list of [Result]. This is the whole life of an ordinary task:
//
//	entry     results
//	Submit    Ready: it needs a place
//	Give      none; a peer has it now, under a new award
//	End       Left, Over: the record of the attempt, Notify: the value for its caller
//	Release   Free, if the value was stored
//
// The owner acts on the results. A follower gets the same entries, encoded by [Append], and drops the
// results ([State.Replay]). [State.Snapshot] is a shorter log that leads to the same state.
//
// # Tasks
//
// A task waits for its arguments, then for a place, and then an executor has it (task.go). The owner's
// own executor is one like any other. A report counts only if it comes from that executor and names
// the current award ([State.Awarded]). Crashes, the program's errors, kills for memory and failed
// fetches each have a budget of retries (attempt.go). A cancel is answered only when its outcome is
// certain. A task that ignores it is settled anyway, and lingers until its executor reports
// (cancel.go).
//
// # Kinds of class
//
// That life is the same for every class. Three choices are not, and each is an interface that [Define]
// fills in from the options. The role says what a task is for: a value, an actor, a call of one, or a
// request that the state answers itself (role.go). The kind of result says which objects a task makes
// and how they get their values: one, several parts, or a stream (resultkind.go). The recovery says where
// another attempt begins, and what happens when an object is lost (recovery.go). All that is special about
// generators is one of each of the last two (generator.go).
//
// # Objects
//
// An object gets its value once. It is kept while a process holds it, an unfinished task needs it, a
// live object contains it, or it is an item that nobody has taken (object.go, proc.go). A generator's
// items are objects, and its stream counts how far producer and consumers are (stream.go).
//
// # Loss
//
// The state knows which peers have the bytes of each stored object (copies.go). An object without a
// holder is lost. Nothing happens until somebody needs it. Then its task runs again, and so do those of
// its lost arguments, each at most MaxRetries times (lineage.go).
//
// # Changing it
//
// A new fact is an exported field of a record, or a new entry in entry.go and at the end of the kinds
// in codec.go. Logs and snapshots then carry it without further work. What the next owner could learn
// again does not belong here, but in package owner.
//
// # Words
//
// A class is a remote function together with its options. An award is the owner's numbered grant of
// one task to one executor: a report that names an earlier award is ignored. A task is settled once
// its outcome is decided. An incarnation is one process of an actor, from a start to the next restart.
// A hold is one ref that a process has to an object, and a pin is one that a task has. "Invariant 8" and the
// like are the numbered invariants in ARCHITECTURE.md.
package job
