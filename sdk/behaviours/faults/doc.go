// Package faults tests what a user sees when peers are killed, frozen or drained, or disks fail.
// It is apart from the other tests of behaviour because go test gives each package ten minutes.
//
// It has only tests.
package faults
