//go:build slow

package runcmd

import (
	"testing"
)

// The examples have none of the habits that vet reports.
func TestVetOfTheExamples(t *testing.T) {
	if out, err := runVet("../../../../sdk/examples/hello", "../../../../sdk/examples/basics"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
