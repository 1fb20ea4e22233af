package place

import (
	"cmp"
	"math"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

const (
	// guessRun and guessSize stand for the run time and the stored result of a function that has not run.
	guessRun  = 100 * time.Millisecond
	guessSize = msg.SmallLimit

	// timedAbove is the run time from which a task says something about its peer's speed.
	timedAbove = 10 * time.Millisecond
	// slowFrom is the factor from which a peer counts as slower than the others. Less is taken for noise.
	slowFrom = 1.5
	// slowMost bounds that factor.
	slowMost = 32
	// speedKept is how long a peer's speed is believed. One that gets no tasks for being slow is then tried again.
	speedKept = 5 * time.Minute
)

// function has what was measured of one function of a job, whatever the options of its calls.
type function struct {
	classes int

	// running counts the calls that executors have. No count is 0.
	running map[runningAt]int

	// records is empty until an attempt has failed.
	records map[*peer]record

	// mean and size are moving averages of the run time and of the stored bytes of a result.
	mean time.Duration
	size uint64

	// These are what the last survey has assumed. surveyedRun is 0 if it has not met the function.
	surveyedRun  time.Duration
	surveyedSize uint64

	// logRuns has a moving average of the logarithm of the run time at each peer, and logSum is their sum.
	logRuns map[*peer]float64
	logSum  float64
}

// speed says how a peer's run times compare with those of the same functions at other peers.
type speed struct {
	// logRatio is a moving average of the logarithm of that ratio. noise is one of the distance between two
	// samples in a row: calls that differ among themselves say little about the peer.
	logRatio, noise, lastSample float64

	// factor is how many times longer tasks take there, as of the time at.
	factor float64
	at     time.Time
}

// slowness is the factor for a task's run time at the peer. It is 1 unless the peer has proved slow.
func (s *speed) slowness(now time.Time) float64 {
	if s.factor < slowFrom || now.Sub(s.at) > speedKept {
		return 1
	}
	return s.factor
}

func (s *speed) learn(now time.Time, sample float64) {
	s.logRatio += (sample - s.logRatio) / 3
	s.noise += (math.Abs(sample-s.lastSample) - s.noise) / 4
	s.lastSample, s.at = sample, now
	s.factor = min(math.Exp(s.logRatio-s.noise), slowMost)
}

// expectedRun is how long a task of the class will probably run.
func (cl *Class) expectedRun() time.Duration {
	return cmp.Or(cl.mean, cl.timing.mean, max(cl.plan.typicalRun, guessRun))
}

// expectedSize is how many bytes a task of the class will probably store.
func (cl *Class) expectedSize() uint64 {
	switch {
	case cl.mean > 0:
		return cl.resultSize
	case cl.timing.mean > 0:
		return cl.timing.size
	}
	return max(cl.plan.typicalSize, guessSize)
}

// meanSize follows a larger result at once, so that a function's first large results are not scattered.
func meanSize(mean, size uint64) uint64 {
	if mean/2 <= msg.SmallLimit {
		return size
	}
	return max(size, mean/2)
}

// learn takes the result of a task that has succeeded at a peer, which is nil if it has gone since.
func (cl *Class) learn(p *peer, r *msg.TaskResult) {
	var size uint64
	for i := range r.Outcomes {
		if v := &r.Outcomes[i].Value; v.Kind == msg.Stored {
			size += v.Size
		}
	}
	f, pn, run := cl.timing, cl.plan, r.Run
	if p != nil && run >= timedAbove {
		f.compare(p, cl.pl.step.Now, run)
		run = time.Duration(float64(run) / p.speed.slowness(cl.pl.step.Now))
	}
	cl.mean, cl.resultSize = msg.Mean(cl.mean, run), meanSize(cl.resultSize, size)
	f.mean, f.size = msg.Mean(f.mean, run), meanSize(f.size, size)
	pn.typicalRun, pn.typicalSize = msg.Mean(pn.typicalRun, run), meanSize(pn.typicalSize, size)
	if f.surveyedRun > 0 && (f.mean > 2*f.surveyedRun || f.surveyedRun > 2*f.mean || size > 2*f.surveyedSize) {
		pn.surveys.staleTimes, f.surveyedRun = true, 0
	}
}

// compare learns a peer's speed from one run of the function, and its runs at other peers.
func (f *function) compare(p *peer, now time.Time, run time.Duration) {
	logRun := math.Log(run.Seconds())
	own, known := f.logRuns[p]
	f.forget(p)
	if others := len(f.logRuns); others > 0 {
		p.speed.learn(now, logRun-f.logSum/float64(others))
	}
	if known {
		logRun = (own + logRun) / 2
	}
	f.logRuns[p] = logRun
	f.logSum += logRun
}

func (f *function) forget(p *peer) {
	f.logSum -= f.logRuns[p]
	delete(f.logRuns, p)
}
