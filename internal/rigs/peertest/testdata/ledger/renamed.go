//go:build renamed

package main

const build = "renamed"

// Receipt is the answer to a call.
type Receipt struct {
	Count int
	Build string
}
