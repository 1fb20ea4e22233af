// Package node makes a running peer out of its parts. It turns what arrives from programs and peers into
// events for the core (package sched), and carries out the core's effects.
//
// This package only opens the parts (open.go), connects them (parts.go), gives each effect to the part
// that carries it out (effects.go), and starts and stops them (node.go).
//
// # The parts
//
// Each part owns its tables, and imports only the parts above it. One mutex guards the core and all
// those tables.
//
//	internal/loop         that mutex, and the turns in which the core is stepped
//	internal/remotes      the linked peers, and what is sent to them
//	internal/logwriter    the logs of detached jobs, to disk and back
//	internal/jobs         jobs, with their programs, classes and drivers
//	internal/jobfiles     the files that jobs write
//	internal/memoizer     the results of memoized calls
//	internal/detached     finding and handing over jobs that outlive their driver
//	internal/gateway      calls to the actors of other jobs
//	internal/names        the names of actors across jobs
//	internal/conns        the connections of drivers, workers and commands
//	internal/workers      worker processes, their isolation and their output
//	internal/queryserver  questions and commands
//	internal/router       what arrives from other peers
//
// # The families
//
// The other packages below node know nothing of those tables, and import no part. Each family
// imports only itself and the families above it. They all use the errors in internal/startup to
// refuse to start.
//
//	processes    launch cgroup python machine procs internal/probe internal/startup
//	storage      programs memo joblog internal/datadir internal/disk internal/saved internal/eviction
//	network      mesh host link wire member fetch internal/access internal/identity internal/socket
//	observation  inspect history archive output timeline usage tracing otlp dashboard
//	             internal/httpport internal/appmetrics internal/accounting
//
// Package internal/rigs/archtest of this module reads both lists, and holds the imports to them.
//
// # Access
//
// The socket belongs to the peer's user (mode 0600), and refuses processes that a task started. The
// HTTP port is on loopback and needs a token (package door).
//
// This package is a part of the peer, and not for programs to import.
package node
