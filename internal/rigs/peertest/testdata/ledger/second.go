//go:build second

package main

const build = "second"

// Receipt has gained a field.
type Receipt struct {
	Note  string
	Count int
	Build string
}
