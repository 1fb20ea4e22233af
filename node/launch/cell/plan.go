package cell

import (
	"time"

	"golang.org/x/sys/unix"
)

// Name is what the process of a cell is called. It is also how a program knows that
// it was started to be one.
const Name = "raygo-cell"

// Same is the User of a Plan whose workers are who the peer is.
const Same = -1

// Plan says what the workers of a cell may reach.
type Plan struct {
	// Confined is false for a job that is trusted like the peer itself. Its workers
	// cannot signal processes outside of the cell, by mistake or otherwise, but
	// nothing else below is kept from them.
	Confined bool
	// Namespaces gives the cell processes, mounts and shared memory of its own. Open sets
	// it as the cell was begun.
	Namespaces bool
	// User is who the workers are, as user and as group, or Same.
	User int
	// Groups are the other groups of such a user.
	Groups []int
	// Hide lists the files and directories that are empty for workers. Without
	// namespaces Landlock closes them. It only knows what is allowed: what comes into
	// being later, beside a hidden file or one of its parents, is closed as well.
	Hide []string
	// Keep lists what stays although it lies in a directory of Hide.
	Keep []string
	// Show lists directories that stay likewise, but only to be read. They are absolute.
	Show []string
	// Landlock is the kernel's version of it, 0 to do without.
	Landlock int
	// DataLimit bounds the private memory of each worker (RLIMIT_DATA), in bytes; 0
	// does not.
	DataLimit uint64
	// Patience is how long workers have to end by themselves when the peer is killed.
	Patience time.Duration
}

// Order is one thing that a peer asks of a cell: to start a worker or to kill it.
// With the first come descriptors: the program, and those that the worker has
// from 0 on.
type Order struct {
	ID   uint64
	Kill bool   `json:",omitempty"`
	End  bool   `json:",omitempty"` // all of the cell, at once
	Dir  string `json:",omitempty"`
	Args []byte `json:",omitempty"` // each ends with a zero byte, as Env
	Env  []byte `json:",omitempty"`
}

// Report is what a cell says: of itself with ID 0, of a worker with the ID of its
// Order. With the start of a worker comes a descriptor of the process, which the
// peer knows by another number.
type Report struct {
	ID      uint64
	Started bool            `json:",omitempty"`
	PID     int             `json:",omitempty"` // as the cell counts
	Errno   unix.Errno      `json:",omitempty"` // why a program could not be executed
	Error   string          `json:",omitempty"` // why anything else could not be done
	Ended   bool            `json:",omitempty"`
	Status  unix.WaitStatus `json:",omitempty"`
}
