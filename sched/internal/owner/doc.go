// Package owner runs a job on the peer that owns it. It turns requests, reports and timers into log entries, applies
// them to the job's state, and acts on the results.
//
//	request, report, timer ──▶ Owner.Apply ──▶ job.State ──▶ results ──▶ dispatchers, executors, processes
//	                                └──▶ Log, if the job is detached
//
// [Owner.Apply] is the only way to change a job (owner.go). Entries take effect at once. Only answers to processes
// and the deletion of objects wait for the [Log] to commit, because they cannot be undone. A job without a log runs
// the same code without waiting.
//
// Each class has a [Dispatcher], which gets its ready tasks to executors. Method calls need no bids: they wait in
// mailboxes (actors.go) and are sent to the actor's peer (calls.go).
//
// Everything that an owner keeps outside the job's state is soft state, which [Owner.Resume] rebuilds:
//
//   - which tasks are queued, backing off, or waiting for a memoized result (class.go, task.go);
//   - which peers were asked to copy objects (copies.go);
//   - which processes are throttled, because all jobs in [Owners] share one memory budget (load.go);
//   - which peers have lost tasks or objects without reporting it (trust.go).
//
// # Terms
//
// Package sched defines class, executor and award.
//
//   - An incarnation is one process of an actor.
//   - A peer is absent while its link is down and the job still waits for it. When it returns, its Inventory lists
//     what it still has.
//   - An actor's report is unsafe while an object that it depends on exists on only one peer (checkpoints.go).
package owner
