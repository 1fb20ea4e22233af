// Package raygo runs Go functions as tasks in other processes, on one machine or a cluster. A call returns a [Ref]
// at once. Pass the ref to other calls, or wait for its value with [Get].
//
// A program registers functions in package-level variables, and passes its main function to Main:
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
// The process that you start is the driver. [Main] finds a peer and runs the function. It tries the [Address]
// option, $RAYGO_ADDRESS, an embedded peer (sdk/p2p) and the default socket, and otherwise starts a private peer.
// The peer starts the same binary as workers. There, Main serves tasks and never returns.
//
// # Where to start
//
//   - Register a function with [Func1], and call it with [Task1.Remote].
//   - Wait for results with [Get] or [GetAll], or pass refs on with [Task1.RemoteArgs].
//   - Loop over many inputs with [Each]. Combine results with [Reduce]. Group or join with [Shuffle].
//   - Share a large value with [Put]. Stream results with [Gen1].
//   - Keep state in an actor with [Actor1] and [Method1], or in several with [NewPool].
//   - Ask for resources and retries with an [Option], such as [NumCPUs] or [MaxRetries].
//   - With cobra or a configuration file, begin main with [ServeIfWorker].
//
// The digit in a name is the number of parameters after the context, from 0 to 5. Only the variant with a 1 is
// documented in full.
//
// # Values
//
// You can pass numbers, strings, slices, maps, pointers, times, errors, protobuf messages, and structs. A value
// arrives whole, or the call fails with the name of the field. Use [RegisterType] for a type inside an interface,
// [RegisterCodec] for one that cannot be sent as it is, and the tag cbor:"-" to leave a field out.
//
// A value that you receive is a copy, which you may modify and keep. However, a task must clone a slice of 64 MiB or
// more to keep it after it returns. A [View] reads a large slice without a copy.
//
// # Refs
//
// A Ref is a small comparable value. Its object lives while a copy of the ref is reachable, or while an unfinished
// task or another object needs it. The garbage collector notices dropped refs; Release frees them at once.
//
// # Common mistakes
//
//   - A Get inside the loop that submits makes tasks run one at a time. Submit all, then get.
//   - Reading results in submission order waits for the slowest. Use [Each] with [Unordered].
//   - A large value that is passed to many calls is copied for each. [Put] it once.
//   - A task that returns a ref from its own Put costs the caller a second Get. Return the value.
//   - Very short tasks cost more to send than to run. Give each about a millisecond or more.
//   - A goroutine that outlives its task keeps running during the worker's next tasks.
//   - Package variables are not shared: each worker has its own.
//
// # How calls are sent
//
// The caller generates each task's ID, so Remote does not wait for the peer. A call after a pause is sent at once; a
// burst is batched into few writes. A large argument is put into the object store and passed by ref. Items of a
// stream are copied out, so a stream of any length passes through a small store.
//
// After a lost connection the session reconnects, but does not resend calls: only the program knows whether they may
// run twice. For a detached job, it resends the calls that the job never received.
package raygo

//go:generate go run ./internal/gen -o tasks_gen.go
