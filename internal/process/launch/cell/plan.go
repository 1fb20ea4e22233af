package cell

import (
	"time"

	"golang.org/x/sys/unix"
)

// Name is what the process of a cell is called. It is also how a program knows that
// it was started to be one.
const Name = "raygo-cell"

// Same is the Plan.User that runs workers as the peer's user.
const Same = -1

// ScopeABI is the first Landlock version with scopes, which stop signals and abstract sockets from
// leaving a domain.
const ScopeABI = 6

// Plan says what the workers of a cell may reach.
type Plan struct {
	// Confined is false if workers may do all that the peer may. The cell then only cleans up.
	Confined bool
	// KeepsRoot leaves confined workers of a peer that runs as root the capabilities that ordinary
	// programs use, such as the one to write into any user's directory.
	KeepsRoot bool
	// Namespaces gives the cell mounts and shared memory of its own. Open sets it by the cell's Kind.
	Namespaces bool
	// SharesIPC leaves such a cell the machine's shared memory, semaphores and queues.
	SharesIPC bool
	// SharesSockets lets confined workers connect to the abstract Unix sockets of other processes.
	SharesSockets bool
	// User is the workers' user and group ID, or Same.
	User int
	// Groups are that user's supplementary groups.
	Groups []int
	// Hide lists files and directories that look empty to workers. Without namespaces, Landlock
	// denies access to them instead. Landlock has only allow rules, so it also denies anything
	// created later next to a hidden path or one of its parents.
	Hide []string
	// Keep lists paths inside hidden directories that stay visible.
	Keep []string
	// Show is like Keep, for read-only directories. The paths are absolute.
	Show []string
	// Landlock is the kernel's Landlock version; 0 turns it off.
	Landlock int
	// DataLimit bounds the private memory of each worker (RLIMIT_DATA), in bytes; 0
	// does not.
	DataLimit uint64
	// Patience is how long workers have to end by themselves when the peer is killed.
	Patience time.Duration
}

// Order asks a cell to start or kill a worker. An order to start comes with descriptors: the
// program's, then the worker's own from 0 on.
type Order struct {
	ID   uint64
	Kill bool
	Tie  bool   // see Cell.TieDescendants
	End  bool   // end the whole cell at once
	Path string // see Worker.Path
	Dir  string
	Args []string
	Env  []string

	Adopt     int           // a process in the cell's namespace; see Cell.Adopt
	Interrupt bool          // see Cell.Interrupt
	Signal    int           // see Cell.InterruptWith
	Until     time.Duration // since boot; see Cell.Lease
}

// Report is a message from a cell. If ID is 0 it is about the cell: one comes before the Plan, and
// one answers it. Otherwise it is about the worker of that Order. A worker's start comes with a
// pidfd, because its PID may differ in the peer's namespace.
type Report struct {
	ID      uint64
	Started bool
	PID     int    // in the cell's namespace
	Errno   int    // why a program could not be executed
	Error   string // why anything else could not be done
	Ended   bool
	Status  unix.WaitStatus
}
