// Package place chooses the peer on which a ready task runs. Its state is soft: queues, offers and measurements can
// be discarded and learnt again. The [Owner] keeps everything that must survive.
//
// A [Placer] tracks the peers, and has a [Class] for each function with its options in the jobs that this peer owns.
// Ready tasks wait in their class rather than at a peer, so they are bound to a machine late. Package rank calls
// [Class.Turn], in one order with the calls for bids from other peers. A step begins with [msg.Step.Fire] and ends
// with [Placer.Flush].
//
// # Terms
//
//   - A slot is the resources for one task. To award a task is to assign it to a peer.
//   - A call is a call for bids. It stands for as long as the executor keeps offering slots for it.
//   - An offer is a slot that a bid has promised. A lease is a slot that an executor keeps briefly after its task
//     has ended.
//   - Home is the executor on this machine.
//   - A reader is a task with stored inputs, and a source is a task without any.
//   - A pool holds the ready tasks whose place or order matters, for all classes of a job that need equal resources.
//     A site is the part of a pool that waits for one peer.
//
// # Filters
//
// A peer gets no task of a class while one of these conditions holds. All are observed facts, not estimates:
//
//	resources, labels, platform  it lacks what the class asks for             feasible.go
//	affinity, placement group    the class is tied to other peers             feasible.go, confine.go
//	drain, distrust, rumour      it takes no tasks at all                     drain.go, placer.go
//	transient                    it may vanish, and another peer would do     transient.go
//	refusal                      a task's setup failed there, or it is sick   refusal.go, health.go
//	repeated failures            it gets no last attempts                     retry.go
//	limit                        the function is at its concurrency limit     limit.go
//
// # Cost terms
//
// One estimate, [Terms], gives the cost of a task at each remaining peer. It is the sum of:
//
//	Wait     the work that is queued for the peer                             steal.go
//	Program  transferring the job's program                                   cost.go
//	Start    starting a worker                                                cost.go
//	Move     transferring the inputs, and the result back from a far peer     links.go, far.go
//	Meet     transferring the result to the other inputs of its reader        graph.go
//	Run      the function's run time, at the peer's measured speed            speed.go
//	Load     the round trip, and penalties: for busy CPUs, a crowded store,   cost.go
//	         unused or scattered GPUs, and the task's earlier failure there
//
// The estimate is used in two ways:
//
//   - A task that prefers no peer goes to the best bid (choose.go). SPREAD and PACK compare task counts instead.
//   - A task with stored inputs, or whose result will be combined with others, waits for the peer that minimizes the
//     bytes moved (pool.go). Its missing inputs are prefetched there (prefetch.go). An idle peer steals the task if
//     moving it is estimated to be faster than waiting (steal.go).
//
// A task that needs GPUs goes to the suitable peer with the fewest free ones, which leaves whole machines for large
// requests. An actor starts at the peer that holds its constructor's large arguments, unless that peer already has
// too many actors (spread.go). A peer that was measured as slow is tried again after five minutes (speed.go).
//
// A slot that is offered to one class goes to the best task in that class's pool, which may be of another class
// (match.go). Independent tasks stay in a plain queue, and pay for none of this.
//
// # Task order
//
// A traversal of the submitted graph, called a survey, numbers the tasks so that results are consumed soon after
// they are produced (survey.go). Sources that are adjacent in this order go to the same peer (stretch.go). A free
// slot gets the first of these:
//
//	a retry                                                                   retry.go
//	the oldest task, at every 16th start or when running tasks overstay       order.go
//	the last reader, when running tasks overstay by far                       order.go
//	what a program waits for, or what begins a long chain                     order.go
//	a child, then a reader, then a source, each in the survey's order         queue.go
//
// # Waits
//
// These heuristics may leave a free slot unused:
//
//   - A task waits for its preferred peer, or for a prefetch (steal.go, prefetch.go).
//   - A source waits for its readers to catch up (pause.go).
//   - A task waits for a near peer (far.go), or under SPREAD for a less loaded one (spread.go).
//   - A retry stays with its inputs (retry.go).
//
// idle.go overrides all of them: once a peer's free capacity has been unused for 2 to 3 s, the oldest tasks that fit
// start there. This bounds the cost of a wrong estimate. Only these facts allow a longer wait:
//
//   - Moving the task's inputs to the idle peer, and its result back from a far one, would take longer. The time
//     of a prefetch to another peer does not count as waiting.
//   - The task is a source, and the peer's object store is more than 70 % full. It then waits up to 30 s.
//   - The task has failed there, or has one attempt left, and waits for a healthier peer (retry.go).
//   - The peer is paused for the function, because its latest calls have all failed there (health.go).
//   - A declared limit, a reservation for a larger task or a shortage of memory excludes the task.
//
// # Faulty peers
//
// A peer at which a function fails always has free capacity, so it could use up the retries of a whole batch. Once
// three different calls have failed there in a row, it gets no last attempts of the function while a healthy peer runs
// it. Once one of those calls succeeds elsewhere, the peer is paused for the function, for up to 30 s at a time, until
// a call succeeds there (health.go).
//
// # Acquiring slots
//
//   - A task starts locally, without a message, if its inputs are here and half of the CPUs stay free (turn.go).
//   - Otherwise the class calls for bids from the peers that can run it (feasible.go, call.go), or from a sample of
//     them in a large cluster (sample.go). A target is the state of one class at one peer (target.go).
//   - Short tasks are pipelined to busy peers, and recalled when another peer is idle (ahead.go).
//   - A round does not wait for the bid of a peer with high latency (far.go).
//   - A class that has placed nothing for a second asks a few peers to set resources aside (overdue.go).
//   - Of two classes of a job, the one that fewer peers can run gets a slot first (package rank).
//
// A nested task bypasses this package if its caller's peer has a slot for it, or will have one within 20 ms.
//
// The last 8,192 decisions are kept for raygo explain, with the cost terms of each bid (decision.go).
package place
