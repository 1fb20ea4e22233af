package swarm

import (
	"io"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// progressBytes is the part of a block that counts as progress. It tells a slow link from a holder that drips.
const progressBytes = 128 << 10

// fillBlock reads a block into b, and records the progress for the flight's goroutine.
func (c *session) fillBlock(f *flight, in io.Reader, b []byte) error {
	f.arriving.Add(1)
	defer f.arriving.Add(-1)
	for len(b) > 0 {
		n, err := io.ReadAtLeast(in, b, min(len(b), progressBytes))
		if err != nil {
			return err
		}
		b = b[n:]
		c.arrived.Store(time.Now().UnixNano())
	}
	return nil
}

// isArriving reports whether a holder that owes the flight a block has lately sent a part of one. That may be of
// another flight, behind which this one waits.
func (f *flight) isArriving(now time.Time) bool {
	lately := now.Add(-trickleFactor * f.s.cfg.GiveUp).UnixNano()
	return slices.ContainsFunc(f.order, func(h *holder) bool {
		return h.state == holderUp && len(h.asked) > 0 && h.session.arrived.Load() > lately
	})
}

// noteServed records that a block of an object is about to be sent.
func (s *Swarm) noteServed(id model.ObjectID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastServed[id.Job()] = time.Now()
}

// LastServed returns when this peer last began to send a block of one of a job's objects. It may return the zero time
// if that was over a minute ago.
func (s *Swarm) LastServed(job model.JobID) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lastServed[job]
}
