// Package owner drives a job on the peer that leads it. It turns requests, reports and the passing
// of time into entries, and acts on what follows from them.
//
//	request, report, timer ──▶ Owner.Apply ──▶ job.State ──▶ results ──▶ dispatchers, executors, processes
//	                                └──▶ Log, if the job is detached
//
// [Owner.Apply] is the only way in which a job changes (owner.go). Entries take effect at once. Only
// answers to processes and the deletion of bytes wait for the [Log], because they cannot be taken
// back. A job that is not detached has no log, and runs the same code without waiting.
//
// How the ready tasks of a class reach executors is up to its [Dispatcher]. Calls of actors take
// no bids: they wait in mailboxes (actors.go) and go to where their actor is (calls.go).
//
// All that an owner keeps beside the state can be lost. [Owner.Resume] derives it again:
//
//   - which tasks are queued, back off, or wait for a known result (class.go, task.go);
//   - which peers were asked for copies (copies.go);
//   - which processes must slow down, because the jobs of [Owners] share one memory (load.go);
//   - which peers have lost tasks or objects without saying so (trust.go).
//
// # Words
//
// A class is a remote function together with its options. An award is the owner's numbered grant of
// one task to one executor: a report that names an earlier award is ignored. An incarnation is one
// process of an actor. A peer is absent while its link is down and the job still waits for it, and its
// Inventory is the list of what it still has when it is back. An actor's report is unsafe while bytes
// that it needs are at one peer only (checkpoints.go).
package owner
