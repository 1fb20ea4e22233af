// Package cell implements the process that supervises and sandboxes the workers of one job.
//
// A cell is one process. The peer re-executes its own binary under the name raygo-cell, and this package takes over
// before main. The cell sets up the isolation that its Plan specifies, starts workers on request, and reports how
// each ended. It adopts every process that a worker leaves behind, and kills them when it ends. It ends when its
// connection to the peer closes. So if the peer is killed, tasks have at most Plan.Patience to clean up.
//
// # Why a process
//
// Only a single-threaded process can create a user namespace, and only the death of process 1 of a PID namespace
// kills all its other processes. A worker cannot take that role, because programs do not expect to be process 1. Nor
// can a thread of the peer, because restrictions on a thread are permanent.
//
// # How workers are confined
//
// With Plan.Confined, workers inherit permanent restrictions from the thread that starts them: no new privileges, no
// capabilities, a Landlock domain and a system call filter. With Plan.Namespaces the paths in Plan.Hide are empty. A
// worker cannot undo these mounts, not even from a user namespace of its own. Shared memory and semaphores are
// private to the job too, unless Plan.SharesIPC is set. In a cell of the kind OwnProcesses, workers see only their
// own job's processes.
//
// # Visible effects, by isolation tier
//
//   - In the tier namespaces, the directories above a hidden path are mount points, so a task cannot rename them. So
//     is $TMPDIR. rename and link across them fail as they do between disks. pivot_root and setns are refused, so a
//     task cannot start a container.
//   - In the tiers namespaces and landlock, a task cannot create a cgroup namespace, and clone3 fails with ENOSYS,
//     as it does in Docker. Both would let it escape its Memory limit. In the tier process-group, a task can lift
//     that limit.
//   - A job of the peer's own user shares process IDs, /dev/shm, System V IPC and message queues with its machine,
//     unless --isolation or --require-isolation name namespaces or user. From Linux 6.12, its signals to processes
//     outside its cell fail with EPERM. It reaches the machine's abstract sockets unless those flags name any tier
//     above process-group, or --hide is given. What it leaves in /dev/shm stays after its end.
//
// Isolation requires Linux. Elsewhere a cell only starts workers and cleans up: see side_posix.go.
package cell
