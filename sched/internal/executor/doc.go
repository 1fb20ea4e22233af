// Package executor runs tasks on this machine. It tracks the machine's resources, its worker processes and the
// attempts that run on them, and reports how each attempt ends. Retries, values and the choice of machine are up to
// the job's owner.
//
// An [Executor] has a [Job] for each job that may run here, and a [Class] for each function with its options. A step
// consists of [msg.Step.Fire], one event or message, [Executor.Resume], the turns of the [rank.Queue], and
// [Executor.Flush]. Effects are appended to the shared [msg.Step], and messages for owners go to the [Host].
//
// # Terms
//
// Package sched defines class, owner and award.
//
//   - A ledger counts free resources, and a slot is the resources for one task.
//   - A guest is a task or a class whose owner is another peer.
//   - A Stand is the message that tells such an owner how many leases and tasks its class has here.
//   - "Call" means an owner's call for bids, except in actor.go, where it means a method call.
//
// # Reservations
//
// Package rank decides which class is served next. That class then asks [Class.Room] for capacity, which applies the
// same rules to a local owner as to another peer's call or assigned tasks (guest.go).
//
// Resources leave the ledger only as a reservation of one slot (reservation.go). A reservation is held by one of
// three things (lease.go):
//
//	an offer     a bid has promised it to an owner, for 2 s
//	an attempt   a task runs in it, or waits for its worker or its arguments
//	a lease      its task has ended, and it is kept for 100 ms so that the next task needs no call
//
// A lease is released to any class that lacks capacity, unless the lease's user is owed the slot (users.go). A local
// owner answers within the step, so it needs neither offers nor leases. An assigned task that gets no slot within
// 300 ms is returned to its owner.
//
// A class that its owner marks as overdue gets a claim: resources are set aside for it as they are freed. Otherwise
// small tasks could starve a large one (claim.go).
//
// # Workers
//
// A worker serves one job, environment and set of devices (worker.go). A job's first ordinary task starts one worker
// for each CPU, because a task holds its CPU while it waits for a worker to start.
//
// An attempt takes a slot and a worker (attempt.go), has its stored arguments fetched (arguments.go), and runs until
// the worker sends a result (result.go).
//
//   - A task that blocks on a value, or on space in the object store, releases its CPU and keeps its other resources
//     (blocked.go, child.go). The number of blocked tasks of a function is bounded (parents.go).
//   - Short tasks are pipelined to a busy worker, and recalled if the task in front runs long (ahead.go).
//   - When memory runs short, the worker that most exceeds its request is killed (memory.go). The function's
//     concurrency is then reduced for as long as its tasks stay large (footprint.go).
//   - A paused generator is resumed while other work waits for its resources (streams.go).
//   - A worker that is sent a constructor becomes an actor, and leaves the pool with its slot (actor.go).
//   - A bundle of a placement group is a reservation with its own ledger (bundle.go, subledger.go).
//   - If workers fail to start, their tasks are returned, and the class gets no slots until a probe worker has
//     started (setup.go). The reason is kept for raygo status (health.go).
package executor
