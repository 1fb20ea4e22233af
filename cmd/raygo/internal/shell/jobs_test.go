package shell

import (
	"strings"
	"testing"
)

func TestAsManyCommandsFitAsJobsSays(t *testing.T) {
	for jobs, want := range map[Jobs]int{"3": 3, "23": 23, "+2": 6, "-1": 3, "-9": 1, "200%": 8, "0": 128} {
		o := Options{Jobs: jobs, CPUs: 1, ShareCPUs: true}
		window, each := o.plan(4)
		if window != want || each > 1 || 4*int(1/each) < want {
			t.Errorf("-j %s on four peers of one CPU: %d commands of %g CPUs, want %d", jobs, window, each, want)
		}
	}
	note := ""
	o := Options{Jobs: "8", CPUs: 2, Note: func(text string) { note = text }}
	if _, each := o.plan(4); each != 2 || !strings.Contains(note, "can run 2 commands") {
		t.Errorf("with --num-cpus 2 each has %g, and the note is %q", each, note)
	}
}
