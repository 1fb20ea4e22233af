package msg

import (
	"time"

	raygo "github.com/raygo/raygo"
)

// MaxAbsence is how long the owner and an executor of a job with actors or placement groups wait for each
// other once their link has ended.
const MaxAbsence = time.Minute

// Movable reports whether a task can start again elsewhere when its peer is out of reach. Others stay where
// they are until that peer is back or given up.
func Movable(o *raygo.Options) bool {
	pinned := o.Strategy.Kind == raygo.StrategyAffinity && !o.Strategy.Soft
	return o.Plain() && o.MaxRetries != 0 && !pinned
}
