package cell

import (
	"cmp"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform"
)

// Interrupt asks all processes of the cell to end. From then on a worker's end is reported only with that
// of the last process: a shell dies at once, and must not take along a child that is saving its work.
func (c *Cell) Interrupt() { c.InterruptWith(0) }

// InterruptWith is Interrupt with one signal for all processes. With 0, each gets the one that suits it.
func (c *Cell) InterruptWith(signal unix.Signal) {
	c.order(&Order{Interrupt: true, Signal: int(signal)})
}

func (c *inside) interrupt(signal unix.Signal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.interrupted = true
	for _, p := range members() {
		_ = unix.Kill(p.PID, cmp.Or(signal, stopSignal(p))) // it may be gone already
	}
}

// shells catch SIGINT only to see how their child takes it. If that exits, they go on with the next command.
var shells = map[string]bool{"sh": true, "bash": true, "dash": true, "ash": true, "ksh": true, "zsh": true}

// stopSignal chooses SIGTERM, unless a process handles only SIGINT, as Python does by default.
func stopSignal(p platform.Process) unix.Signal {
	if p.Handles(unix.SIGINT) && !p.Handles(unix.SIGTERM) && !shells[p.Name] {
		return unix.SIGINT
	}
	return unix.SIGTERM
}
