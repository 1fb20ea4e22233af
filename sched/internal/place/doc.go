// Package place chooses where a ready task runs. Its state is soft: queues, offers and measurements
// that can be thrown away and learnt again. What must survive is kept by the [Owner].
//
// A [Placer] knows the peers, and has a [Class] for each function with its options in the jobs that
// this peer owns. Ready tasks wait in their class and not in the queues of peers, so they are bound
// to a machine late. Each class gets its [Class.Turn] from the ranking, which it shares with
// the calls of other peers. A step begins with [msg.Step.Fire] and ends with [Placer.Flush].
//
// # Filters
//
// A peer gets no task of a class while one of these is against it. All are facts, and none is a guess:
//
//	resources, labels, platform  it lacks what the class asks for             feasible.go
//	affinity, placement group    the class is tied to other peers             feasible.go, confine.go
//	drain, distrust, rumour      it takes no tasks at all                     drain.go, placer.go
//	transient                    it may vanish, and another peer would do     transient.go
//	refusal                      it could not set a task up, or is sick       refusal.go, health.go
//	repeated failures            it gets no last attempts                     retry.go
//	limit                        the function runs as many calls as it may    limit.go
//
// # Cost terms
//
// One estimate, [Terms], says what a task would cost at each remaining peer. It is the sum of:
//
//	Wait     the work that is queued for the peer                             steal.go
//	Program  bringing the job's program                                       cost.go
//	Start    starting a worker                                                cost.go
//	Move     bringing the inputs, and the result back from a far peer         links.go, far.go
//	Meet     bringing the result to the other arguments of its reader         graph.go
//	Run      the function's run time, at the peer's measured speed            speed.go
//	Load     the round trip, and penalties: for busy CPUs, a crowded store,   cost.go
//	         unused or scattered GPUs, and the task's earlier failure there
//
// The estimate is used in two directions:
//
//   - A task that is tied to no peer goes to the best bid (choose.go). SPREAD and PACK compare counts instead.
//   - A task with stored inputs, or whose result meets others, waits for the peer where the fewest bytes move
//     (pool.go). What it lacks there is prefetched (prefetch.go). An idle peer steals it if the estimate says
//     that moving beats waiting (steal.go).
//
// A task that needs GPUs goes to the suitable peer with the fewest free ones, which leaves whole machines for large
// requests. An actor starts at the peer that holds its constructor's large arguments, unless that peer already has
// too many actors (spread.go). A peer that has proved slow is tried again after five minutes (speed.go).
//
// Classes of a job that need the same room share a pool of such tasks, and a slot that one class was offered
// goes to the best task of them all (match.go). Independent calls stay in a plain queue, and cost nothing more.
//
// # The order
//
// A survey numbers the submitted graph so that results are read soon after they are made (survey.go). Sources
// that are neighbours in that order go to one peer (stretch.go). A free slot then gets the first of these:
//
//	a retry                                                                   retry.go
//	the oldest task, at every 16th start or when running tasks overstay       order.go
//	the last reader, when running tasks overstay by far                       order.go
//	what a program waits for, or what begins a long chain                     order.go
//	a child, then a reader, then a source, each in the survey's order         queue.go
//
// # Waits
//
// These guesses leave a free slot unused. idle.go ends each of them within a few seconds, whatever it says:
//
//   - A task waits for its site, or for a prefetch (steal.go, prefetch.go).
//   - A source waits for its readers to catch up (pause.go).
//   - A task waits for a near peer (far.go), or under SPREAD for an emptier one (spread.go).
//   - A retry waits for a peer at which it has failed less often (retry.go).
//
// Once a peer's free capacity has been unused for 2 to 3 s, the oldest tasks that fit start there. That bounds the
// cost of a wrong estimate. Only these facts allow a longer wait:
//
//   - Moving the task's inputs to the idle peer, and its result back from a far one, would take longer.
//   - The task is a source, and the peer's object store is more than 70 % full. It then waits up to 30 s.
//   - It is the task's last attempt, and it waits for a healthier peer (docs/reference/failures.md).
//   - A declared limit, a reservation for a larger task or a shortage of memory keeps the task out.
//
// # Getting slots
//
//   - A task starts here without a message if its inputs are here and half of the CPUs stay free (turn.go).
//   - Otherwise the class calls for bids at the peers that can run it (feasible.go, call.go), or in a large
//     cluster at a sample (sample.go). What a class has at one peer is its target there (target.go).
//   - Short tasks are sent ahead to busy peers, and recalled when another is idle (ahead.go).
//   - The bid of a peer with a high latency is not waited for (far.go).
//   - A class that has placed nothing for a second has a few peers set room aside (overdue.go).
//   - Of two classes of a job, the one that fewer peers can run gets a slot first (package rank).
//
// A nested task does not reach this package if its caller's peer has room for it, or will have within 20 ms.
//
// The last 8,192 decisions are kept with the terms of each bid, for raygo explain (decision.go).
//
// # Words
//
// A class is a remote function together with its options. A slot is the resources for one task. An
// offer is a slot that a bid has promised, and a lease is one that an executor keeps briefly after its
// task has ended. A call stands while the executor goes on offering slots for it. To award a task is
// to give it to a peer. Home is the executor on this machine. A reader is a task with stored inputs,
// and a source is one without. A site is the part of a pool that waits for one peer.
package place
