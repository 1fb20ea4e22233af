// Package msg defines the inputs and outputs of the core, which is the state machine in package sched. It makes no
// decisions, and every package of the core imports it.
//
//   - An [Event] is something that happened at a peer: a process submitted a task, a worker exited.
//   - An [Effect] is an action that the core requests: start a worker, send a message.
//   - A [Message] is sent from one core to another.
//   - A [Request] is sent by a process to its job, and an [Answer] is the reply. Both travel as messages if the
//     process is attached to a peer other than the job's owner.
//   - A [Value] describes a resolved object: its bytes, the place where they are stored, or a failure.
//
// A job's owner is the peer that holds its state, and an executor is a peer that runs its tasks. They exchange these
// messages:
//
//	owner                        executor
//	JobOpen, ClassOf  ------->             once for each job and class
//	Call              ------->             "I have tasks of this class"
//	                  <-------   Bid       slots, reserved for a while
//	Assign            ------->             tasks, each under a new award
//	                  <-------   Done      results, and the slots that the owner may keep
//
// A class is a remote function together with its options. A slot is the resources for one task. An award is a
// fencing token that numbers each assignment of a task to an executor: a report with an older award is ignored. A
// CID is the hash of an object's content.
package msg
