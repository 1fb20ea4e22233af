// Package launch starts worker processes, isolates them as far as the machine allows, and stops them. No worker
// outlives its peer, even after kill -9.
//
// # A worker
//
// A worker runs the driver's own binary. The peer keeps that file open, so it still works after go run has deleted
// it or a build has replaced it. The worker gets one end of a socket pair, the driver's arguments and environment,
// and its job's temporary directory. The peer's own environment may hold secrets, so variables.go selects the
// variables that a worker inherits from it.
//
// A worker serves one job. Reusing it would save a few milliseconds of startup, but the next job could see the
// previous job's arena and package variables.
//
// If a program can act as a fork server (Spec.Forks), the second and all later workers with the same command and
// environment are forked from that server (forkserver.go). The first worker is forked too if the server preloads
// packages.
//
// # Isolation
//
// The workers of a job run under a cell (package cell): a supervising process that starts with the first worker and
// ends with the job. The cell and the job's directory together form the job's sandbox.
//
// Namespaces, Landlock and cgroups may each be unavailable: in containers, on old kernels, or without root. So [New]
// probes what works, and reports the result as a [Tier]. Peers advertise their tier, and owners can require one. The
// advertised tier applies to the jobs of other members. A job of the peer's own user runs as that user, so it may
// get a weaker tier. In the weakest tier a cell hides nothing, but still cleans up.
package launch
