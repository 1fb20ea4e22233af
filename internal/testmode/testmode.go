// Package testmode tells a test how much it should do. go test -short is the quick loop, and starts
// no peer process. Under the race detector peers run, but with less work.
package testmode

import "testing"

// NeedsPeer skips a test under -short. Helpers that start a peer with workers call it.
func NeedsPeer(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short starts no peer")
	}
}

// Reduced reports whether a long test should take its smaller size, or be left out.
func Reduced() bool { return race || testing.Short() }
