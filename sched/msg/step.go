package msg

import (
	"math/rand/v2"
	"time"
)

// Step is all that the parts of one core share: the time of the event that is being handled, the
// seeded source of their random numbers, and the effects so far.
type Step struct {
	Now  time.Time
	Rand *rand.Rand
	Out  []Effect
}

// Emit adds an effect.
func (s *Step) Emit(e Effect) { s.Out = append(s.Out, e) }
