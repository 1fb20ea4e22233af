//go:build !second && !broken && !renamed

package main

const build = "first"

// Receipt is the answer to a call.
type Receipt struct {
	Count int
	Build string
}
