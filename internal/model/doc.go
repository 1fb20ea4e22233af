// Package model defines the types that the SDK and all parts of a peer share: the IDs of jobs, tasks and objects,
// exact quantities of resources, the options and states of tasks, and the failures that cross from one process to
// another. It does no I/O, and imports only the standard library.
package model
