// Package node assembles a running peer. It turns messages from programs and other peers into events for the core,
// which is the state machine in package sched, and executes the effects that the core returns.
//
// This package itself only constructs the peer's parts (open.go), wires them together (parts.go), dispatches each
// effect to its part (effects.go), and starts and stops them (node.go).
//
// # The parts
//
// The parts are the packages in node/internal that share one mutex, called the loop. It guards the core and the
// tables of all parts. Each part imports only the parts listed above it.
//
//	loop         the mutex, and stepping the core while it is held
//	remotes      linked peers, and their outgoing messages
//	logwriter    writing and reloading the logs of detached jobs
//	jobs         jobs, with their programs, classes and drivers
//	jobfiles     the files that jobs write
//	memoizer     the results of memoized calls
//	detached     finding and handing over jobs that outlive their driver
//	gateway      calls to the actors of other jobs
//	names        the client of the name registry
//	conns        the connections of drivers, workers and commands
//	workers      worker processes, their isolation and their output
//	queryserver  queries and administrative commands
//	router       dispatching messages from other peers
//
// # The families
//
// The peer's other packages import no part, and form four families. Each family imports only itself and the families
// listed above it. All of them report a refusal to start with the errors of package startup. A package is in
// node/internal, unless commands or test rigs use it too. In that case the list has its full path.
//
//	processes    internal/process probe startup
//	storage      internal/disk programs joblog datadir saved eviction
//	network      internal/network fetch identity socket
//	observation  internal/dashboard inspect history output timeline usage tracing otlp
//	             httpport appmetrics accounting
//
// A test in internal/rigs/archtest parses both lists, and checks the imports against them.
//
// # Access
//
// The Unix socket belongs to the peer's user (mode 0600), and refuses processes that a task started. The HTTP port
// listens on loopback and requires a token (package door).
package node
