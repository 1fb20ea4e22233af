// Package gateway lets a process call an actor of another job.
//
// The results of such a call must be objects of the caller's own job, so that its tasks can take them. So
// the call goes to a proxy: an actor of the caller's job whose worker is a goroutine of a peer. The proxy
// attaches to the actor's job as a guest, submits each call there, and copies arguments and results
// between the two jobs' shared memory. It speaks package ipc to both, as any program does.
//
//	proxy.go       the life of a proxy
//	host.go        its connection to the actor's job
//	visit.go       calls of an actor with checkpoints, which count once
//	arguments.go   a call on its way to the actor
//	results.go     its results and items on their way back
//	copier.go      the objects behind the refs in both
//	value.go       the bytes of one value
//	older.go       changing the IDs in them, for programs of 0.2.0
//	kill.go        killing an actor of another job, and removing its placement group
//	session.go     a connection to one job
//
// A proxy serves one process and one actor. It submits calls in the order in which they reach it. If
// it loses the actor's job, the calls that were under way fail, unless the actor has checkpoints: that job
// then remembers them, and they are sent again.
package gateway
