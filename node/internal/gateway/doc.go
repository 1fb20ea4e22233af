// Package gateway lets a process call an actor of another job.
//
// The results of such a call must be objects of the caller's own job, so that its tasks can take them as arguments.
// So the call goes to a proxy: an actor of the caller's job whose worker is a goroutine in a peer. The proxy
// attaches to the actor's job as a guest, submits each call there, and copies arguments and results between the two
// jobs' shared memory. It uses the protocol of package ipc with both jobs, as any program does.
//
//	proxy.go       the life of a proxy
//	host.go        its connection to the actor's job
//	visit.go       how the job of an actor with checkpoints remembers a proxy
//	dedup.go       calls of such an actor, which are applied exactly once
//	arguments.go   a call on its way to the actor
//	results.go     its results and items on their way back
//	copier.go      the objects behind the refs in both
//	value.go       the bytes of one value
//	older.go       rewriting the IDs inside values, for stored jobs of 0.2.0
//	pairs.go       removing the encodings that stored jobs before 0.5.0 cannot read
//	kill.go        killing an actor of another job, and removing its placement group
//	upgrade.go     moving an actor to the code of another job's program
//	session.go     a connection to one job
//
// A proxy serves one process and one actor. It submits calls in the order in which they reach it. If it loses its
// connection to the actor's job, the calls in flight fail. If the actor has checkpoints, the proxy resends them
// instead, and that job deduplicates them. It does so for up to 16,384 calling processes, and remembers each until ten
// minutes after it disconnects.
//
// # What the caller sees
//
//   - A ref that has no value yet is passed on at once, and its value follows. If the calling process or the other
//     job ends first, the ref fails. A stream cannot be an argument.
//   - A handle in an argument or a result keeps its actor alive while the calling process lives.
//   - What the actor prints during a call is shown to the calling job, unless the actor's job has turned its output
//     off. If calls run concurrently, each of their callers sees the lines of all.
//   - A process keeps proxies for the 256 actors that it called last. If it calls an actor again after 256 others,
//     the new call may overtake its earlier ones that have not finished.
package gateway
