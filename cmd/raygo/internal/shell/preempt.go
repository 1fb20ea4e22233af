package shell

import (
	"os"
	"os/signal"
	"syscall"

	"github.com/raygo/raygo/internal/draining"
)

// terminated is the exit code of a command that SIGTERM ended.
const terminated = 128 + int(syscall.SIGTERM)

// preemption watches for the SIGTERM that Slurm or systemd sends to all of a peer's processes.
type preemption chan os.Signal

func watchPreemption() preemption {
	p := make(preemption, 1)
	signal.Notify(p, syscall.SIGTERM)
	return p
}

// settle ends the watch. If SIGTERM made the command fail and the peer is shutting down, settle
// exits the worker's process too. A peer that shuts down returns the task of a dead worker to the
// job's owner, so the command runs again without using up a retry.
func (p preemption) settle(e *Ended) {
	signal.Stop(p)
	signalled := e.Code == terminated || e.Code != 0 && len(p) > 0
	if signalled && !e.TimedOut && draining.Await() {
		os.Exit(terminated)
	}
}
