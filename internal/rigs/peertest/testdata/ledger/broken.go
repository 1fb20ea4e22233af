//go:build broken

package main

const build = "broken"

// Receipt is the answer to a call.
type Receipt struct {
	Count int
	Build string
}
