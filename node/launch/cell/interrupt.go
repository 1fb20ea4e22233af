package cell

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// Interrupt asks all processes of the cell to end. From then on a worker's end is reported only with that
// of the last process: a shell dies at once, and must not take along a child that is saving its work.
func (c *Cell) Interrupt() { c.order(&Order{Interrupt: true}) }

func (c *inside) interrupt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.interrupted = true
	for _, pid := range descendants(os.Getpid()) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // it may be gone already
		_ = unix.Kill(pid, stopSignal(string(status)))
	}
}

// shells catch SIGINT only to see how their child takes it. If that exits, they go on with the next command.
var shells = map[string]bool{"sh": true, "bash": true, "dash": true, "ash": true, "ksh": true, "zsh": true}

// stopSignal chooses SIGTERM, unless a process handles only SIGINT, as Python does by default. status is
// the text of its /proc/PID/status.
func stopSignal(status string) unix.Signal {
	var name string
	var caught uint64
	_, mask, _ := strings.Cut(status, "\nSigCgt:")
	_, _ = fmt.Sscanf(status, "Name: %s", &name)
	_, _ = fmt.Sscanf(mask, "%x", &caught)
	handles := func(s unix.Signal) bool { return caught&(1<<(s-1)) != 0 }
	if handles(unix.SIGINT) && !handles(unix.SIGTERM) && !shells[name] {
		return unix.SIGINT
	}
	return unix.SIGTERM
}
