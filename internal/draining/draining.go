// Package draining tells a worker whether its peer is draining. Slurm and systemd send SIGTERM to all of a peer's
// processes at once. That signal is meant for the peer, and workers must survive it.
//
// The peer signals a drain by creating a file. Unlike a frame, a file can be checked by a signal handler that has
// interrupted the reader of the connection, and workers of earlier releases ignore it.
package draining

import (
	"os"
	"time"
)

// Variable names the file in a worker's environment.
const Variable = "RAYGO_WORKER_DRAIN_FILE"

// How long the peer may take to act on its own signal, and how often the file is looked for.
const (
	wait = time.Second
	look = 10 * time.Millisecond
)

// Both are read at the start: tasks may change the environment, and an orphan gets another parent.
var (
	file   = os.Getenv(Variable)
	parent = os.Getppid()
)

// Await reports whether the peer drains, or begins to within a second. It does not wait in an orphan.
func Await() bool {
	for end := time.Now().Add(wait); file != "" && os.Getppid() == parent; time.Sleep(look) {
		if _, err := os.Stat(file); err == nil {
			return true
		}
		if time.Now().After(end) {
			break
		}
	}
	return false
}
