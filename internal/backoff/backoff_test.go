package backoff

import (
	"math"
	"testing"
	"time"
)

func TestPausesDoubleUpToTheLimit(t *testing.T) {
	const first, most = 3 * time.Second, 25 * time.Second
	var last time.Duration
	for failures, seconds := range []time.Duration{3, 6, 12, 24, 25, 25} {
		last = Next(last, first, most)
		if got, want := After(failures, first, most), seconds*time.Second; got != want || last != want {
			t.Errorf("after %d failures: After gives %s and Next %s, want %s", failures, got, last, want)
		}
	}
}

func TestNoPauseOverflows(t *testing.T) {
	const most = time.Duration(math.MaxInt64)
	for _, failures := range []int{34, 63, 64, math.MaxInt} {
		if got := After(failures, time.Second, most); got != most {
			t.Errorf("after %d failures: %s", failures, got)
		}
	}
	if got := Next(most-1, time.Second, most); got != most {
		t.Errorf("after the longest pause: %s", got)
	}
}

func TestTheLimitHoldsForTheFirstPause(t *testing.T) {
	if After(0, time.Hour, time.Second) != time.Second || Next(0, time.Hour, time.Second) != time.Second {
		t.Error("the first pause is longer than the limit")
	}
}
