//go:build slow

package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/testmode"
)

func TestALargeTaskDoesNotStarve(t *testing.T) {
	runs := []time.Duration{200 * time.Microsecond, 200 * time.Millisecond, time.Minute}
	if testmode.Reduced() {
		runs = runs[1:]
	}
	for _, run := range runs {
		t.Run(run.String(), func(t *testing.T) {
			forEachOwners(t, func(t *testing.T, machine, small, large *site) {
				bound := 1200*time.Millisecond + 3*run
				small.calls(small.define("small", varying(run), opts()), int(4*2*bound/run))
				machine.tw.run(run/10 + 10*time.Millisecond)
				id := large.submit(large.define("large", &kind{run: time.Millisecond}, opts(needs(4))))
				if took := large.timeTo(id, 2*bound); took > bound {
					t.Errorf("the large task took %s, want at most %s", took, bound)
				}
			})
		})
	}
}
