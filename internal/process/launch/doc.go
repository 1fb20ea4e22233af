// Package launch owns worker processes. It starts them, isolates them as far as the machine allows,
// and ends them. No worker outlives its peer, even after kill -9.
//
// # A worker
//
// A worker runs the driver's own binary. The peer keeps that file open, so it still works after go
// run has deleted it or a build has replaced it. The worker gets one end of a socket pair, the
// driver's arguments and environment, and its job's temporary directory. variables.go says what it
// gets of the peer's environment, which may hold keys.
//
// A worker serves one job. Sharing would save a start of some milliseconds, but the next job could
// see the last one's arena and package variables.
//
// A program may be able to serve as a fork server (Spec.Forks). Its second worker with the same
// command and environment, and all later ones, are then forked from one: see forkserver.go.
// So is the first, if the fork server is to import packages.
//
// # Isolation
//
// The workers of a job live in a cell (package cell): a sandbox with a supervising process, which starts with
// the first of them and ends with the job. A job's cell and its directory together are its sandbox. Namespaces,
// Landlock and control groups are each missing somewhere: in containers, on old kernels, without root. So [New]
// tries what works, and reports it as a [Tier]. Peers advertise their tier, and owners can demand one. That tier
// is for other members' jobs. A job of the peer's own user keeps that user, so it may get a weaker one. In the
// weakest a cell hides nothing, but still cleans up.
package launch
