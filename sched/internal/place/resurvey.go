package place

import "time"

// A survey (survey.go) costs time in proportion to the graph, which changes with every call. So the job has to
// earn its surveys: each submitted edge and each started task pays for a few steps. The cost for one task then
// does not depend on how many wait.
const (
	// surveySteps bounds the tasks and edges that one survey looks at. The rest of a larger graph is
	// surveyed when the job gets there.
	surveySteps = 1 << 16

	// stepsPerChange is what an edge or a started task pays for. Surveys may run ahead of that by surveyDebtMost.
	stepsPerChange = 12
	surveyDebtMost = 2 * surveySteps

	// surveyPause is the time between two surveys for each step of the first, unless the graph has changed
	// by much. It keeps surveys to a small share of the owner's CPU.
	surveyPause = 10 * time.Microsecond
)

// surveys is what a plan keeps from one survey to the next.
type surveys struct {
	// count numbers the surveys, from 1.
	count uint64

	// sources are those that the last survey found and that had not begun, in its order. For each of them,
	// sources[n.visit.index] == n.
	sources []*node

	// The last survey took place at this time, with so many steps, and numbered so many tasks. partial
	// says that it left a part of the graph out.
	at           time.Time
	steps, tasks int
	partial      bool

	// debt counts the steps of all surveys that were not paid for at that time. It never exceeds
	// surveyDebtMost by more than the steps of one survey.
	debt int

	// newEdges and started count the dependencies that were submitted and the pooled tasks that were given
	// to peers since then. staleTimes says that a function's run time or result has turned out very different.
	newEdges, started int
	staleTimes        bool
}

// unpaid is the debt as of now.
func (s *surveys) unpaid() int { return max(0, s.debt-stepsPerChange*(s.newEdges+s.started)) }

// isDue reports whether a survey would tell something new, and is worth its cost.
func (s *surveys) isDue(now time.Time) bool {
	switch {
	case s.unpaid() > surveyDebtMost:
		return false
	case s.partial && s.started > s.tasks/2: // The job is about to leave the part that has numbers.
		return true
	case s.newEdges == 0 && !s.staleTimes:
		return false
	}
	return s.newEdges > s.steps/8 || now.Sub(s.at) >= time.Duration(s.steps)*surveyPause
}
