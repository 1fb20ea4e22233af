package inspect

import (
	"os"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/machine"
)

// The CPU use in a worker's row is its average over a time between these.
const (
	leastCPUSpan = 200 * time.Millisecond
	mostCPUSpan  = 5 * time.Second
)

// cpuRates turns readings of CPU time into the number of CPUs that each process has used between the last two.
type cpuRates struct {
	at    time.Time
	times map[int]time.Duration
	// rates lacks the processes that were not in both readings.
	rates map[int]float64
}

func (c *cpuRates) read(pids []int) {
	times := machine.CPUTimes(pids)
	now := time.Now()
	c.rates = make(map[int]float64, len(times))
	for pid, used := range times {
		if before, ok := c.times[pid]; ok && now.After(c.at) {
			c.rates[pid] = max(0, float64(used-before)/float64(now.Sub(c.at)))
		}
	}
	c.at, c.times = now, times
}

// isProcess is false for a worker that is starting, or is a goroutine of the peer.
func isProcess(pid int) bool { return pid > 0 && pid != ownPID }

var ownPID = os.Getpid()

// workerMeter measures workers when somebody asks for their rows.
type workerMeter struct {
	mu  sync.Mutex // guards cpu, and makes askers measure in turn
	cpu cpuRates
}

func (m *workerMeter) measure(rows []ipc.WorkerRow) {
	var pids []int
	for i := range rows {
		rows[i].RSS, _ = machine.ProcessRSS(rows[i].PID)
		if isProcess(rows[i].PID) {
			pids = append(pids, rows[i].PID)
		}
	}
	if len(pids) == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	isNew := func(pid int) bool {
		_, isKnown := m.cpu.times[pid]
		return !isKnown
	}
	if time.Since(m.cpu.at) > mostCPUSpan || slices.ContainsFunc(pids, isNew) {
		m.cpu.read(pids)
		time.Sleep(leastCPUSpan)
	}
	if time.Since(m.cpu.at) >= leastCPUSpan {
		m.cpu.read(pids)
	}
	memory := machine.OwnMemory(pids)
	for i := range rows {
		if pid := rows[i].PID; isProcess(pid) {
			rows[i].Use = &ipc.WorkerUse{Memory: memory[pid], CPUs: m.cpu.rates[pid]}
		}
	}
}
