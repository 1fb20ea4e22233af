// Package executor owns this machine: its resources, its worker processes, and the attempts that
// run on them. It runs what it is given and reports how that ended. It knows nothing of refs,
// retries or other machines.
//
// An [Executor] has a [Job] for each job that may run here, and a [Class] for each function with
// its options. A step is [msg.Step.Fire], then an event or a message, then [Executor.Schedule] and
// [Executor.Flush]. Effects go to the shared [msg.Step], and what is for owners goes to the [Host].
//
// # Whose turn it is
//
// A class wants room when its owner has called for bids, or has assigned tasks that have not begun.
// All such classes are ranked together, whoever owns them (turn.go):
//
//  1. The higher priority.
//  2. The deeper task. Children run before new parents, so the number of blocked workers grows
//     with the depth of a program and not with its width.
//  3. The job with the fewest attempts here.
//  4. The class that was served longest ago.
//
// When a class has been passed over for a second, what falls free is set aside for it. Otherwise
// small tasks could keep a large one waiting for ever.
//
// # Slots and leases
//
// A slot is the resources of one task (ledger.go). When a call has its turn, a slot is reserved and
// offered in a bid. The rest of the call stands, and is served as slots fall free. A slot whose
// task ended stays with its owner for 100 ms as a lease, so that the next task needs no call. An
// idle lease gives way to anybody who needs it. Assigned tasks that find no room for 300 ms go back
// (lease.go).
//
// An owner on this machine is a [msg.Caller]. It hands over the same [msg.Assigned] and gets the
// same [msg.TaskResult]. It answers within the step, so it needs neither reservations nor leases.
//
// # Workers
//
// A worker serves one job, environment and set of GPUs (worker.go). A job's first ordinary task
// starts one worker for each CPU, because a task that waits for a start holds its CPU meanwhile.
//
// An attempt takes a slot, gets a worker, has its stored arguments fetched, and runs (attempt.go).
// While it waits for a value or for room in the object store it lends its CPU back, and keeps all
// else (blocked.go). Very short tasks are sent to a worker several ahead, and are recalled if the
// one in front turns out to be long (ahead.go). When memory runs short, the worker that uses most
// beyond what it asked for is killed (memory.go).
package executor
