// Package cell owns the process that the workers of one job live under, and what
// they may reach.
//
// A cell is one process. The peer starts its own program again under the name raygo-cell, and this
// package takes over before main. The cell sets up isolation as its Plan says, starts workers on
// request, and reports how each ended. It adopts every process that a worker leaves behind, and
// kills them when it ends. It ends when its connection does. So if the peer is killed, tasks have
// at most Plan.Patience to clean up.
//
// # Why a process
//
// Only a single-threaded process can make a user namespace, and only process 1 of a PID namespace
// takes all others with it when it dies. A worker cannot play that part, because programs do not
// expect to be process 1. Nor can a thread of the peer, because restrictions on a thread are
// permanent.
//
// # How workers are confined
//
// With Plan.Confined, workers inherit permanent restrictions from the thread that starts them: no
// new privileges, no capabilities, a Landlock domain and a system call filter. With Plan.Namespaces
// the paths in Plan.Hide are empty. A worker cannot undo these mounts, not even from a user
// namespace of its own. Shared memory and semaphores are the job's own too, unless the plan says
// SharesIPC. In a cell of the kind OwnProcesses, workers see only their own job's processes.
//
// # What tasks notice, by tier
//
//   - In namespaces the directories above a hidden path are mount points, so a task cannot rename
//     them. So is $TMPDIR. rename and link across them fail as they do between disks. pivot_root and
//     setns are refused, so a task cannot start a container.
//   - In namespaces and landlock a task cannot make a cgroup namespace, and clone3 fails with ENOSYS,
//     as it does in Docker. Both would let it escape its Memory limit. In process-group a task can
//     lift that limit.
//   - An own job shares process IDs, /dev/shm, System V IPC and message queues with its machine, unless
//     --isolation or --require-isolation name namespaces or user. From Linux 6.12, its signals to processes
//     outside its cell fail with EPERM. It reaches the machine's abstract sockets unless those flags name
//     any tier above process-group, or --hide is given. What it leaves in /dev/shm stays after its end.
//
// All of that takes Linux. Elsewhere a cell only starts workers and cleans up: see side_posix.go.
package cell
