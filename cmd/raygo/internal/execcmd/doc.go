// Package execcmd is raygo exec: its flags, its lists of inputs and its output. Package shell runs
// the commands.
package execcmd
