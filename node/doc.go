// Package node owns a running peer. It turns what arrives from programs and peers into events for
// the core (package sched), and carries out the core's effects.
//
// # The loop
//
// One mutex, called the loop, guards the core and the tables beside it. A goroutine that has events
// takes a turn (Node.turn): it locks, steps the core, appends frames to connections, unlocks and
// flushes. Nothing in a turn blocks. Slow work runs in a goroutine and takes another turn with its
// result.
//
// A queue with its own goroutine would be tidier. But a hand-off between goroutines costs 10 to 20
// µs on an idle machine, and a call would need four.
//
// # Files
//
//	node.go, open.go      start and stop; open.go wires all parts together
//	loop.go, effects.go   the turn, and what each effect does
//	socket.go, proc.go    programs: their frames become events (also handshake.go, alloc.go)
//	notify.go, backlog.go results for programs, and what happens when somebody reads too slowly
//	jobs.go, foreign.go   jobs that started here, and jobs of other peers
//	detached.go           finding and handing over jobs that outlive their driver
//	workers.go, output.go worker processes and what they print
//	links.go, remote.go   messages from and to other cores, through package mesh
//	questions.go          queries, which package inspect answers from state.go
//	commands.go           queries that do something: cancel, replay, invite, revoke
//
// # Limits
//
// A program that does not read fills only its own bounded buffer. Further notices are kept as small
// marks and sent when it reads again, so nobody else waits. A job with too many unfinished calls is
// told to stop. A driver that ignores this is no longer read. A worker always is, because its
// results free room.
//
// # Access
//
// The socket belongs to the peer's user (mode 0600), and refuses processes that a task started. The
// HTTP port is on loopback and needs a token (package door).
//
// This package is a part of the peer, and not for programs to import.
package node
