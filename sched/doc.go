// Package sched makes all of a peer's decisions about tasks, refs, resources and workers: which tasks are ready,
// where they start, who is notified, and what is retried, cancelled or freed.
//
// A [Core] is a deterministic state machine. [Core.Step] takes the time and an event, and returns effects for the
// caller to execute. [Core.Next] returns the time at which the next Tick event is due. The core has no clock,
// goroutines or I/O, and its random numbers come from a seed. So an incident can be replayed, and a test can drive
// the core event by event, as the transcripts in testdata do.
//
// # Terms
//
//   - A class is a remote function together with its options.
//   - A job's owner is the peer that holds the job's state and schedules its tasks.
//   - An executor is a peer that runs tasks. It may be the owner itself.
//   - An award is a fencing token that numbers each assignment of a task to an executor. A report with an older
//     award is ignored.
//
// "Invariant 8" and the like refer to the numbered invariants in ARCHITECTURE.md.
//
// # Packages
//
// This package routes events, authorizes messages from other peers, and translates their class numbers. The
// decisions are made in the following packages, which are best read in this order. msg and replica are in the
// module's internal directory, and the others are in sched/internal.
//
//	msg        shared types: events, effects, messages
//	job        the state of one job, built from a log of entries
//	owner      appends those entries and acts on their results
//	place      chooses peers for ready tasks, by calling for bids
//	executor   this machine's resources, workers and leases
//	rank       fair ordering of the classes of local and remote owners
//	mailbox    the order of an actor's calls
//	private    calls by tasks and actors that bypass the owner
//	gang       reserves the bundles of placement groups
//	replica    replicates a log to three peers with Raft
//	failover   reconnecting to a job's owner, and replacing it
//	presence   which peers are linked, unreachable or declared dead
//	registry   cluster-wide names, and the key-value store
//
// # A step
//
//  1. The timers that are due fire, the earliest first.
//  2. The event is dispatched (core.go). A request from a process goes to the owner of its job, which may be another
//     peer (proc.go). A message from a peer is first checked against its sender's rights (receive.go).
//  3. The local executor's reports are delivered to local owners, blocked tasks resume, and classes get the free
//     resources in order of rank. This repeats until no report is left.
//  4. The messages for other peers are sent, batched into one message of each kind (peer.go).
//
// An owner and an executor exchange the same messages on one machine as between two. On one machine the messages are
// structs that are passed within the step (hosts.go), so a single step can submit a task, place it and send it to a
// worker.
package sched
