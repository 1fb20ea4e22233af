// Package usage measures the load of a peer's machine, and keeps an hour's history of that load and of the peer's
// own counters.
package usage

import (
	"context"
	"log/slog"
	"os/exec"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/machine"
)

// A peer keeps an hour of its figures, a point every five seconds.
const (
	seriesEvery  = 5 * time.Second
	seriesPoints = int(time.Hour / seriesEvery)
	gpusWait     = 3 * time.Second // for the answer of nvidia-smi
	shareOver    = time.Second     // the shortest interval for a meaningful CPU share
)

// figures are the names in ipc.Figures, in the order in which points have them. Those
// of GPUs are the last two.
var figures = [...]string{
	"cpu", "memory", "store", "disk", "running", "waiting", "ended", "failed", "received", "sent", "raygo_cpu",
	"raygo_memory", "gpu", "gpu_memory",
}

const gpuFigures = 2

// point is the figures at one moment.
type point struct {
	at     int64 // Unix milliseconds
	values [len(figures)]float64
}

// Meter measures one machine. It is safe for concurrent use.
type Meter struct {
	// space is that of the disk that objects are written to.
	space *disk.Reading[machine.Disk]
	log   *slog.Logger
	smi   string // path of nvidia-smi; "" for none
	// cards has the UUIDs of the GPUs to measure. Nil stands for all.
	cards []string

	mu     sync.Mutex       // guards all below
	points []point          // oldest first
	read   [2]machine.Times // the last two readings, the newer one first
	gpus   []ipc.GPUUse
}

// New returns a Meter of this machine and of the disk that has the given path.
func New(path string, gpus bool, log *slog.Logger) *Meter {
	m := &Meter{log: log, space: disk.NewReading(func() machine.Disk {
		space, _ := machine.DiskUsage(path) // Zero stands for unknown.
		return space
	})}
	if gpus {
		m.smi, _ = exec.LookPath(machine.FindSMI()) // without it, GPUs are not measured
	}
	return m
}

// KeepTo has only the GPUs with these UUIDs measured, unless there are none. Call it before the Meter runs.
func (m *Meter) KeepTo(cards []string) { m.cards = cards }

// Counts are the peer's own figures at one moment.
type Counts struct {
	At               time.Time
	Ended, Failed    float64 // attempts, ever
	Received, Sent   float64 // bytes of objects and programs, ever
	Running, Waiting int     // tasks
	Stored, Spilled  int64   // bytes
}

// Run notes the peer's figures from time to time, until ctx ends.
func (m *Meter) Run(ctx context.Context, count func() Counts) error {
	tick := beat.New(seriesEvery)
	defer tick.Stop()
	was := count()
	m.times(machine.ReadTimes())
	for {
		if m.smi != "" {
			m.readGPUs(ctx)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			tick.Next()
		}
		now := count()
		m.add(now, was, m.Now())
		m.times(machine.ReadTimes())
		was = now
	}
}

// times records a reading of the CPU times and keeps the previous one to compare it with.
func (m *Meter) times(t machine.Times) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.read[0], m.read[1] = t, m.read[0]
}

// add notes a point.
func (m *Meter) add(now, was Counts, u *ipc.MachineUse) {
	rate := func(now, was float64, over time.Duration) float64 { return max(now-was, 0) / max(over.Seconds(), 1e-3) }
	over := now.At.Sub(was.At)
	p := point{now.At.UnixMilli(), [len(figures)]float64{
		u.CPU, float64(u.Memory), float64(now.Stored), float64(now.Spilled), float64(now.Running), float64(now.Waiting),
		rate(now.Ended, was.Ended, over), rate(now.Failed, was.Failed, over), rate(now.Received, was.Received, over),
		rate(now.Sent, was.Sent, over), u.OwnCPU, float64(u.OwnMemory),
	}}
	for _, g := range u.GPUs {
		p.values[len(figures)-2] += g.Busy / float64(len(u.GPUs))
		p.values[len(figures)-1] += float64(g.Memory)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.points = append(m.points[max(len(m.points)+1-seriesPoints, 0):], p)
}

// After returns the points later than from. If width is above 0, it averages neighbours so that at
// most width remain; each has the time of its last point.
func (m *Meter) After(peer string, from time.Time, width int) ipc.PeerSeries {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []point
	for _, p := range m.points {
		if from.IsZero() || p.at > from.UnixMilli() {
			all = append(all, p)
		}
	}
	each := 1
	if width > 0 {
		each = max((len(all)+width-1)/width, 1)
	}
	names := figures[:]
	if len(m.gpus) == 0 {
		names = names[:len(names)-gpuFigures]
	}
	r := ipc.PeerSeries{PeerID: peer, Times: []int64{}, Values: make(map[string][]float64, len(names))}
	for _, name := range names {
		r.Values[name] = make([]float64, 0, len(all)/each+1)
	}
	for some := range slices.Chunk(all, each) {
		r.Times = append(r.Times, some[len(some)-1].at)
		for i, name := range names {
			sum := 0.0
			for j := range some {
				sum += some[j].values[i]
			}
			r.Values[name] = append(r.Values[name], sum/float64(len(some)))
		}
	}
	return r
}
