// Package raygo is not the SDK: to write a program, import [github.com/raygo/raygo/sdk].
//
// This package has the types that the SDK and all parts of a peer share: the IDs of jobs, tasks and
// objects, exact quantities of resources, the options and states of tasks, and the failures that
// cross from one process to another. It does no I/O, and imports only the standard library.
//
// This package is a part of the peer, and not for programs to import.
package raygo
