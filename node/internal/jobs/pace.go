package jobs

import (
	"math"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/network/wire"
)

// A task that prints faster than its driver reads has to wait. If the driver is stuck, tasks go on:
// lines are dropped and counted, and the driver is told so.
const (
	OutputAhead = 1 << 20         // bytes queued for a reader, above which tasks wait
	OutputWait  = 5 * time.Second // without any progress, after which a reader counts as stuck
	// pauseRepeat is how often a request for a pause is sent again, and pauseLapse how long one holds.
	pauseRepeat = 100 * time.Millisecond
	pauseLapse  = 2 * time.Second
)

// outputPace is the state of the back pressure on a job's output between peers. A peer whose
// readers are behind asks the peers that send it output to pause. The loop guards it.
type outputPace struct {
	// until is when another peer's request for a pause lapses. It is zero if there is none.
	until time.Time
	// writers are the peers that this one is asking to pause. It is nil unless keepPaused runs.
	writers map[string]bool
	// stuck says that a driver has read nothing for OutputWait. Nobody is asked to pause again
	// until it has caught up.
	stuck bool
}

func (p *outputPace) paused() bool { return !p.until.IsZero() && time.Now().Before(p.until) }

// OutputQueued is how many bytes wait for the slowest reader of the job's output. While a peer on the way
// has asked for a pause, that is math.MaxInt. The loop is held.
func (j *Job) OutputQueued() int {
	owner := j.Owner()
	switch {
	case owner == "" || !j.Logs:
		return j.queuedForReaders()
	case j.pace.paused():
		return math.MaxInt
	}
	return j.table.Remotes.Queued(owner)
}

// queuedForReaders returns the longest queue of output, in bytes, among the drivers here. At the job's owner it
// includes the peers that have drivers.
func (j *Job) queuedForReaders() (most int) {
	for _, d := range j.drivers {
		if d.WantsOutput() {
			most = max(most, d.Backlog())
		}
	}
	if j.Owner() != "" {
		return most
	}
	if j.pace.paused() {
		return math.MaxInt
	}
	for peer := range j.readers {
		most = max(most, j.table.Remotes.Queued(peer))
	}
	return most
}

// pauseIfBehind asks a peer that has sent output to pause, if a driver is behind. The loop is held.
func (j *Job) pauseIfBehind(peer string) {
	pace := &j.pace
	if j.queuedForReaders() <= OutputAhead {
		pace.stuck = false
		return
	}
	if pace.stuck || pace.writers[peer] || j.table.Loop.Stopped() {
		return
	}
	if pace.writers == nil {
		pace.writers = map[string]bool{}
		j.table.Loop.Go(j.keepPaused)
	}
	pace.writers[peer] = true
	j.askPause(peer, true)
}

// keepPaused repeats the request for a pause until the job's drivers have caught up or are stuck.
func (j *Job) keepPaused() {
	queued, since := 0, time.Now()
	for pause := true; pause; {
		if !beat.Sleep(j.table.Loop.Context(), pauseRepeat) {
			break
		}
		j.table.Loop.Turn(func() {
			before := queued
			queued = j.queuedForReaders()
			if queued < before || queued == math.MaxInt { // A peer with a stuck driver stops asking.
				since = time.Now()
			}
			j.pace.stuck = time.Since(since) > OutputWait
			pause = queued > OutputAhead && !j.pace.stuck && !j.Ended()
			for peer := range j.pace.writers {
				j.askPause(peer, pause)
			}
			if !pause {
				j.pace.writers = nil
			}
		})
	}
}

func (j *Job) askPause(peer string, pause bool) {
	if r := j.table.Remotes.Usable(peer); r != nil {
		_ = r.Send(wire.KindPauseLogs, &wire.PauseLogs{Job: j.ID, Pause: pause}) // it is repeated, or lapses
	}
}

// ReceivePauseLogs takes the request of a job's owner, or of a peer with one of its drivers.
func (t *Table) ReceivePauseLogs(from string, body []byte) {
	var m wire.PauseLogs
	if wire.Decoded(body, &m) != nil {
		return
	}
	t.Loop.Lock()
	defer t.Loop.Unlock()
	if j := t.running[m.Job]; j != nil && (j.Owner() == from || j.readers[from]) {
		j.pace.until = time.Time{}
		if m.Pause {
			j.pace.until = time.Now().Add(pauseLapse)
		}
	}
}
