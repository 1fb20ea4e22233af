// Package failover lets any job survive a broken link, and lets a job with followers survive the loss of its owner.
// Package presence decides which peers are dead, and package replica elects the owner. This package announces the
// owner to the job's executors, and recovers the messages that were in flight.
//
// A peer keeps up to three structures for a job. A [Session] is an executor's state of its exchange with the owner,
// and the [Roster] is the owner's side of all sessions. A [Replica] is the job's log and state, at the owner and at
// each follower. A job without followers has no Replica, and a message counts as committed as soon as its owner
// receives it.
//
// # Rejoining
//
// One exchange both moves a session to a new owner and resumes it after a broken link:
//
//  1. The owner sends Owns, with its term and the sequence number of the last message that it received.
//  2. The executor sends Rejoin, and repeats the requests whose answers its processes still wait for.
//  3. The executor resends its later messages. Their sequence numbers let the owner apply each exactly once.
//  4. The executor sends Inventory. The owner stops the tasks that it never awarded, places again those that never
//     arrived, and frees the objects that it does not know.
//
// A new session begins with the same exchange, directly after JobOpen. So a session is older than any of the job's
// tasks at that executor.
//
// # Unreachable peers
//
// While a peer is unreachable, both sides keep all their state. Once it is suspect, the owner starts its tasks
// elsewhere if they have retries. Once it is declared dead, its session is closed permanently.
//
// # Changing the owner
//
// In a handover, the owner chooses a voter, catches up on its own session, and transfers the leadership of the log.
// It then continues as an executor (handover.go).
//
// In an election, the followers replace an unreachable owner. If the job can continue without the owner's machine,
// they do so once it is suspect (early.go), and otherwise once it is declared dead. They also wait for that if the log
// has fewer than three voters, or after three early elections in five minutes, because machines that stall in turns
// would keep moving the job.
//
// In both cases the new leader takes over the job and sends Owns to the executors, which rejoin (takeover.go). It
// places ready tasks at once. Until all executors have rejoined, it cannot confirm that a cancelled task runs
// nowhere (strays.go).
//
// # Authenticating a new owner
//
// An executor accepts a new owner only if all of these hold, so that no other peer can take a job over:
//
//   - The previous owner named the new one as a follower.
//   - The new owner's term is later.
//   - The previous owner is unreachable, or reports that it cannot commit.
//
// Such a follower may also refer the executor to the owner (referral.go). An executor accepts that the job has ended
// from its owner, or from a follower under the same conditions.
package failover
