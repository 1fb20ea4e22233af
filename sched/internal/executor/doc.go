// Package executor runs tasks on this machine. It keeps the resources, the worker processes and the
// attempts on them. It runs what it is given and reports how that ended, and leaves retries, values
// and the choice among machines to the owners.
//
// An [Executor] has a [Job] for each job that may run here, and a [Class] for each function with
// its options. A step is [msg.Step.Fire], an event or a message, [Executor.Resume], the turns of the
// [rank.Queue], and [Executor.Flush]. Effects go to the shared [msg.Step], and what is for owners
// goes to the [Host].
//
// # Room
//
// Whose turn it is, the ranking decides. In its turn a class asks [Class.Room], which is the same
// for an owner on this machine and for another peer's call or assigned tasks (guest.go).
//
// Resources leave the ledger only as a reservation, a slot for one task (reservation.go). Three
// things hold one (lease.go):
//
//	an offer     a bid has promised it to an owner, for 2 s
//	an attempt   a task runs in it, or waits for its worker or its arguments
//	a lease      its task has ended, and it stays for 100 ms so that the next task needs no call
//
// A lease gives way to anybody who lacks room, unless its user is owed the slot (users.go). An owner on
// this machine answers within the step, so it needs neither offers nor leases. Assigned tasks that find no
// room for 300 ms go back.
//
// A class whose owner says that it is overdue has a claim: what it needs is set aside as it falls
// free. Otherwise small tasks could keep a large one waiting for ever (claim.go).
//
// # Workers
//
// A worker serves one job, environment and set of devices (worker.go). A job's first ordinary task
// starts one worker for each CPU, because a task that waits for a start holds its CPU meanwhile.
//
// An attempt takes a slot and gets a worker (attempt.go), has its stored arguments fetched (arguments.go),
// and runs until its worker sends a result (result.go).
// While it waits for a value or for room in the object store it lends its CPU back, and keeps all
// else (blocked.go, child.go). Short tasks are sent to a worker ahead, and are recalled if the
// one in front turns out to be long (ahead.go). When memory runs short, the worker that uses most
// beyond what it asked for is killed (memory.go), and fewer calls of its function run at once for as
// long as they are large (footprint.go). Only so many calls of a function may be blocked (parents.go).
//
// A generator that is paused goes on while other work waits for what it holds (streams.go).
//
// A worker that is sent a constructor becomes an actor, and leaves the pool with its slot (actor.go).
//
// A bundle of a placement group is a reservation with a ledger of its own (bundle.go, subledger.go).
//
// When workers do not start, their tasks go back and the class gets no room until a probe has started
// (setup.go). Why this machine cannot run some tasks is kept for raygo status (health.go).
//
// # Words
//
// A class is a remote function together with its options. An award is the owner's numbered grant of
// one task to one executor: a report that names an earlier award is ignored. A ledger counts free
// resources. A guest is a task, or a class, whose owner is another peer. A Stand is the message that
// tells such an owner how many leases and tasks its class has here. "Call" means an owner's call for
// bids, except in actor.go, where it is a call of an actor.
package executor
