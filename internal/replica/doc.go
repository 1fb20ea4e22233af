// Package replica replicates a log to three peers, so that it survives the loss of any one. It serves the logs of
// jobs and of the name registry. It drives etcd's raft library, and does not interpret the entries. Like the rest of
// the core, it has no clock, goroutines or I/O.
//
// # Leader and followers
//
// The leader of a job's [Log] is the job's owner. It applies entries to its own state at once, and appends them to
// [Log.Batch]. It passes everything that a program could observe through [Log.Hold], which delays it until a
// majority has stored all entries so far. So nothing that was observed is ever rolled back. Followers apply only
// committed entries. A deposed leader discards its state, and rebuilds it from the committed log.
//
// # No heartbeats
//
// Peers already monitor their links, so an idle log sends no messages and sets no timer. A follower starts an
// election when its leader is declared dead, or as soon as it is suspect if the host is [Impatient]. A follower
// ignores candidates while it has a link to its leader. The raft library draws election timeouts from an unseeded
// source. Followers are never ticked, so these timeouts have no effect, and the package is deterministic.
//
// # Membership
//
// A log starts with its leader as the only member. The leader adds peers as learners, sends them a snapshot, and
// then promotes them to voters. It removes members that die or leave. Member IDs are never reused, so a peer that
// lost its disk cannot vote twice.
//
// With two voters, a majority needs both. In that case the leader continues alone if its follower is unreachable.
// The follower continues alone only if the leader's copy is permanently lost, and their logs have agreed since they
// were last apart. Otherwise it waits, and keeps its copy.
//
// A member that may have lost unsynced writes in a crash does not vote as if it had them (lostwrites.go).
//
// # Resending
//
// Other peers number their messages to the owner, and keep them in an [Outbox]. The log records each sender's last
// applied number, in the same batch as the entries that its messages caused. A new owner reads that [AppliedSeq],
// and the sender resends all later messages.
package replica
