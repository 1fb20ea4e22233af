//go:build !portable

package cell

import (
	"fmt"
	"runtime"

	"golang.org/x/sys/unix"
)

// A cell starts before its plan is known, and cannot return to an IPC namespace that it has left. So it begins in
// the machine's, and the thread that forks its workers leaves that if the plan says so.

// ownIPC gives the processes that the calling thread starts their own shared memory, semaphores and queues. The
// goroutine must stay locked to the thread.
func ownIPC() error {
	if err := leaveMachinesIPC(); err != nil {
		return err
	}
	if err := mountOwn("/dev/shm", "tmpfs", "mode=1777"); err != nil {
		return err
	}
	if mountOwn("/dev/mqueue", "mqueue", "") != nil { // a sandbox may have the directory, but not that file system
		return cover("/dev/mqueue", false)
	}
	return nil
}

// tryOwnIPC checks that the machine allows an IPC namespace, on a thread that ends afterwards.
func tryOwnIPC() error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		result <- leaveMachinesIPC()
	}()
	return <-result
}

func leaveMachinesIPC() error {
	if err := unix.Unshare(unix.CLONE_NEWIPC); err != nil {
		return fmt.Errorf("make an IPC namespace: %w", err)
	}
	return nil
}
