//go:build !portable

package cell

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform"
)

// mountsOf returns the path of a process's mount namespace.
func mountsOf(pid int) string { return fmt.Sprintf("/proc/%d/ns/mnt", pid) }

// killSurvivors kills the processes of an OwnMounts cell that was itself killed. They no longer descend from it,
// but they are still in its mount namespace.
func killSurvivors(mounts *os.File) {
	cells, err := mounts.Stat()
	if err != nil {
		return
	}
	isInside := func(pid int) bool {
		its, err := os.Stat(mountsOf(pid))
		return err == nil && os.SameFile(its, cells)
	}
	if isInside(os.Getpid()) {
		return
	}
	giveUp := time.Now().Add(unkillableWait)
	for found := true; found && time.Now().Before(giveUp); time.Sleep(unkillablePoll) {
		found = false
		for pid := range platform.Processes() {
			if isInside(pid) {
				found = true
				_ = unix.Kill(pid, unix.SIGKILL) // it may have ended just now
			}
		}
	}
}
