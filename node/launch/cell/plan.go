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

// Plan says what the workers of a cell may reach.
type Plan struct {
	// Confined is false for a trusted job. Nothing is hidden from its workers, but Landlock still
	// keeps them from signalling processes outside the cell.
	Confined bool
	// Namespaces gives the cell processes, mounts and shared memory of its own. Open sets it to
	// what Begin was given.
	Namespaces bool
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
	Kill bool   `json:",omitempty"`
	End  bool   `json:",omitempty"` // end the whole cell at once
	Dir  string `json:",omitempty"`
	Args []byte `json:",omitempty"` // each ends with a zero byte, as Env
	Env  []byte `json:",omitempty"`
}

// Report is a message from a cell. If ID is 0 it is about the cell: one comes before the Plan, and
// one answers it. Otherwise it is about the worker of that Order. A worker's start comes with a
// pidfd, because its PID may differ in the peer's namespace.
type Report struct {
	ID      uint64
	Started bool            `json:",omitempty"`
	PID     int             `json:",omitempty"` // in the cell's namespace
	Errno   unix.Errno      `json:",omitempty"` // why a program could not be executed
	Error   string          `json:",omitempty"` // why anything else could not be done
	Ended   bool            `json:",omitempty"`
	Status  unix.WaitStatus `json:",omitempty"`
}
