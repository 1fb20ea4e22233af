// Package msg owns the vocabulary of the core. It decides nothing, and every part imports it.
//
//   - An [Event] is something that happened to a peer: a process submitted a task, a worker ended.
//   - An [Effect] is something that the core wants done: start a worker, send a message.
//   - A [Message] is what one core says to another.
//   - A [Request] is what a process asks of its job, and an [Answer] is what it is told. Both
//     travel as messages when the process is attached to another peer than the job's owner.
//   - A [Value] is what is known of an object: its bytes, where they are stored, or a failure.
//
// An owner and an executor speak like this:
//
//	owner                        executor
//	JobOpen, ClassOf  ------->             once for each job and class
//	Call              ------->             "I have tasks of this class"
//	                  <-------   Bid       slots, reserved for a while
//	Assign            ------->             tasks, each under a new award
//	                  <-------   Done      results, and the slots that the owner may keep
//
// # Words
//
// A class is a remote function together with its options. An award is the owner's numbered grant of
// one task to one executor: a report that names an earlier award is ignored. A job's owner is the peer
// that has its state, and an executor is a peer that runs its tasks. A slot is the resources for one
// task. A CID is the hash of an object's content.
package msg
