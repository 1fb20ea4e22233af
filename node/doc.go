// Package node makes a running peer out of its parts. It turns what arrives from programs and peers into
// events for the core (package sched), and carries out the core's effects.
//
// This package only opens the parts (open.go), connects them (parts.go), gives each effect to the part
// that carries it out (effects.go), and starts and stops them (node.go).
//
// # The parts
//
// The parts are in node/internal. Each owns its tables, and imports only the parts above it. One
// mutex guards the core and all those tables.
//
//	loop         that mutex, and the turns in which the core is stepped
//	remotes      the linked peers, and what is sent to them
//	logwriter    the logs of detached jobs, to disk and back
//	jobs         jobs, with their programs, classes and drivers
//	jobfiles     the files that jobs write
//	memoizer     the results of memoized calls
//	detached     finding and handing over jobs that outlive their driver
//	gateway      calls to the actors of other jobs
//	names        the names of actors across jobs
//	conns        the connections of drivers, workers and commands
//	workers      worker processes, their isolation and their output
//	queryserver  questions and commands
//	router       what arrives from other peers
//
// # The families
//
// The peer's other packages know nothing of those tables, and import no part. Each family imports
// only itself and the families above it. They all use the errors in package startup to refuse to
// start. Those that commands or rigs use too are in the module's own folder internal.
//
//	processes    internal/process probe startup
//	storage      internal/disk programs joblog datadir saved eviction
//	network      internal/network fetch identity socket
//	observation  internal/dashboard inspect history output timeline usage tracing otlp
//	             httpport appmetrics accounting
//
// Package internal/rigs/archtest of this module reads both lists, and holds the imports to them.
//
// # Access
//
// The socket belongs to the peer's user (mode 0600), and refuses processes that a task started. The
// HTTP port is on loopback and needs a token (package door).
package node
