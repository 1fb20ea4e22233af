package testmode

import (
	"flag"
	"runtime"
	"runtime/debug"
	"strconv"
)

// Size returns full if [Long] is true, and otherwise sample.
func Size[T any](sample, full T) T {
	if Long() {
		return full
	}
	return sample
}

// Seeds returns how many of its full number of seeds a test tries: a twentieth if [Reduced], else all if
// [Long], and else a fifth. It rounds up.
func Seeds(full uint64) uint64 {
	switch {
	case Reduced():
		return (full + 19) / 20
	case Long():
		return full
	}
	return (full + 4) / 5
}

// MostlyWaits is for the TestMain of a package whose parallel tests wait more than they compute. It lets
// at least four of them run at once, where go test allows one for each CPU. -parallel overrides it.
func MostlyWaits() {
	if race {
		return // then they do compute
	}
	if err := flag.Set("test.parallel", strconv.Itoa(max(4, runtime.GOMAXPROCS(0)))); err != nil {
		panic(err)
	}
}

// MostlyComputes is for the TestMain of a package of simulations. It trades memory for time: they
// allocate much and keep little, so by default the collector runs all the time.
// Benchmarks keep the default, which is what a peer has.
func MostlyComputes() {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400)
	}
}
