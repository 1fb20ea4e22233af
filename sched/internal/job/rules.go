package job

import (
	"math"
	"reflect"
)

// Rules is the version of what entries mean. Followers and restarted peers replay a log, and must reach
// the state that its owner had. So a change to what Apply does, or to a limit that it uses, needs a new
// version. The old rules have to stay for the jobs that began under them: see Start.LaterRules.
//
//	1  A task that raises an error cancels the calls that it has made. A job keeps MaxKept objects at most.
//	2  Those calls go on, and a job keeps every object that it is asked to.
const Rules = 2

// RulesOf returns the version of the rules that a snapshot needs, even if this release cannot read the
// rest of it. It returns 0 for bytes that are no snapshot.
func RulesOf(snapshot []byte) uint64 {
	r := reader{rest: snapshot}
	r.number(0) // the kind of Start
	var start Start
	present := r.number(math.MaxUint64)
	for i, field := range shapes[0].fields {
		if present&(1<<i) != 0 {
			r.read(field, reflect.ValueOf(&start).Elem().Field(field.index))
		}
	}
	if r.bad {
		return 0
	}
	return 1 + uint64(start.LaterRules)
}

// IsSnapshot reports whether encoded entries begin with Start, and so are a whole state.
func IsSnapshot(entries []byte) bool { return len(entries) > 0 && entries[0] == 0 }
