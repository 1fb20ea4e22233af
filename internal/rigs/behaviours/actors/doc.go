// Package actors tests what a Go program sees of actors: in simulated clusters, and with real workers and
// peers that are killed.
//
// It has only tests.
package actors
