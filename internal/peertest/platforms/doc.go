// Package platforms owns the test of a cluster of two platforms. On a fresh machine it compiles the
// whole peer once more, for 32 bits. That takes minutes, and go test gives each package only ten.
package platforms
