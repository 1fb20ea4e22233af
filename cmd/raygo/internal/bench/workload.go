package bench

import (
	"context"
	"fmt"
)

// workload is one row of the report: a measurement of raygo, and the floor that it is compared with. The floor is a
// baseline, usually the simplest code that does the same work without raygo.
type workload struct {
	name   string // identifies the row, and is what Options.Only matches
	what   string // describes the measured operation in the report
	unit   string // the unit of the figures of both run and floor
	higher bool   // a higher figure is better
	target target
	most   int    // caps the number of runs of a slow workload; 0 means no cap
	run    sample // measures raygo
	beside string // describes the floor in the report
	floor  sample // measures the floor; nil if the workload has none
	// ops returns the number of operations in one run. If it is set, the report has the CPU time per operation.
	ops func(st *stage) int
}

// sample runs a measurement once and returns the result, in the workload's unit.
type sample func(ctx context.Context, st *stage) (float64, error)

// target is the bound that a workload's median should meet. It is a lower bound if higher figures are better, and an
// upper bound otherwise. A field that is zero is not checked.
type target struct {
	ratio float64 // bounds the workload's figure divided by its floor's
	value float64 // bounds the figure itself, in the workload's unit
}

// met reports whether a figure and its ratio reach the target.
func (t target) met(value, ratio float64, higher bool) bool {
	if !higher {
		return (t.value == 0 || value <= t.value) && (t.ratio == 0 || ratio <= t.ratio)
	}
	return (t.value == 0 || value >= t.value) && (t.ratio == 0 || ratio >= t.ratio)
}

// text formats the target for the table.
func (t target) text(unit string, higher bool) string {
	sign := "≤"
	if higher {
		sign = "≥"
	}
	switch {
	case t.ratio > 0 && t.value > 0:
		return fmt.Sprintf("%s %s %s, %s %.3g×", sign, figure(t.value), unit, sign, t.ratio)
	case t.ratio > 0:
		return fmt.Sprintf("%s %.3g×", sign, t.ratio)
	case t.value > 0:
		return fmt.Sprintf("%s %s %s", sign, figure(t.value), unit)
	}
	return ""
}

// workloads returns the single-peer workloads, in the order in which they run.
func workloads() []workload {
	var all []workload
	for _, part := range [][]workload{
		callWorkloads(), multiWorkloads(), smallWorkloads(), largeWorkloads(), refWorkloads(), queueWorkloads(),
		processWorkloads(), actorWorkloads(), checkpointWorkloads(),
	} {
		all = append(all, part...)
	}
	return all
}
