// Package execcmd defines the command raygo exec. It parses the flags and the lists of inputs, and
// prints the results. Package shell runs the commands.
package execcmd
