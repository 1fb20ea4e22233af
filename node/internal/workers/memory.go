package workers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/process/machine"
	"github.com/raygo/raygo/sched"
)

// topUsers is how many of the largest workers are named when one is killed.
const topUsers = 5

// idleProbe is how often memory is read while no task runs. Workers do not grow then, but other programs may.
const idleProbe = 5 * time.Second

// MemoryGuard says when a worker is killed to keep the machine from running out of memory.
type MemoryGuard struct {
	High  float64 // the share of memory that may be in use; above 1 there is no guard
	Every time.Duration
	Probe func() (total, available int64) // nil asks the machine
}

// GuardMemory has the core kill a worker when the machine is about to run out of memory, rather than let the kernel
// choose. It runs until ctx ends. After a kill it waits until the victim is gone and memory was read again.
func (pool *Pool) GuardMemory(ctx context.Context, guard MemoryGuard) error {
	if guard.High > 1 {
		<-ctx.Done()
		return nil
	}
	probe := guard.Probe
	if probe == nil {
		probe = func() (int64, int64) {
			total, available, err := machine.Memory()
			if err != nil {
				return 0, 0 // a machine that does not say cannot be guarded
			}
			return total, available
		}
	}
	tick := beat.NewLazy(guard.Every)
	defer tick.Stop()
	pool.Loop.Lock()
	pool.guardTick = tick
	pool.Loop.Unlock()
	var probed time.Time
	for tick.Wait(ctx) {
		isBusy, hasProcesses := pool.activity()
		if isBusy {
			tick.Stir()
		} else if !hasProcesses || time.Since(probed) < idleProbe { // skip the probe, which reads several files
			continue
		}
		probed = time.Now()
		total, available := probe()
		if total <= 0 {
			continue
		}
		used := 1 - float64(available)/float64(total)
		if used < guard.High || pool.victimDying() {
			pool.measureIfWatched()
			continue
		}
		if pool.Launcher != nil {
			if dropped := pool.Launcher.DropIdleForkServers(); dropped {
				continue
			}
		}
		own, top := pool.memoryUsers()
		pool.Loop.Do(&msg.KillForMemory{
			Over: int64((used - guard.High) * float64(total)), ParkedOnly: !isBusy,
			Used: own, Reason: fmt.Sprintf("%.1f %% of %d MiB are in use, the limit is %.1f %%; most is used by %s",
				100*used, total>>20, 100*guard.High, top),
		})
	}
	return nil
}

// activity reports whether any task runs, and whether there may be workers or fork servers.
func (pool *Pool) activity() (isBusy, hasProcesses bool) {
	pool.Loop.Lock()
	defer pool.Loop.Unlock()
	return pool.Loop.Core().Counts().Running > 0, len(pool.workers)+len(pool.pythonJobs) > 0
}

// measureIfWatched tells the core what the workers use, if it runs fewer calls of a function after a kill.
func (pool *Pool) measureIfWatched() {
	pool.Loop.Lock()
	watched := pool.Loop.Core().WatchesMemory()
	pool.Loop.Unlock()
	if watched {
		own, _ := pool.memoryUsers()
		pool.Loop.Do(&msg.MemoryUsed{Used: own})
	}
}

// victimDying reports whether a worker that was killed is still there.
func (pool *Pool) victimDying() bool {
	pool.Loop.Lock()
	defer pool.Loop.Unlock()
	for _, w := range pool.workers {
		if w.doomed {
			return true
		}
	}
	return false
}

// memoryUsers returns each worker's private memory, and a text that names the largest.
func (pool *Pool) memoryUsers() (own map[msg.WorkerID]int64, top string) {
	pool.Loop.Lock()
	workers := pool.Loop.Core().Workers()
	pool.Loop.Unlock()
	pids := make([]int, len(workers))
	for i := range workers {
		pids[i] = workers[i].PID
	}
	of := machine.OwnMemory(pids)
	own = make(map[msg.WorkerID]int64, len(workers))
	for i := range workers {
		own[workers[i].ID] = of[workers[i].PID]
	}
	slices.SortFunc(workers, func(a, b sched.WorkerView) int { return cmp.Compare(own[b.ID], own[a.ID]) })
	var users []string
	for _, w := range workers[:min(topUsers, len(workers))] {
		users = append(users, fmt.Sprintf("%d (%s, %d MiB)", w.PID, cmp.Or(w.Func, "idle"), own[w.ID]>>20))
	}
	if users == nil {
		return own, "processes that are not this peer's"
	}
	return own, strings.Join(users, ", ")
}
