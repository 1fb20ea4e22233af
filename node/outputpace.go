package node

import (
	"math"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/link"
	"github.com/raygo/raygo/node/wire"
)

// A task that prints faster than its driver reads has to wait. If the driver is stuck, tasks go on:
// lines are dropped and counted, and the driver is told so.
const (
	logAhead    = 1 << 20         // bytes queued for a reader, above which tasks wait
	logWait     = 5 * time.Second // without any progress, after which a reader counts as stuck
	pauseRepeat = 100 * time.Millisecond
	pauseLapse  = 2 * time.Second
)

// outputPace is how a job's owner slows down the output of other peers. The loop guards it.
type outputPace struct {
	until   time.Time       // at an executor: when the owner's request lapses
	writers map[string]bool // at the owner: the peers that are asked to pause; nil if none is
	stuck   bool            // at the owner: it has given up on a driver that has not caught up since
}

func (p *outputPace) paused() bool { return !p.until.IsZero() && time.Now().Before(p.until) }

// outputQueued is how many bytes wait for the slowest reader of the job's output. While its owner has
// asked for a pause, that is math.MaxInt. The loop is held.
func (j *job) outputQueued() (most int) {
	if owner := j.owner(); owner != "" && j.Logs {
		if j.pace.paused() {
			return math.MaxInt
		}
		return j.n.mesh.Links.Queued(owner, link.Task)
	}
	for _, p := range j.drivers {
		if p.hello.LogToDriver {
			most = max(most, p.conn.Backlog())
		}
	}
	return most
}

// waitForReader leaves the worker's pipe unread while its output piles up, so that the task waits as
// it would for a slow terminal. A reader that is stuck is not waited for until it has caught up.
func (w *worker) waitForReader(queued int) {
	n := w.n
	if queued <= logAhead {
		w.unheard.Store(false)
	}
	for since := time.Now(); queued > logAhead && !w.unheard.Load() && beat.Sleep(n.ctx, latePeriod); {
		before := queued
		n.mu.Lock()
		queued = w.job.outputQueued()
		ending := w.asked
		n.mu.Unlock()
		if queued < before || queued == math.MaxInt { // the owner judges its own drivers
			since = time.Now()
		}
		if ending || time.Since(since) > logWait {
			w.unheard.Store(true)
		}
	}
}

// pauseIfBehind asks a peer that has sent output to pause, if a driver is behind. The loop is held.
func (j *job) pauseIfBehind(peer string) {
	pace := &j.pace
	if j.outputQueued() <= logAhead {
		pace.stuck = false
		return
	}
	if pace.stuck || pace.writers[peer] || j.n.stopped {
		return
	}
	if pace.writers == nil {
		pace.writers = map[string]bool{}
		j.n.wg.Go(j.keepPaused)
	}
	pace.writers[peer] = true
	j.askPause(peer, true)
}

// keepPaused repeats the request until the job's drivers have caught up or are stuck.
func (j *job) keepPaused() {
	queued, since := 0, time.Now()
	for pause := true; pause && beat.Sleep(j.n.ctx, pauseRepeat); {
		j.n.turn(func() {
			before := queued
			if queued = j.outputQueued(); queued < before {
				since = time.Now()
			}
			j.pace.stuck = time.Since(since) > logWait
			pause = queued > logAhead && !j.pace.stuck && !j.ended && j.owner() == ""
			for peer := range j.pace.writers {
				j.askPause(peer, pause)
			}
			if !pause {
				j.pace.writers = nil
			}
		})
	}
}

func (j *job) askPause(peer string, pause bool) {
	if r := j.n.remotes[peer]; r != nil && !r.full {
		_ = r.send(wire.KindPauseLogs, &wire.PauseLogs{Job: j.id, Pause: pause}) // it is repeated, or lapses
	}
}

// pauseLogs takes the request of a job's owner.
func (r *remote) pauseLogs(body []byte) {
	var m wire.PauseLogs
	if wire.Decoded(body, &m) != nil {
		return
	}
	r.n.mu.Lock()
	defer r.n.mu.Unlock()
	if j := r.n.jobs[m.Job]; j != nil && j.owner() == r.id {
		j.pace.until = time.Time{}
		if m.Pause {
			j.pace.until = time.Now().Add(pauseLapse)
		}
	}
}
