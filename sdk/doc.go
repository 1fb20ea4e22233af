// Package raygo runs Go functions as tasks in other processes, on one machine or a cluster. A call
// returns a [Ref] at once. Pass the ref to other calls, or wait for its value with [Get].
//
// A program registers functions in package-level variables, hands its main
// function to Main, and calls:
//
//	var Square = raygo.Func1(square)
//
//	func square(ctx context.Context, x int) (int, error) { return x * x, nil }
//
//	func main() {
//		raygo.Main(func(ctx context.Context) error {
//			ref := Square.Remote(ctx, 7) // runs in a worker process
//			n, err := raygo.Get(ctx, ref)
//			…
//		})
//	}
//
// The process that you start is the driver. [Main] finds a peer and runs the function. It tries the
// [Address] option, $RAYGO_ADDRESS, an embedded peer (sdk/p2p) and the default socket, and
// otherwise starts a private peer. The peer starts the same binary as workers. There, Main serves
// tasks and never returns.
//
// # Values
//
// You can pass numbers, strings, slices, maps, pointers, times, errors, protobuf messages, and structs with
// their exported fields. Use [RegisterType] for a type inside an interface, and [RegisterCodec] for one whose
// data is in unexported fields. What cannot be sent is named in an error or a warning.
//
// What you receive is your own copy, to change and to keep. But a task must clone a slice of 64 MiB or more
// to keep it after it returns. A [View] reads a large slice without a copy.
//
// # Refs
//
// A Ref is a small comparable value. Its object lives while a copy of the ref is reachable, or
// while an unfinished task or another object needs it. The garbage collector notices dropped refs;
// Release frees them at once.
//
// # Common mistakes
//
//   - A Get inside the loop that submits makes tasks run one at a time. Submit all, then get.
//   - Reading results in submission order waits for the slowest. Use [AsCompleted].
//   - A large value that is passed to many calls is copied for each. [Put] it once.
//   - A task that returns a ref from its own Put costs the caller a second Get. Return the value.
//   - Very short tasks cost more to send than to run. Give each about a millisecond or more.
//   - A goroutine that outlives its task keeps running during the worker's next tasks.
//   - Package variables are not shared: each worker has its own.
//
// # How calls travel
//
// The caller makes a task's ID itself, so Remote needs no answer from the peer. A call after a
// pause is sent at once; a burst is batched into few writes. A large argument is put into the
// object store and travels as a ref. Items of a stream are copied out, so a stream of any length
// passes through a small store.
//
// After a lost connection the session attaches again, but does not repeat calls: only the program
// knows whether they may run twice. A detached job is sent again the calls that it never got.
//
// # What a checkpoint lacks
//
// If a state has no method AfterRestore, a running goroutine or a changed environment or folder gives
// a warning. So does an unexported field of plain data that JSON, gob or CBOR has skipped, unless it
// is tagged raygo:"-".
//
// # Contexts in a detached job
//
// A context cancels its calls as in any job, but the end of the driver cancels nothing. The driver
// ends when its function returns, when its session is closed or over, or when the context of Main or
// Init is cancelled, as by Ctrl-C.
//
//   - A deadline that passes while the driver is there cancels the call at once. Nobody watches it
//     after that: use the Timeout option for a limit that outlives the program.
//   - A cancel takes effect after one second, and only if the driver has not ended by then. So a defer
//     cancel() on the way out leaves the tasks running. If the way out takes longer, submit with
//     context.WithoutCancel(ctx).
//   - Cancel takes effect at once. Use it to stop a task just before the end.
//   - Once a session has lost its peer, a context does not cancel the calls that were made until then.
//
// # Actors
//
//   - MaxRetries on a method lets a call run more than once. A method's Timeout counts from the call.
//   - The order of a process's calls holds when a detached job's session reconnects. A program that
//     uses Attach is a new caller.
//   - An actor gets copies of its arguments. It may keep and change them.
//   - Release gives a handle up without waiting for the garbage collector. A state that is an
//     io.Closer is closed when the actor or its job ends, but not by Kill.
//   - Calls of a dead actor fail with ErrActorDied, whose text has the cause. During a restart they
//     may fail with ErrActorUnavailable. Neither says whether the call ran.
//
// # Cancelling
//
// Cancel ends the task's ctx; a task that ignores it is reported and its result discarded. Force()
// kills its process. Recursive(false) spares the tasks that it submitted. A cancelled task is never
// tried again. Commands that the task started, and theirs, get SIGINT after one second and SIGKILL two
// seconds later.
package raygo
