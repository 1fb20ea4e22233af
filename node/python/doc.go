// Package python owns what a peer does to run Python: it finds interpreters, unpacks a job's
// bundle, installs packages, and has the launcher start the workers. environment.go decides what
// each of them gets.
//
// It executes nothing itself. Installing a package can run the package's code, so an installer
// runs where the job's workers do, with their rights (see Room). The peer then copies the result
// into a cache that workers can only read.
//
// The bundle's layout and what a driver says of itself are in sdk/ipc, at Python.
//
// This package is a part of the peer, and not for programs to import.
package python
