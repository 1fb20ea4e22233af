package bench

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

func (p *process) pid() int { return p.cmd.Process.Pid }

// residentOf returns a memory figure from /proc/PID/status in bytes. The field is named with its colon, as in "VmRSS:".
func residentOf(pid int, field string) (int64, error) {
	return fieldOf(fmt.Sprintf("/proc/%d/status", pid), field)
}

// fieldOf adds up the lines of a /proc file that begin with field. They count KiB, and the sum is in bytes.
func fieldOf(path, field string) (int64, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	sum, found := int64(0), false
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, field); ok {
			kb, err := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
			if err != nil {
				return 0, fmt.Errorf("read %s of %s: %w", field, path, err)
			}
			sum, found = sum+kb<<10, true
		}
	}
	if !found {
		return 0, fmt.Errorf("%s has no %s", path, field)
	}
	return sum, nil
}

// privateOfWorker returns the private memory, in bytes, of the first worker found below the peer with this PID.
func privateOfWorker(peer int) (int64, error) {
	for _, child := range below(peer) {
		if name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", child)); err != nil || string(name) == "raygo-cell\n" {
			continue // an isolation process, not a worker
		}
		rollup := fmt.Sprintf("/proc/%d/smaps_rollup", child)
		clean, err := fieldOf(rollup, "Private_Clean:")
		if err != nil {
			continue // it ended
		}
		dirty, err := fieldOf(rollup, "Private_Dirty:")
		return clean + dirty, err
	}
	return 0, errors.New("the peer has no worker")
}

// below returns the descendants of a process.
func below(pid int) []int {
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		return nil
	}
	var all []int
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			continue // the thread ended
		}
		for _, child := range strings.Fields(string(b)) {
			if n, err := strconv.Atoi(child); err == nil {
				all = append(append(all, n), below(n)...)
			}
		}
	}
	return all
}

// cpuTime returns the CPU time that this process, the peer and its workers have used, in nanoseconds. It is 0 before
// the peer has started.
func (st *stage) cpuTime() int64 {
	if st.peer == nil {
		return 0
	}
	return st.cpuOfPeerAndWorkers() + cpuOfAll(os.Getpid())
}

func (st *stage) cpuOfPeerAndWorkers() int64 {
	return cpuOfAll(append(below(st.peer.pid()), st.peer.pid())...)
}

// cpuOfAll returns the CPU time that these processes have used, in nanoseconds. Those that have exited are left out.
func cpuOfAll(pids ...int) int64 {
	var sum int64
	for _, pid := range pids {
		n, err := cpuOf(pid)
		if err != nil {
			continue // it ended
		}
		sum += n
	}
	return sum * int64(time.Second) / ticksPerSecond
}

// ticksPerSecond is the unit of times in /proc, the same on all of Linux.
const ticksPerSecond = 100

// How settle decides that the peer is idle.
const (
	settleStep  = 30 * time.Millisecond // the time between two readings of the peer's CPU time
	settleSteps = 3                     // this many steps in a row without CPU time mean that it is idle
	settleMost  = 10 * time.Second      // after this long, settle returns even if the peer is busy
)

// settle waits until the peer is idle, so that its background work does not affect the next
// measurement.
func (st *stage) settle() error {
	last, quiet := int64(-1), 0
	for end := time.Now().Add(settleMost); quiet < settleSteps && time.Now().Before(end); {
		used, err := cpuOf(st.peer.pid())
		if err != nil {
			return err
		}
		if used == last {
			quiet++
		} else {
			quiet = 0
		}
		last = used
		time.Sleep(settleStep)
	}
	return nil
}

// cpuOf returns the user and system time of a process, in units of 1/ticksPerSecond seconds.
func cpuOf(pid int) (int64, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, fmt.Errorf("read the CPU time of the peer: %w", err)
	}
	s := string(b)
	fields := strings.Fields(s[strings.LastIndexByte(s, ')')+1:])
	if len(fields) < 13 {
		return 0, fmt.Errorf("the status of process %d has %d fields", pid, len(fields))
	}
	user, err := strconv.ParseInt(fields[11], 10, 64)
	if err != nil {
		return 0, err
	}
	system, err := strconv.ParseInt(fields[12], 10, 64)
	return user + system, err
}
