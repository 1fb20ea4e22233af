// Package faults tests what a user sees when peers are killed, frozen or drained, or disks fail.
//
// It has only tests, which need the build tag slow.
package faults
