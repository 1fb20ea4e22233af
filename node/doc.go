// Package node makes a running peer out of its parts. It turns what arrives from programs and peers into
// events for the core (package sched), and carries out the core's effects.
//
// This package only opens the parts (open.go), connects them (parts.go), gives each effect to the part
// that carries it out (effects.go), and starts and stops them (node.go).
//
// # The parts
//
// These are in node/internal. Each owns its tables, and imports only those above it. One mutex guards
// the core and all those tables.
//
//	loop         that mutex, and the turns in which the core is stepped
//	remotes      the linked peers, and what is sent to them
//	logwriter    the logs of detached jobs, to disk and back
//	jobs         jobs, with their programs, classes and drivers
//	memoizer     the results of memoized calls
//	detached     finding and handing over jobs that outlive their driver
//	names        the names of actors across jobs
//	gateway      calls to the actors of other jobs
//	conns        the connections of drivers, workers and commands
//	workers      worker processes, their isolation and their output
//	queryserver  questions and commands
//	router       what arrives from other peers
//
// # What the parts use
//
// The other packages below node know nothing of those tables. They come in four families.
//
//	network      mesh, host, link, wire, member, fetch; internal/identity, internal/socket
//	workers      launch, cgroup, python, machine, procs; internal/probe
//	storage      programs, memo, joblog; internal/datadir, internal/saved
//	observation  inspect, history, archive, output, timeline, usage, tracing, otlp, dashboard;
//	             internal/httpport
//
// Package internal/startup has the errors that all of them refuse to start with.
//
// # Access
//
// The socket belongs to the peer's user (mode 0600), and refuses processes that a task started. The
// HTTP port is on loopback and needs a token (package door).
//
// This package is a part of the peer, and not for programs to import.
package node
