// Package shuffle owns the longest test of behaviour. It is apart from the others because go test
// gives each package ten minutes, and on a busy machine they would need more together.
//
// It has only tests, which need the build tag slow.
package shuffle
