package msg

import (
	"fmt"
	"math/rand/v2"
	"time"

	raygo "github.com/raygo/raygo"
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

// Warn tells a job's driver of a fault.
func (s *Step) Warn(job raygo.JobID, format string, args ...any) {
	s.Emit(&Warn{Job: job, Text: fmt.Sprintf(format, args...)})
}
