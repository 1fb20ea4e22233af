// Package registry is the cluster's single authority for the names of actors and placement groups, and stores each
// user's key-value pairs. Tasks and unnamed actors never use it. It prefers consistency to availability: it never
// retracts an answer, and when it cannot be sure, it waits and reports why.
//
//	registry.go   one peer's instance: its events and the charter
//	links.go      reachable peers, and what each has been sent
//	client.go     this peer's requests, until a leader has answered them
//	founding.go   which peer creates the registry, and when
//	recovery.go   continuing without a quorum
//	rivals.go     discovering a second registry
//	obstacles.go  explaining to users why there is no leader
//	voter.go      a replica of the log, and the choice of voters
//	leader.go     serving requests
//	names.go      granting names, and checking whether one is still in use
//	values.go     keys and values
//	state.go      the replicated state machine
//
// # Voters
//
// Package replica replicates the state to at most three peers, and Raft alone elects the leader. The leader replaces
// voters that fail or drain. It lists the voters in a record called the charter, which every peer stores. So a peer
// that restarts alone knows that a registry exists, and waits for it.
//
// # Founding
//
// A peer whose own address is in its --bootstrap list founds the registry only once all those addresses answer. If
// its address is the first in the list, it waits for at most 70 s. If the peers were only given each other's
// addresses, one of them founds the registry once all have connected.
//
// # Names
//
// The registry grants a name to a job, and the job's owner assigns it to an actor. Only the owner knows whether the
// name is still in use, so the leader asks the owner before it reports the name as taken or grants it to another
// job. Each claim has a fencing number, so an answer about one claim never ends a later claim.
//
// A name also becomes free when all peers that could have its job are declared dead. If one of them was only
// partitioned, it reports its names when it returns. It loses the names that have a later claim, and their holders
// are ended.
//
// A peer with names reports them to every new leader, which grants no name until all connected peers have reported.
// All peers report to a new registry, which so learns of names that predate it.
package registry
