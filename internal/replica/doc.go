// Package replica keeps the log of a detached job at three peers, so that the job outlives any one
// of them. Consensus is etcd's raft library. This package drives it, and does not know what the
// entries mean.
//
// # The owner and its followers
//
// The leader of a [Log] owns the job. It applies entries to its own state at once and appends them
// to [Log.Batch]. It passes whatever a program would see through [Log.Hold], which waits until a
// majority has stored every entry so far. So nothing that somebody saw is ever taken back.
// Followers apply committed entries only. An owner that loses the lead throws its state away and
// makes it again from the committed log.
//
// # No heartbeats
//
// Peers already watch their links, so a log at rest sends nothing and sets no timer. A follower
// stands for election when its leader is declared dead, or suspect if the host is [Impatient]. It
// ignores candidates while it has a link to its leader. Raft draws election timeouts from a source
// that no seed controls. We never tick a follower, so they have no effect, and the same calls always
// give the same results.
//
// # Members
//
// A log starts with its owner alone. The leader adds peers as learners, sends them a snapshot, and
// makes them voters when they have it. It removes members that die or leave. Each member has a
// number that is never used again, so a peer that lost its disk cannot vote twice.
//
// Two voters have no majority without each other. There the leader goes on alone when its follower
// is unreachable. The follower does only when the leader's copy is lost for good, and only if their
// logs have agreed since they were last apart. Otherwise it waits, and keeps its copy.
//
// A member that may have lost writes with its machine does not vote as if it had them (lostwrites.go).
//
// # Saying things again
//
// Other peers number what they tell the owner and keep it in an [Outbox]. The log records how far
// each sender has been heard, in the same batch as the entries that its messages caused. A new
// owner reads that [AppliedSeq], and the sender repeats the rest.
//
// Like the rest of the core, the package has no clock, goroutine or I/O.
package replica
