// Package registry is the cluster's one authority for the names of actors and placement groups, and keeps
// small values for each user. Tasks and unnamed actors never come here. It never takes back an answer: when in
// doubt it waits, and says why.
//
//	registry.go  one peer's part: its events and the charter
//	links.go      the peers in reach, and what each has been told
//	client.go     the requests of this peer, until a leader has answered them
//	founding.go   who begins the registry, and when
//	recovery.go   going on without a majority
//	rivals.go     meeting another registry
//	obstacles.go  why there is no leader, for people
//	voter.go      a copy of the log, and who should have one
//	leader.go     serving requests
//	names.go      giving names, and finding out whether one is still in use
//	values.go     keys and values
//	state.go      what the log's entries lead to
//
// # Voters
//
// The state is replicated by package replica at up to three peers, and raft alone decides who leads. The leader
// replaces voters that fail or drain. It names them in a charter, which every peer stores. So a peer that restarts
// alone knows that there is a registry, and waits for it.
//
// # Names
//
// The registry gives a name to a job, and that job's owner gives it to an actor. So only the owner knows
// whether the name is still in use, and the leader asks it before it says so or gives the name to another job.
// Each claim has a fencing number, and an answer about one claim never ends a later one.
//
// A name is also free when all peers that could have its job are declared dead. If one of them was only cut off, it
// reports its names when it is back. Those that have a later claim are lost, and their holders end. A peer with
// names reports to every new leader, which gives no name away until all connected peers have reported. A new
// registry hears from all, and so learns of names that are older than itself.
//
// A founder whose own address is in its --bootstrap waits until all those addresses answer, but only
// for 70 s if its own is the first. If the peers were only told of each other, one founds when all
// have met.
package registry
