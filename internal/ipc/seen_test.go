package ipc

import (
	"math"
	"testing"
	"time"
)

func TestBucketsFollowOneAnother(t *testing.T) {
	last := -1
	for i := range HistogramBuckets - 4 {
		start := bucketStart(i)
		if got := bucketOf(start); got != i {
			t.Fatalf("%d ns begin bucket %d and are counted in %d", start, i, got)
		}
		if i > 0 && bucketOf(start-1) != last {
			t.Fatalf("%d ns are counted in %d, the bucket before %d is %d", start-1, bucketOf(start-1), i, last)
		}
		last = i
	}
	if i := bucketOf(math.MaxInt64); i >= HistogramBuckets {
		t.Errorf("the longest duration is in bucket %d of %d", i, HistogramBuckets)
	}
}

func TestBelowAPowerOfTwo(t *testing.T) {
	var h Histogram
	for _, d := range []time.Duration{0, 1, 3, 4, 1023, 1024, 1025, 1 << 40} {
		h.Add(d)
	}
	for power, want := range map[int]uint64{0: 0, 2: 3, 3: 4, 10: 5, 11: 7, 40: 7, 41: 8, 62: 8} {
		if got := h.Below(power); got != want {
			t.Errorf("%d durations are below 2^%d ns, want %d", got, power, want)
		}
	}
}

func TestQuantilesOfSeveralPeersTogether(t *testing.T) {
	var all, one, two Histogram
	for i := range 1000 {
		d := time.Duration(i+1) * time.Millisecond
		if i%3 == 0 {
			one.Add(d)
		} else {
			two.Add(d)
		}
	}
	all.Merge(&one)
	all.Merge(&two)
	all.Close()
	near := func(what string, got, want time.Duration) {
		if got < want*7/8 || got > want*9/8 {
			t.Errorf("%s is %s, want %s within an eighth", what, got, want)
		}
	}
	near("the median", all.P50, 500*time.Millisecond)
	near("the 99th percentile", all.P99, 990*time.Millisecond)
	if all.Count != 1000 || all.Sum != 500500*time.Millisecond {
		t.Errorf("%d durations of %s in all", all.Count, all.Sum)
	}
	all.Merge(&Histogram{Counts: make([]uint64, 10_000)}) // a peer that lies
	if len(all.Counts) > HistogramBuckets {
		t.Errorf("%d buckets, the bound is %d", len(all.Counts), HistogramBuckets)
	}
}

func TestQuantilesAreTimesThatWere(t *testing.T) {
	var h Histogram
	for i := range 20 {
		h.Add(45*time.Second + time.Duration(i)*20*time.Millisecond)
	}
	h.Close()
	if h.P50 < 45100*time.Millisecond || h.P50 > 45250*time.Millisecond || h.P99 > 45380*time.Millisecond {
		t.Errorf("20 durations from 45s to 45.38s have a median of %s, and 99 of 100 are within %s", h.P50, h.P99)
	}
	var all, same Histogram
	for range 90 {
		same.Add(200 * time.Millisecond)
	}
	all.Merge(&Histogram{})
	all.Merge(&same)
	all.Close()
	if all.P50 != 200*time.Millisecond || all.P99 != 200*time.Millisecond {
		t.Errorf("of durations that are all 200ms, the median is %s, and 99 of 100 are within %s", all.P50, all.P99)
	}
}
