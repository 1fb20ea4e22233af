package main

import (
	"context"
	"os"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/platform"
)

// orphanAfter is far longer than the peer takes to collect the exit status of a process that it has started itself.
const orphanAfter = 5 * time.Second

// reapOrphans does the duty of a container's first process until ctx ends. It inherits what a command such as kubectl
// exec leaves behind. To wait for any child would take the exit status from the part of the peer that needs it.
func reapOrphans(ctx context.Context) {
	var before platform.Table
	for os.Getpid() == 1 && beat.Sleep(ctx, orphanAfter) {
		now := platform.Processes()
		for pid, p := range now {
			if p.Parent == 1 && before[pid].Exiting && before[pid].Start == p.Start {
				_, _ = syscall.Wait4(pid, nil, syscall.WNOHANG, nil) // or it is tried again
			}
		}
		before = now
	}
}
