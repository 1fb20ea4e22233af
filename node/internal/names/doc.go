// Package names is a peer's client of the registry: the cluster's replicated table of the names of actors and
// placement groups, and of the users' keys and values. A name is a user, a namespace and a text. The anonymous
// namespace of a job never comes here. Package sched/internal/registry decides; this one waits for it and does its
// I/O.
//
// To claim a name is to ask for it for a new actor or group, and its holder is the one that has it. A survey puts one
// question to many peers. The charter is the record of the registry's voters. "The loop is held" means that the
// caller holds the peer's one mutex (package loop).
//
//	service.go    the registry's requests and effects
//	lookup.go     finding, claiming and listing names
//	held.go       what this peer's jobs have, for the registry
//	survey.go     asking the linked peers what their jobs have
//	answer.go     answering that
//	groups.go     placement groups by their IDs
//	end.go        ending an actor or a group of another job
//	values.go     keys and values
//	bootstrap.go  whether this peer may found the registry
//	recovery.go   what a person decides, and what jobs are told of it
//	disk.go       the registry's files
//
// Only the registry can say that a name is free. That an actor has it is known to the owner of its job too. So
// while the registry keeps a lookup waiting, the linked peers are asked.
package names
