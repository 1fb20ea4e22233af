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

// settle ends the watch. If SIGTERM made the command fail and the peer drains, it ends the worker too: such a peer
// hands the task of a dead worker back, and the command runs again without a try being counted.
func (p preemption) settle(e *Ended) {
	signal.Stop(p)
	signalled := e.Code == terminated || e.Code != 0 && len(p) > 0
	if signalled && !e.TimedOut && draining.Await() {
		os.Exit(terminated)
	}
}
