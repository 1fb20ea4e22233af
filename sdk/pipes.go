package raygo

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/nowait"
)

const (
	// pipeWait bounds the wait for the peer to read a task's output. A goroutine or a command that has outlived its
	// task may never stop writing.
	pipeWait = 100 * time.Millisecond
	pipePoll = 50 * time.Microsecond
	// quickestWrite is less than a task takes that writes to an empty pipe, and so wakes its reader.
	quickestWrite = 2 * time.Microsecond
)

// outputPipes are a worker's stdout and stderr. The peer files what it finds in them under the task that the worker
// has named last, so they must be empty before the next is named: see the author in package ipc.
type outputPipes struct {
	// fds are duplicates, since tasks may redirect the streams. A simulated worker has none.
	fds []int
	// mayHaveOutput says that the last task ran for long enough to write some.
	mayHaveOutput bool
}

func (p *outputPipes) open() {
	for _, stream := range []int{unix.Stdout, unix.Stderr} {
		var stat unix.Stat_t
		if unix.Fstat(stream, &stat) != nil || stat.Mode&unix.S_IFMT != unix.S_IFIFO {
			continue
		}
		if fd, err := unix.FcntlInt(uintptr(stream), unix.F_DUPFD_CLOEXEC, 0); err == nil {
			p.fds = append(p.fds, fd)
		}
	}
}

// awaitEmpty waits until the peer has read what earlier tasks have written.
func (p *outputPipes) awaitEmpty() {
	if !p.mayHaveOutput {
		return
	}
	for _, fd := range p.fds {
		if nowait.Unread(uintptr(fd)) == 0 {
			continue
		}
		for began := time.Now(); nowait.Unread(uintptr(fd)) > 0 && time.Since(began) < pipeWait; {
			time.Sleep(pipePoll)
		}
	}
}
