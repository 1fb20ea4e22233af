// Package backoff computes capped exponential backoff. It is only arithmetic: the caller reads the clock and adds
// any jitter, so the core can use it too.
package backoff

import "time"

// After returns the pause after a number of earlier failures: first after none, twice that after
// one, and so on, but never more than most. No number of failures makes it overflow.
func After(failures int, first, most time.Duration) time.Duration {
	failures = max(failures, 0)
	if first > most>>failures {
		return most
	}
	return first << failures
}

// Next returns the pause that follows last, for a caller that keeps the pause and not a count. It is
// twice last, but at least first and at most most. So the pause after 0 is first.
func Next(last, first, most time.Duration) time.Duration {
	return min(max(After(1, last, most), first), most)
}
