package private

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Only the owner stores a job's history. A record of every private call would make its work grow with the calls again,
// so it gets a sample: all records of a peer that makes few calls, and a few each second of one that makes many.

// A record costs one token, and one more for each bytesPerToken of its error.
const (
	maxTokens       = 1200
	tokensPerSecond = 10
	bytesPerToken   = 256
	// failureTokens are kept back for calls that fail.
	failureTokens = 200
)

// sampler collects the records for the next msg.Tally.
type sampler struct {
	samples []msg.Sample
	// classes has the class of each of samples.
	classes []*class

	// spent counts the tokens that are missing from maxTokens. Tokens return only with a Tally, so they bound its size.
	spent    int
	refilled time.Time
}

// add takes the record of a call that has ended, if there are tokens for it.
func (s *sampler) add(c *call, e *msg.Ended) {
	spec, cost, limit := c.class.spec, 1+len(e.Failure.Bytes)/bytesPerToken, maxTokens
	if f := e.Failure.Failure; f != nil {
		cost += len(f.Message) / bytesPerToken
	}
	if e.State == model.Finished {
		limit -= failureTokens
	}
	if spec.Options.NoEvents {
		return
	}
	if s.spent+cost > limit {
		c.class.t.step.Reached[msg.BoundSamples]++
		return
	}
	s.spent += cost
	i := slices.Index(s.classes, c.class)
	if i < 0 {
		o := &spec.Options
		needs := model.Options{CPU: o.CPU, GPU: o.GPU, Custom: o.Custom, Group: o.Group}
		i = len(s.samples)
		s.samples = append(s.samples, msg.Sample{Function: spec.Function, Needs: needs})
		s.classes = append(s.classes, c.class)
	}
	past := msg.PastCall{
		Task: c.id(), Parent: c.submit.Parent, Depth: c.ticket.Depth, PID: c.pid, Run: c.ran, Failure: e.Failure,
		Created: c.created.UnixNano(), Ended: c.class.t.step.Now.UnixNano(),
	}
	if c.route != nil {
		past.Actor = new(c.route.name.Actor)
		if c.phase == isSent && c.route.peer != c.class.t.self {
			past.Peer = c.route.peer
		}
	}
	s.samples[i].Calls = append(s.samples[i].Calls, past)
}

// take returns the records so far.
func (s *sampler) take(now time.Time) []msg.Sample {
	if passed := now.Sub(s.refilled); passed >= time.Second {
		s.spent, s.refilled = max(0, s.spent-int(min(passed, time.Hour).Seconds()*tokensPerSecond)), now
	}
	samples := s.samples
	s.samples, s.classes = nil, nil
	return samples
}
