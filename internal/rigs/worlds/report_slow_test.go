//go:build slow

package worlds_test

import (
	"strings"
	"testing"
)

// Placement against a scheduler that sees everything, and what it costs in
// messages.
func TestReport(t *testing.T) {
	var text strings.Builder
	names, ls := loads(*report)
	for i := range ls {
		l := &ls[i]
		m, err := l.Measure()
		if err != nil {
			t.Fatalf("%s: %v", names[i], err)
		}
		if len(m.Waits) < m.Tasks {
			t.Fatalf("%s: %d of %d tasks began", names[i], len(m.Waits), m.Tasks)
		}
		t.Log(section(names[i], l, m))
		text.WriteString(row(names[i], l, m))
		allowed := 10.0 // The other loads are so short that starting the workers weighs more.
		if l.Peers >= 1000 {
			allowed = makespanAim
		}
		if over := percentOver(m); over > allowed {
			t.Errorf("%s: makespan is %.1f %% over the omniscient one, %g are allowed", names[i], over, allowed)
		}
		if place, carry := messages(m, aboutPlace), messages(m, carrying); place+carry > 4.5 || place > 2.7 {
			t.Errorf("%s: %.2f messages a task about places and %.2f with tasks and results: "+
				"2.7 and 4.5 together are allowed", names[i], place, carry)
		}
	}
	if *report {
		writeTable(t, text.String())
	}
}
