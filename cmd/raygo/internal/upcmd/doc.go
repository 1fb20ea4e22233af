// Package upcmd is raygo up and raygo down: their flags and their output. Package up runs the
// cluster.
package upcmd
