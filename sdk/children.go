package raygo

import (
	"bytes"
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// When a task is cancelled, the commands that it started and has not ended get SIGINT, then SIGKILL.
// exec.CommandContext alone would kill a shell and leave what the shell runs.
const (
	commandsInterrupt = time.Second            // from the cancel to SIGINT
	commandsKill      = 2 * time.Second        // from SIGINT to SIGKILL
	commandStart      = 200 * time.Microsecond // a task that took less cannot have started a command
	clockTick         = 10 * time.Millisecond  // the unit of the start times in /proc
)

// osProcess is a row of /proc. Its ID and its start together name it, since IDs are used again.
type osProcess struct {
	pid, parent, group int
	start              int64 // clock ticks since boot
}

// startMark tells the processes that were started before a moment from those started after it.
type startMark struct {
	tick    int64
	lastPID int // decides within one tick
}

// markNow returns the mark of this moment. The last field of /proc/loadavg is the newest process
// ID.
func markNow() startMark {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // every Linux has this clock
	load, _ := os.ReadFile("/proc/loadavg")
	last, _ := strconv.Atoi(string(bytes.TrimSpace(load[bytes.LastIndexByte(load, ' ')+1:])))
	return startMark{tick: now.Nano() / int64(clockTick), lastPID: last}
}

// commands lists the processes that this one has started since the mark, with their descendants.
func (m startMark) commands() []osProcess {
	err := unix.Waitid(unix.P_ALL, 0, new(unix.Siginfo), unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
	if errors.Is(err, unix.ECHILD) {
		return nil
	}
	self, all := os.Getpid(), osProcesses()
	return descendants(all, func(p osProcess) bool {
		later := p.start > m.tick || p.start == m.tick && p.pid > m.lastPID
		orphan := p.group == self && all[p.parent].group != self
		return p.pid != self && later && (p.parent == self || orphan)
	})
}

// endCommands ends those of the processes that do not end by themselves, and what they start meanwhile.
func endCommands(commands []osProcess) {
	for _, step := range []struct {
		after  time.Duration
		signal syscall.Signal
	}{{commandsInterrupt, syscall.SIGINT}, {commandsKill, syscall.SIGKILL}} {
		if len(commands) == 0 {
			return
		}
		time.Sleep(step.after)
		starts := map[int]int64{}
		for _, p := range commands {
			starts[p.pid] = p.start
		}
		commands = descendants(osProcesses(), func(p osProcess) bool { return p.start > 0 && starts[p.pid] == p.start })
		for _, p := range commands {
			_ = syscall.Kill(p.pid, step.signal) // it may have ended just now
		}
	}
}

// descendants lists the chosen processes and all below them.
func descendants(all map[int]osProcess, chosen func(osProcess) bool) (found []osProcess) {
	children := map[int][]osProcess{}
	for _, p := range all {
		if chosen(p) {
			found = append(found, p)
		} else {
			children[p.parent] = append(children[p.parent], p)
		}
	}
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i].pid]...)
	}
	return found
}

// osProcesses reads /proc. It finds nothing if that shows the IDs of another namespace.
func osProcesses() map[int]osProcess {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil
	}
	all := map[int]osProcess{}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + entry.Name() + "/stat")
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])) // from the third on
		if len(fields) < 20 {
			continue // it has ended
		}
		p := osProcess{pid: pid}
		p.parent, _ = strconv.Atoi(fields[1])
		p.group, _ = strconv.Atoi(fields[2])
		p.start, _ = strconv.ParseInt(fields[19], 10, 64)
		all[pid] = p
	}
	return all
}
