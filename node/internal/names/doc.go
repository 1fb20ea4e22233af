// Package names is a peer's client of the registry: the cluster's replicated table of the names of actors and
// placement groups, and of the users' key-value pairs. A name consists of a user, a namespace and a string. Names in
// a job's anonymous namespace are not registered. Package sched/internal/registry makes the decisions, and this
// package does its I/O and waits for its answers.
//
// To claim a name is to request it for a new actor or group, which then is its holder. A survey sends one query to
// many peers. The charter is the record of the registry's voters. "The loop is held" means that the caller holds the
// peer's mutex (package loop).
//
//	service.go    the registry's requests and effects
//	lookup.go     finding, claiming and listing names
//	held.go       reporting the names of this peer's jobs to the registry
//	survey.go     asking linked peers for the names of their jobs
//	answer.go     answering such a survey
//	groups.go     finding placement groups by ID
//	end.go        ending an actor or a group of another job
//	values.go     keys and values
//	bootstrap.go  whether this peer may found the registry
//	recovery.go   an operator's recovery decisions, and notifying jobs of them
//	disk.go       the registry's files
//
// Only the registry can confirm that a name is free. But a job's owner also knows which names its actors hold, so a
// lookup that is waiting for the registry also asks the linked peers.
package names
