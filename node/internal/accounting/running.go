package accounting

import "fmt"

// What a running task does. These are the Cause of a Blame, beside ipc.CauseRunning.
const (
	Loading   = "loading"
	Computing = "computing"
	Sleeping  = "sleeping"
)

// leastObserved is the seconds of running tasks from which their activities are reported.
const leastObserved = 1

// activities returns the share of each activity, or nil, and the functions behind each.
func (x *analysis) activities() (shares weights, functions map[string]weights) {
	shares, functions = weights{Loading: 0, Computing: 0, Sleeping: 0}, map[string]weights{}
	total := 0.0
	for activity := range shares {
		functions[activity] = weights{}
		for _, a := range x.accounts {
			for function, seconds := range a.Functions[activity] {
				functions[activity][function] += seconds
				shares[activity] += seconds
				total += seconds
			}
		}
	}
	if !(total >= leastObserved) { // also NaN
		return nil, nil
	}
	for activity := range shares {
		shares[activity] = rounded(shares[activity] / total)
	}
	return shares, functions
}

// explainActivities returns nothing unless tasks have mostly loaded or slept.
func (x *analysis) explainActivities() (finding, advice string) {
	shares, functions := x.activities()
	most := shares.top()
	function := shortName(functions[most].top())
	switch most {
	case Loading:
		return fmt.Sprintf("Tasks spent their time loading, mostly %s: on imports, on unpickling functions and "+
				"arguments, or in constructors.", function),
			"Load a model in a module, and name that in runtime_env's shared_modules, or keep it in an actor. " +
				"Do not pass it as an argument of each call."
	case Sleeping:
		return fmt.Sprintf("Tasks used almost no CPU, mostly %s: they slept, or waited for a lock, a device, "+
				"the network or other calls.", function),
			"'raygo stack' shows where they wait. If the wait is intended, a smaller num_cpus runs more at once."
	}
	return "", ""
}
