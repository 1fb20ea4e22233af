// Package sched owns every decision of a peer about tasks, refs, resources and workers: what is
// ready, what starts where, who is told, and what is retried, cancelled or freed.
//
// A [Core] is a state machine. [Core.Step] takes the time and an event, and returns effects for the
// caller to carry out. [Core.Next] says when to call it with a Tick if nothing else happens. It has
// no clock, no goroutines and no I/O, and its random numbers come from a seed. The same events give
// the same effects, so an incident can be replayed and a test can drive it by hand.
//
// # The parts
//
// This package routes events, checks what other peers may speak of, and translates their numbers for
// classes. The decisions are made in its parts, best read in this order:
//
//	msg        the words that all parts share: events, effects, messages
//	job        what is true of one job, as a log of entries; this must survive
//	owner      appends those entries and acts on what follows from them
//	place      where ready tasks go: calls and bids; it can all be learnt again
//	executor   this machine: resources, workers, leases
//	rank       whose turn it is, among the classes of owners here and elsewhere (in internal)
//	mailbox    the order of an actor's calls (in internal)
//	replica    one log at three peers, by Raft
//	failover   how a job outlasts a link, and changes its owner
//	presence   who is linked, unreachable or gone (in internal)
//
// The stories in testdata show them at work, event by event.
//
// # Words
//
// A class is a remote function together with its options. A job's owner is the peer that has its state
// and decides about its tasks, and an executor is a peer that runs them. An award is the owner's grant
// of one task to one executor. Awards are numbered, so that a report about an earlier one can be
// ignored. "Invariant 8" and the like refer to the numbered invariants in ARCHITECTURE.md.
//
// # A step
//
//  1. The timers that are due fire, the earliest first.
//  2. The event goes to its part (core.go). A request of a process goes to the owner of its job,
//     here or at another peer (proc.go). A message is first checked against what its sender may
//     speak of (receive.go).
//  3. Owners get the reports of this peer's executor, blocked tasks go on, and classes take
//     turns by rank for what is free. That repeats until no report is left.
//  4. What was collected for other peers is sent, one message of each kind (peer.go).
//
// Owner and executor use the same messages on one machine as between two. Here they are structs
// handed over within the step (hosts.go), so a task is submitted, placed and sent to a worker in one.
package sched
