package cell

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Adopt makes a worker of a process that another one in the cell has forked and left behind. fork gets the
// soft RLIMIT_LOCKS that the process must take, and returns its ID in the cell's namespace.
func (c *Cell) Adopt(fork func(mark uint64) (pid int, err error)) (*Started, error) {
	id := c.newID()
	pid, err := fork(firstMark + id)
	if err != nil {
		return nil, err
	}
	return c.begin(&Order{ID: id, Adopt: pid})
}

// adopt checks that a process is a child of the cell, and not yet a worker. Its ID comes from the job's own
// processes, and the cell will kill it with more rights than they have.
func (c *inside) adopt(pid int) error {
	if _, taken := c.workers[pid]; taken {
		return fmt.Errorf("process %d is a worker already", pid)
	}
	if unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) != nil {
		return fmt.Errorf("process %d is no child of the cell", pid)
	}
	return nil
}
