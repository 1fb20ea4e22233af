// Package directory is the cluster's one authority for the names of actors and placement groups, and keeps
// small values for each user. Tasks and unnamed actors never come here, and a cluster that uses no name and no
// value has no directory.
//
//	directory.go  one peer's part: its events and the charter
//	links.go      the peers in reach, and what each has been told
//	client.go     the requests of this peer, until a leader has answered them
//	founding.go   agreeing that there is no directory, and beginning one
//	delegate.go   who holds a poll in a large cluster
//	tally.go      what the answers to a poll come to
//	voter.go      a copy of the log, and who should have one
//	leader.go     serving requests
//	names.go      giving names, and finding out whether one is still in use
//	values.go     keys and values
//	state.go      what the log's entries lead to
//
// # Voters
//
// The state is replicated by package replica at up to three peers. The leader replaces those that fail or
// drain. It names the voters in a charter, which every peer stores. So a peer that restarts alone knows that
// there is a directory, and waits for it.
//
// # Names
//
// The directory gives a name to a job, and that job's owner gives it to an actor. So only the owner knows
// whether the name is still in use, and the leader asks it before it says so or gives the name to another job.
// Each claim has a fencing number, and an answer about one claim never ends a later one.
//
// A name is also free when all peers that could have its job are given up. If one of them was only cut off, it
// reports its names when it is back. Those that have a later claim are lost, and their holders end. A peer with
// names reports to every new leader, which gives no name away until all connected peers have reported. A new
// directory hears from all, and so learns of names that are older than itself.
//
// # Founding
//
// A peer that needs the directory and finds no leader polls all linked peers, or has another do so (delegate.go).
// Each promises to help only one such peer at a time, and objects unless it reaches most of the peers that it knows
// of. The new directory answers nothing until most of them have stored its charter. Two majorities share a peer, so
// there is no second founding.
//
// The same poll continues a directory whose voters have ended: the peer with the best copy begins a new
// generation from it. That needs proof of each missing voter's end, and silence is none. A firewall's refusal or
// a person's word can be a false proof, and two clusters can be joined. Then the directory with the lesser
// founding gives way when the two meet, and hands over its values.
package directory
