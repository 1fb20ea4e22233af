// Package upcmd defines the commands raygo up and raygo down, with their flags and their output.
// Package up runs the cluster.
package upcmd
