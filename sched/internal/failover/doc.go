// Package failover lets every job outlast a broken link, and a job with followers its owner. Package
// presence says who is gone, and package replica who the owner is. This package tells everybody else, and
// mends what was on its way.
//
// A peer can have three things of a job. A [Session] is what an executor remembers of its talk with the
// owner, and the [Roster] is the owner's side of all those. A [Replica] is the job's log and state, at the
// owner and its followers. A job that nobody follows has no Replica, and what its owner has heard counts as
// committed.
//
// # Rejoining
//
// The same exchange moves a session to a new owner, and mends it after a broken link:
//
//  1. The owner says Owns, with its term and the number of the last message that it has heard.
//  2. The executor says Rejoin, and asks again for the answers that its processes still wait for.
//  3. It repeats its later messages. Each follows its number, so the owner applies each once.
//  4. It says Inventory. The owner stops what it never awarded, places again what never arrived,
//     and frees bytes that it does not know.
//
// A session begins with the same greeting, which follows JobOpen. So it is older than any task there.
//
// # Silence
//
// While a peer is unreachable, both sides keep all that they have. Once it is suspect, the owner starts its tasks
// elsewhere if they have retries. Once it is gone, its session is closed for good.
//
// # Changing the owner
//
// In a handover, the owner chooses a voter, catches up on its own session, and passes on the leadership of the
// log. It then goes on as an executor (handover.go).
//
// In an election, the followers replace an unreachable owner. They do so once it is suspect if the job can go on
// without that machine (early.go), and otherwise once it is gone. Package replica holds the vote.
//
// Either way, the log's new leader takes the job over and greets the executors, which rejoin (takeover.go). It places
// ready tasks at once. Until all executors have rejoined, it cannot be sure that a cancelled task runs nowhere
// (strays.go).
//
// # Whom an executor believes
//
// It accepts a new owner that the last one named as a follower, under a later term, once the last
// one is out of reach or says that it cannot commit. Such a follower may also refer it to the owner
// (referral.go). So no other peer can talk it away from a job.
// It believes that the job has ended if its owner says so, or a follower under the same conditions.
package failover
